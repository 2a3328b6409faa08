"""VMs with HA that are down, or may be, although the VRM has no failover of them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from cluster.rpc.v1 import vrm_pb2
from cluster.tools.chaos.measurements import STALE_INTERVALS, HostSample, VmSample, lost_vms
from cluster.tools.chaos.outcomes import began_s
from fusion.chaos.experiment.evidence import LostVm, ObservedFault
from fusion.chaos.faults.kinds import GUEST_BREAKDOWNS, FaultKind
from fusion.spec import Datacenter
from fusion.vms.guest_faults.faults import HANG_DETECTED_S, GuestFaultResponse

_STOPPING = frozenset(kind for kind in FaultKind if kind.spec.stops_vms)


def unnoticed_s(kind: str, datacenter: Datacenter) -> float:
    """Return the time for which the VRM may not notice that a fault has stopped a VM."""
    stale_s = STALE_INTERVALS * datacenter.heartbeat_interval_s
    return stale_s + HANG_DETECTED_S * (kind == FaultKind.GUEST_HANG)


class LostVms:
    """Follows the VMs that are down before their failover, which waits for a lease or a delay."""

    def __init__(self, datacenter: Datacenter) -> None:
        self._datacenter = datacenter
        self._stale_s = STALE_INTERVALS * datacenter.heartbeat_interval_s
        clusters = {each.name for each in datacenter.clusters if each.ha}
        specs = [it.spec for it in datacenter.vms if it.spec.ha and it.spec.cluster in clusters]
        self._with_ha = {vm.name for vm in specs}
        #: VMs that HA also restarts after a crash or a hang of their guest.
        self._monitored = {
            vm.name for vm in specs if vm.on_guest_fault is GuestFaultResponse.FAILOVER
        }
        self._down_s: dict[str, float] = {}  # first measurement of each outage
        self._lease_s = datacenter.lease_s
        #: First measurement of each present outage of a VM without storage.
        self._blocked_s: dict[str, float] = {}
        self._blockages: list[tuple[str, float, float]] = []  # that have ended: VM, from, to
        #: VMs that may be down, by the last measurement.
        self._unknown: set[str] = set()
        self._seen_s = 0.0  # last measurement with an answer of the VRM

    def record(
        self,
        hosts: Sequence[HostSample],
        vms: Sequence[VmSample],
        answered: Mapping[str, bool],
        at_s: float,
    ) -> None:
        down, self._unknown = lost_vms(hosts, vms, answered)
        self._down_s = {vm: self._down_s.get(vm, at_s) for vm in down}
        self._seen_s = at_s
        before = self._blocked_s
        blocked = (vm.name for vm in vms if vm.down_ha and vm.host)
        self._blocked_s = {vm: before.get(vm, at_s) for vm in blocked}
        self._blockages += [(vm, before[vm], at_s) for vm in before if vm not in self._blocked_s]

    def resumed_after_s(self, failovers: Sequence[vrm_pb2.Failover], zero_s: float) -> float:
        """Return the longest outage of a VM whose storage came back before its failover began."""
        return max(
            (
                to_s - max(from_s - self._lease_s, 0.0)  # it shows when its lease ends
                for vm, from_s, to_s in self._blockages
                if not any(
                    it.vm_name == vm and began_s(it) <= zero_s + from_s <= it.running_s
                    for it in failovers
                )
            ),
            default=0.0,
        )

    def without_failover(
        self,
        failovers: Sequence[vrm_pb2.Failover],
        faults: Sequence[ObservedFault],
        zero_s: float,
    ) -> tuple[LostVm, ...]:
        """Return the VMs that are or may be down at the end of the run, and have no failover.

        The run began at ``zero_s`` by the clock of the VRM.
        """
        seen_s = zero_s + self._seen_s
        handled = {each.vm_name for each in failovers if not 0 <= each.ended_s < seen_s}
        unknown = self._unknown | set(self._unnoticed(failovers, faults, zero_s))
        vms = (unknown | self._down_s.keys()) - handled
        return tuple(LostVm(vm, self._down_s.get(vm)) for vm in sorted(vms))

    def _unnoticed(
        self, failovers: Sequence[vrm_pb2.Failover], faults: Sequence[ObservedFault], zero_s: float
    ) -> Iterator[str]:
        """Yield the VMs that faults have stopped too late for the last answer of the VRM."""
        for fault in faults:
            ours = self._monitored if fault.kind in GUEST_BREAKDOWNS else self._with_ha
            hidden_s = unnoticed_s(fault.kind, self._datacenter)
            if fault.kind in _STOPPING and fault.began_s > self._seen_s - hidden_s:
                since_s = zero_s + fault.began_s - self._stale_s
                noticed = {each.vm_name for each in failovers if began_s(each) >= since_s}
                yield from ours.intersection((*fault.vms, *fault.targets)) - noticed
