"""Quorum: a host without the majority of its cluster falls silent, and its watchdog resets it."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterator, Mapping
from contextlib import suppress

import grpc

from cluster.roles.agent.host.core import AgentCore
from cluster.roles.agent.host.schedule import IntervalSchedule, Signal
from cluster.roles.agent.isolation.votes import FIRST_LIMIT, VoteCount
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.rpc.v1.power_pb2 import FeedRequest
from cluster.rpc.v1.power_pb2_grpc import WatchdogsStub
from cluster.rpc.v1.storage_pb2 import ReadEpochsRequest
from cluster.runtime.log import Logger
from cluster.runtime.network import Plane, Stubs
from cluster.runtime.parties import BMC
from cluster.runtime.quiet import SkipConditions
from fusion.policy.availability.quorum import round_s
from fusion.policy.availability.restart_plan import ha_restarts
from fusion.spec import ClusterSpec

log = Logger(__name__)


class QuorumWatch:
    """Applies the quorum of ``cluster`` to its hosts in this process, which share their links.

    Without the quorum they neither register nor report. Those with HA VMs are armed: they also stop
    renewing their leases, and no longer feed their watchdogs.
    """

    def __init__(self, core: AgentCore, copies: VmCopies, cluster: ClusterSpec) -> None:
        assert cluster.quorum is not None
        self._core = core
        self._copies = copies
        self._cluster = cluster
        self._watchdog_s = cluster.quorum.watchdog_s
        self._round_s = round_s(cluster.quorum, core.surroundings.renewal_s)
        self._votes = VoteCount(core, cluster.name, cluster.quorum, self._round_s)
        self._watchdogs = Stubs(core.network, WatchdogsStub, Plane.BMC)
        self._specs = {it.name: it for it in core.host_group.specs if it.cluster == cluster.name}
        #: Incarnation of each host whose watchdog is armed. Without the quorum none is disarmed.
        self._armed: dict[str, int] = {}
        #: Result of the last count.
        self._is_quorate = False
        #: Whether the first majority is still to come. Empty hosts count as quorate until then.
        self._is_launching = True
        #: Until then, a count without a majority is repeated early, since it may prevent a reset.
        self._retries_until_s = core.clock.now() + self._watchdog_s
        #: The VMs here at the last check; each change gives another object.
        self._seen_copies = copies.active()
        #: The VMs that each array serves, by the probes since the last count.
        self._served: dict[str, set[int]] = {}
        #: Starts a count before its round.
        self._changed = Signal()
        core.host_group.booted.follow(lambda _: self._changed.set())
        core.host_group.viewed.follow(lambda _: self._note_copies())
        self._apply_silence()

    async def keep_counting(self) -> None:
        """Count the votes in every round, and more often while a watchdog may run out."""
        clock = self._core.clock
        rounds = IntervalSchedule(clock.now(), self._round_s)
        async with asyncio.TaskGroup() as probes:
            while True:
                await self._count()
                self._start_probes(probes)
                now_s, again_s = clock.now(), math.inf
                if self._votes.has_enough_hosts:
                    self._retries_until_s = now_s + self._watchdog_s
                elif now_s < self._retries_until_s:
                    again_s = now_s + FIRST_LIMIT * self._round_s
                if rounds.due_s <= now_s + FIRST_LIMIT * self._round_s:
                    rounds.advance(now_s)
                await self._changed.wait_until(clock, min(rounds.due_s, again_s))

    def note_change(self, cluster: str) -> None:
        """Count all votes again, since a peer in ``cluster`` has found a change.

        Hosts without a majority count all votes in every round anyway.
        """
        if cluster == self._cluster.name and self._votes.has_enough_hosts:
            self._votes.is_outdated = True
            self._changed.set()

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Keep time from being skipped while a watchdog runs out."""
        conditions.intervals_s.add(self._round_s)
        if self._armed and not self._is_quorate:
            conditions.busy_with("a watchdog is about to expire")

    async def _count(self) -> None:
        hosts = self._powered()
        votes = await self._votes.count(hosts) if hosts else 0
        is_quorate = votes >= self._votes.needed
        if hosts and self._is_launching:
            self._is_launching = not is_quorate and self._await_launch(hosts)
            is_quorate |= self._is_launching
        if hosts and self._is_quorate and not is_quorate:
            log.warning("quorum lost", hosts=[*hosts], votes=votes, needed=self._votes.needed)
        guarding = self._with_ha_vms()
        self._armed = {
            host: incarnation
            for host, incarnation in hosts.items()
            if host in guarding or (not is_quorate and self._armed.get(host) == incarnation)
        }
        self._is_quorate = is_quorate
        if is_quorate:
            self._core.connectivity.quorate_s = self._core.clock.now()
        self._apply_silence()
        if hosts:
            await self._feed(hosts, votes)

    def _await_launch(self, hosts: Mapping[str, int]) -> bool:
        """Return whether ``hosts`` are empty ones of a launch, whose peers may start later."""
        launched = all(self._specs[host].is_launched(number) for host, number in hosts.items())
        return launched and not any(copy.host in hosts for copy in self._copies.active())

    def _apply_silence(self) -> None:
        """Stop or resume the reports and lease renewals of the hosts, by the last count."""
        connectivity, is_silent = self._core.connectivity, not self._is_quorate
        connectivity.not_renewing.set(self._specs, self._armed if is_silent else ())
        if connectivity.not_reporting.set(self._specs, self._specs if is_silent else ()):
            self._core.requests.membership.changed.set()

    async def _feed(self, hosts: Mapping[str, int], votes: int) -> None:
        """Send the count to the watchdogs. Only a count with the quorum restarts their timers."""
        request = FeedRequest(
            cluster=self._cluster.name,
            hosts=hosts,
            incarnations=hosts.values(),
            armed=self._armed,
            with_ha_vms=() if self._is_quorate else self._with_working_vms(),
            quorate=self._is_quorate,
            votes=votes,
        )
        try:
            reply = await self._watchdogs[BMC].Feed(request, timeout=self._round_s)
        except grpc.aio.AioRpcError as failure:
            log.warning("the watchdog is not responding", reason=failure.details())
        else:
            self._votes.voters = tuple(reply.voters)

    def _start_probes(self, probes: asyncio.TaskGroup) -> None:
        """Probe in the background, so that a silent array delays no count."""
        self._served.clear()
        if not self._is_quorate:
            for array in sorted({it for copy in self._ha_copies() for it in copy.until_s}):
                probes.create_task(self._probe(array))

    async def _probe(self, array: str) -> None:
        """Find the HA VMs that ``array`` serves, which no renewal shows without the quorum."""
        vms = [copy.vm for copy in self._ha_copies() if array in copy.until_s]
        request = ReadEpochsRequest(vm_number=vms)
        with suppress(grpc.aio.AioRpcError):
            reply = await self._core.arrays[array].ReadEpochs(request, timeout=self._round_s)
            self._served[array] = set(vms) - set(reply.unserved_vm)

    def _with_working_vms(self) -> list[str]:
        """Return the hosts whose HA VMs all reach their storage: their outage has not begun."""
        blocked = {
            it.host
            for it in self._ha_copies()
            if any(it.vm not in self._served.get(array, ()) for array in it.until_s)
        }
        return sorted(self._with_ha_vms() - blocked)

    def _ha_copies(self) -> Iterator[VmCopy]:
        return filter(self._has_ha, self._copies.active())

    def _has_ha(self, copy: VmCopy) -> bool:
        if copy.host not in self._specs:
            return False
        spec = self._core.host_group.spec_of(copy.host, copy.vm)
        return spec is not None and ha_restarts(spec, self._cluster)

    def _note_copies(self) -> None:
        """Arm a host with its first HA VM at once, since it may hang before the next round."""
        if self._copies.active() is not self._seen_copies:
            self._seen_copies = self._copies.active()
            if len(self._armed) < len(self._specs) and self._with_ha_vms() - self._armed.keys():
                self._changed.set()

    def _powered(self) -> dict[str, int]:
        return {host: n for host, n in self._core.host_group.powered.items() if host in self._specs}

    def _with_ha_vms(self) -> set[str]:
        found: set[str] = set()
        for copy in self._copies.active():
            if copy.host not in found and self._has_ha(copy):
                found.add(copy.host)
        return found


def build(core: AgentCore, copies: VmCopies) -> list[QuorumWatch]:
    """Return a watch for each cluster with a quorum that has hosts in this process."""
    here = {spec.cluster for spec in core.host_group.specs}
    return [QuorumWatch(core, copies, it) for it in core.surroundings.quorums if it.name in here]
