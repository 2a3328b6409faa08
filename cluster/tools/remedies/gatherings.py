"""Groups of VMs that should replace each other, and that one host or rack has taken together."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from cluster.tools.remedies.failed_parts import FailedParts
from cluster.tools.remedies.fault_reach import FaultReach
from cluster.tools.remedies.sorts import Reason, Sort
from cluster.tools.remedies.spreading import Spread, breaks, has_spare_vm
from fusion.chaos.experiment.evidence import ObservedFault, Run
from fusion.health.accounts.causes import WaitCause
from fusion.settings.services import ServiceGroup
from fusion.spec import Datacenter

#: Waits that are shorter if fewer VMs of a group have to restart.
_OF_CROWDS = (WaitCause.NO_ROOM, WaitCause.QUEUE)


@dataclass(frozen=True, slots=True)
class _Gathering:
    spread: Spread
    #: Whether a keep-apart rule can prevent or shorten the outage.
    is_separable: bool


class Gatherings:
    """Those of ``groups`` that one part has broken, while other hosts were unaffected."""

    def __init__(
        self, groups: Iterable[ServiceGroup], reach: FaultReach, run: Run, datacenter: Datacenter
    ) -> None:
        self._reach = reach
        self._datacenter = datacenter
        self._faults = [
            it for it in run.faults if len(it.targets) == 1 or takes_rack(it, datacenter)
        ]
        found = {group: self._find_gathering(group) for group in groups if has_spare_vm(group)}
        self._gatherings = {group: it for group, it in found.items() if it is not None}

    @property
    def separable(self) -> tuple[ServiceGroup, ...]:
        """The groups that a keep-apart rule can help."""
        return tuple(group for group, it in self._gatherings.items() if it.is_separable)

    @property
    def are_in_racks(self) -> bool:
        """Whether a rule for these groups has to spread them over racks."""
        return any(it.is_separable and it.spread.is_of_racks for it in self._gatherings.values())

    def reasons_of(self, group: ServiceGroup | None) -> list[Reason]:
        """Return the reasons that lie in the places of the VMs of ``group``."""
        if group not in self._gatherings:
            return []
        gathering = self._gatherings[group]
        reasons = []
        if advice := gathering.spread.advice():
            reasons.append(Reason(Sort.FEW_DOMAINS, str(group), remedy=advice))
        if gathering.is_separable:
            reasons.append(Reason(Sort.TOGETHER, str(group)))
        return reasons

    def _find_gathering(self, group: ServiceGroup) -> _Gathering | None:
        datacenter = self._datacenter
        faults = [fault for fault in self._faults if breaks(set(fault.vms), group)]
        if not faults:
            return None
        members = [vm.spec for vm in datacenter.vms if vm.spec.name in group.vms]
        unaffected = FailedParts(self._reach, members, datacenter).unaffected_hosts
        fault = next((it for it in faults if unaffected.difference(it.targets)), None)
        if fault is None:
            return None
        usable = unaffected.union(fault.targets)
        is_of_racks = takes_rack(fault, datacenter)
        spread = Spread.of(group, datacenter, is_of_racks=is_of_racks, usable_hosts=usable)
        is_uneven = len(set(fault.vms).intersection(group.vms)) > spread.most_lost
        is_crowded = any(phase.cause in _OF_CROWDS for phase in self._reach.outage.phases)
        return _Gathering(spread, not spread.missing_domains or (is_uneven and is_crowded))


def takes_rack(fault: ObservedFault, datacenter: Datacenter) -> bool:
    """Return whether the targets of ``fault`` are all hosts of one rack, and more than one."""
    racks = {host.rack for host in datacenter.hosts if host.name in fault.targets}
    hosts = {host.name for host in datacenter.hosts if host.rack in racks}
    return len(racks) == 1 and len(hosts) > 1 and hosts == set(fault.targets)
