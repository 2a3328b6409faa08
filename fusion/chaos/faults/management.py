"""Faults that take management down in place of their usual effect.

Where HA needs no manager, the process of the VRM also stands for the hosts that restart VMs. A
fault of the manager must therefore leave that process and its links alone.
"""

from __future__ import annotations

from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter

#: Clauses on why management is down.
REASONS = {
    FaultKind.VRM_CRASH: "the VRM has crashed",
    FaultKind.VRM_HANG: "the VRM hangs",
    FaultKind.PARTITION: "the VRM is cut off from its hosts",
}


def strikes_management(fault: Fault, datacenter: Datacenter) -> bool:
    """Return whether ``fault`` takes management down, and does nothing else.

    A partition does so if it separates the VRM alone from all hosts, in either direction: a call
    needs both. With a standby, crashes and hangs strike the active node, and the other takes over.
    """
    if datacenter.manager.needed_for_ha or fault.kind not in REASONS:
        return False
    cut = fault.parameters
    if not isinstance(cut, LinkCut):
        return not datacenter.standby_vrm
    hosts = {host.name for host in datacenter.hosts if host.start and not host.added}
    return "management" in cut.planes and any(
        {*one} == {PartyRole.VRM.value} and hosts <= {*others}
        for one, others in ((fault.targets, cut.peers), (cut.peers, fault.targets))
    )
