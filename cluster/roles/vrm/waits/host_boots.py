"""Hosts that boot, also after a reset or a return of power that the VRM has not ordered."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from typing import NamedTuple

import grpc

from cluster.roles.vrm.availability.liveness import among
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.waits.site_power import SitePowerWatch
from cluster.runtime.power import Power
from fusion.arrays import places
from fusion.errors import FusionError
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.steps import Step
from fusion.hosts.states import HostState
from fusion.policy.availability.quorum import least_hosts

_MAY_BOOT = among(HostState.DISCONNECTED, HostState.ISOLATED, HostState.FAULTY, HostState.BOOTING)

#: Heartbeat intervals that a host may take to register after its boot.
_REGISTRATION_INTERVALS = 5


class Boot(NamedTuple):
    host: Host
    from_s: float
    due_s: float


class HostBoots:
    """Asks power control about the hosts that do not report. With none, it sends nothing."""

    def __init__(self, core: Core, power: Power, site_power: SitePowerWatch) -> None:
        self._site_power = site_power
        self._core = core
        self._power = power
        self._is_reading = False
        #: Hosts without power at the last reading.
        self.off: set[Host] = set()
        #: Instant at which each host got the power for its present boot.
        self._powered_s: dict[Host, float] = {}
        #: The last boot that was to complete the majority of each cluster.
        self._quorum_boots: dict[str, Boot] = {}
        core.hooks.host_ready.follow(self._forget)

    def _forget(self, host: Host) -> None:
        self.off.discard(host)
        self._powered_s.pop(host, None)

    def period_of(self, host: Host) -> tuple[float, float] | None:
        """Return the beginning and the expected end of its boot; None if it does not boot."""
        from_s = self._powered_s.get(host)
        if from_s is None or host.state is HostState.POWERED_OFF:
            return None
        # A VRM that had no power itself has not seen the host off.
        from_s = max(from_s, self._site_power.cut_ended_s)
        due_s = from_s + host.spec.boot_s
        return None if self._is_overdue(due_s) else (from_s, due_s)

    def local_leases_end_s(self, host: Host) -> float:
        """Return when the leases on the local disks of a booting host end. No reading has them."""
        inventory = self._core.inventory
        worked_s = inventory.last_report_s(host)
        incarnation, counted_s = host.last_armed_count
        if incarnation == host.incarnation:  # without the quorum, it renewed them until its reset
            worked_s = max(worked_s, counted_s)
        # After a power cut, the storage knows no leases, and waits for a whole one.
        return max(worked_s, self._site_power.cut_ended_s) + inventory.datacenter.lease_s

    def _is_overdue(self, booted_s: float) -> bool:
        """Return whether the hosts that wait for a boot should have registered by now."""
        # A host that is up before the others finds its quorum only at its next renewal.
        renewal_s = self._core.inventory.datacenter.renewal_s
        registered_s = booted_s + renewal_s + _REGISTRATION_INTERVALS * self._core.interval_s
        return self._core.clock.now() > registered_s

    def awaited_by(self, hosts: Sequence[Host]) -> dict[Host, Boot]:
        """Return the boot after which each of ``hosts`` can run VMs, for those that await one.

        That is its own, or a later one that gives its cluster the quorum.
        """
        for_quorum = cache(self._boot_for_quorum)
        awaited = {}
        for host in hosts:
            if host in self._powered_s and host.state is not HostState.POWERED_OFF:
                boots = [it for it in (self._boot_of(host), for_quorum(host.spec.cluster)) if it]
                if boots:
                    awaited[host] = max(boots, key=lambda boot: boot.due_s)
        return awaited

    def may_vote(self, host: Host) -> bool:
        """Return whether ``host`` is known to be alive or booting. Having power isn't enough."""
        if host in self.off or host.state is HostState.POWERED_OFF:
            return False
        is_alive = host.reachable or host.lacks_quorum or host.state is HostState.ISOLATED
        return is_alive or host in self._powered_s

    def _boot_of(self, host: Host) -> Boot | None:
        period = self.period_of(host)
        return None if period is None else Boot(host, *period)

    def _boot_for_quorum(self, cluster: str) -> Boot | None:
        """Return the boot that completes the majority of a cluster, if one does."""
        quorum = self._core.inventory.cluster(cluster).quorum
        if quorum is None:
            return None
        voters = self._core.inventory.hosts_of(cluster)
        boots = sorted(filter(None, map(self._boot_of, voters)), key=lambda boot: boot.due_s)
        with_power = sum(host.reachable or host in self._powered_s for host in voters)
        lacking = least_hosts(quorum, len(voters)) - (with_power - len(boots))
        if 0 < lacking <= len(boots):
            self._quorum_boots[cluster] = boots[lacking - 1]
        last = self._quorum_boots.get(cluster)
        return (
            None if last is None or lacking > len(boots) or self._is_overdue(last.due_s) else last
        )

    def boot_after_resets(self, cluster: str) -> tuple[Step, ...]:
        """Return the boot that restores the quorum, if watchdogs will reset hosts before that."""
        inventory = self._core.inventory
        quorum, voters = inventory.cluster(cluster).quorum, inventory.hosts_of(cluster)
        armed = [
            it for it in voters if it.lacks_quorum and it.last_armed_count[0] == it.incarnation
        ]
        if quorum is None or not armed:
            return ()
        ready_s = {host: -math.inf for host in voters if host.reachable or host.lacks_quorum}
        ready_s |= {boot.host: boot.due_s for boot in filter(None, map(self._boot_of, voters))}
        votes = least_hosts(quorum, len(voters))
        if len(ready_s) < votes:
            return ()
        restored_s = sorted(ready_s.values())[votes - 1]
        for host in armed:
            reset_s = inventory.last_report_s(host) + quorum.watchdog_s
            if reset_s < restored_s and self._boot_of(host) is None:
                ready_s[host] = reset_s + host.spec.boot_s
        last = sorted(ready_s, key=ready_s.__getitem__)[votes - 1]
        is_later = ready_s[last] > restored_s
        return (Step(WaitCause.HOST_BOOT, last.name, until_s=ready_s[last]),) if is_later else ()

    def poll_power(self) -> None:
        inventory = self._core.inventory
        rows = places(_MAY_BOOT[inventory.host_figures.state]).tolist()
        hosts = [host for row in rows if (host := inventory.hosts[row]).incarnation]
        if hosts and not self._is_reading:
            self._is_reading = True
            self._core.spawn(self._read(hosts))

    async def _read(self, hosts: list[Host]) -> None:
        with suppress(TimeoutError, FusionError, grpc.aio.AioRpcError):  # the next poll repeats it
            async with self._core.clock.timeout(_REGISTRATION_INTERVALS * self._core.interval_s):
                off = set(await self._power.without_power())
                for host in hosts:
                    if host.name in off:
                        self._powered_s.pop(host, None)
                        self.off.add(host)
                await asyncio.gather(*(self._note_power(it) for it in hosts if it.name not in off))
        self._is_reading = False

    async def _note_power(self, host: Host) -> None:
        now_s = self._core.clock.now()
        is_switched_on = host.state is HostState.BOOTING and host not in self._powered_s
        if host in self.off or is_switched_on:
            self.off.discard(host)
            self._powered_s[host] = now_s
        # A host that has power again without having been seen off was reset, maybe several times.
        incarnation = host.incarnation
        while (ago_s := await self._power.lost_ago_s(host.name, incarnation)) is not None:
            if not host.reachable:
                self._powered_s[host] = max(now_s - ago_s, self._powered_s.get(host, 0.0))
            incarnation += 1
