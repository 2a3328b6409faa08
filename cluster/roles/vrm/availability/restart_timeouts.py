"""The time for which HA tries to start a VM whose array does not answer.

The time of a VM counts while HA could start it but for that array: a host that may run it is in
use, and its own host is back or has been silent for a lease. The VM need not have a failover by
then, since no host is found dead while no array answers. When the time is up, the VM is fenced like
any other, and then stays off.
"""

from __future__ import annotations

from collections.abc import Iterator, Set
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.array_probes import ArrayProbes
from cluster.roles.vrm.availability.given_up_starts import GivenUpStarts
from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.availability.pending_losses import why_given_up
from cluster.roles.vrm.availability.storage_heartbeats import StorageHeartbeats
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.runtime.quiet import SkipConditions
from fusion.spec import ClusterSpec
from fusion.vms.states import VmState


@dataclass(eq=False)
class RestartTimeouts:
    """Counts ``clusters.restart_timeout`` at each sweep. A restart of the VRM begins it anew."""

    core: Core
    _: KW_ONLY
    heartbeats: StorageHeartbeats
    probes: ArrayProbes
    availability: HighAvailability
    given_up: GivenUpStarts

    def __post_init__(self) -> None:
        self._began_s = self.core.clock.now()
        #: End of the time of each VM for which it counts.
        self._until_s: dict[Vm, float] = {}
        self._giving_up: set[Vm] = set()
        self.core.hooks.swept.follow(self._check)
        self.core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        if self._until_s:
            left_s = min(self._until_s.values()) - self.core.clock.now()
            conditions.expect("HA is trying to start a VM without its storage", left_s)

    def _check(self) -> None:
        core, now_s = self.core, self.core.clock.now()
        before, self._until_s = self._until_s, {}
        for vm in before:
            self.given_up.deadlines_s.pop(vm, None)
        if not (self.heartbeats.unanswered or core.failovers.under_way()):
            return
        for name in (cluster.name for cluster in core.inventory.datacenter.clusters):
            cluster = core.inventory.cluster(name)
            if cluster.restart_timeout_s is None:
                continue
            for vm, array in self._tried_in_vain(cluster):
                self._until_s[vm] = before.get(vm, now_s + cluster.restart_timeout_s)
                self.given_up.deadlines_s[vm] = self._until_s[vm]
                if self._until_s[vm] <= now_s and vm not in self._giving_up:
                    self._giving_up.add(vm)
                    core.spawn(self._give_up(vm, array))

    def _tried_in_vain(self, cluster: ClusterSpec) -> Iterator[tuple[Vm, str]]:
        """Yield the VMs that HA could start if an array answered, each with that array."""
        hosts = [host for host in self.core.inventory.hosts_of(cluster.name) if host.in_use]
        if not hosts:
            return
        silent = self.heartbeats.unanswered.keys() | _missed_by_all(hosts)
        for vm in self.core.inventory.vms.values() if silent else ():
            if vm.spec.cluster == cluster.name and self._could_start(vm):
                arrays = (array for array in self.probes.arrays_of(vm) if array in silent)
                if array := next(arrays, ""):
                    yield vm, array

    def _could_start(self, vm: Vm) -> bool:
        inventory = self.core.inventory
        if not self._is_lost(vm) or why_given_up(inventory, vm) or vm.holds.barred:
            return False
        if vm.spec.only_host and not inventory.host(vm.spec.only_host).in_use:
            return False
        return self.core.management.runs_vrm(vm) or not self.core.management.blocks_restart(vm)

    def _is_lost(self, vm: Vm) -> bool:
        """Return whether no host runs ``vm``, as far as HA can tell without the array."""
        if vm.host is None:
            return vm.failing_over
        if vm.state is not VmState.UNKNOWN or vm.awaits_resume:
            return False
        if vm.pair is not None:
            return all(map(self._has_ended_copy, filter(None, (vm.host, vm.pair.standby))))
        return (vm.being_fenced and vm.host.reachable) or self._is_long_silent(vm.host)

    def _has_ended_copy(self, host: Host) -> bool:
        """Return whether a host of a pair has rebooted, or is lost."""
        return self._is_long_silent(host) or (host.reachable and host.previous > 0)

    def _is_long_silent(self, host: Host) -> bool:
        silent_since_s = max(self.core.inventory.last_report_s(host), self._began_s)
        return self.core.clock.now() - silent_since_s >= self.core.inventory.datacenter.lease_s

    async def _give_up(self, vm: Vm, array: str) -> None:
        """Give up unless the array has returned since its last reading."""
        has_returned = array in self.heartbeats.unanswered and await self.probes.answers(array)
        self._giving_up.discard(vm)
        if has_returned or vm.deleted or not self._could_start(vm):
            return
        self.given_up.give_up(vm, array)
        if vm.host is not None and vm.pair is None:
            seen_s = self.core.inventory.last_seen_s(vm.host)
            self.availability.fail_over(vm.host, FailoverCause.DEAD, seen_s, [vm])
        self.availability.restarts.wake()


def _missed_by_all(hosts: list[Host]) -> Set[str]:
    return set(hosts[0].missed).intersection(*(host.missed for host in hosts))
