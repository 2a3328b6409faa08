"""Faults that take management down in place of their usual effect.

Where HA needs no manager, the process of the VRM also stands for the hosts that restart VMs. A
fault of the manager must therefore leave that process and its links alone.
"""

from __future__ import annotations

from collections.abc import Set

from fusion.chaos.faults.kinds import FailureMode, FaultKind, PartyRole
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.party_names import ARBITER, VRM_NODES
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter

_VRM = PartyRole.VRM.value

#: Clauses on why management is down, by the way in which the VRM fails.
_REASONS = {
    FailureMode.CRASH: "the VRM has crashed",
    FailureMode.HANG: "the VRM is hung",
    FailureMode.DISCONNECTION: "the VRM is cut off from its hosts",
}


def can_affect_management(kind: FaultKind) -> bool:
    """Return whether faults of ``kind`` take management down in some datacenters."""
    return PartyRole.VRM in kind.spec.targets and kind.spec.mode in _REASONS


def why_down(fault: Fault) -> str:
    """Return a clause on why management is down under a fault that affects it."""
    return _REASONS[fault.kind.spec.mode]


def affects_management(fault: Fault, datacenter: Datacenter) -> bool:
    """Return whether ``fault`` takes management down, and does nothing else.

    A partition does so if it separates the VRM alone from all hosts, in either direction: a call
    needs both. With a standby, crashes and hangs affect the active node, and the other takes over.
    """
    if datacenter.manager.needed_for_ha or not can_affect_management(fault.kind):
        return False
    cut = fault.parameters
    if not isinstance(cut, LinkCut):
        return not datacenter.standby_vrm
    hosts = {host.name for host in datacenter.hosts if host.start and not host.added}
    ends = set(fault.targets), set(cut.peers)
    return "management" in cut.planes and any(
        _is_only_vrm(one, others) and hosts <= others for one, others in (ends, ends[::-1])
    )


def leaves_node_up(fault: Fault, node: str) -> bool:
    """Return whether a fault that affects management leaves it up while ``node`` is active."""
    cut = fault.parameters
    return isinstance(cut, LinkCut) and {_VRM, node}.isdisjoint((*fault.targets, *cut.peers))


def _is_only_vrm(end: Set[str], other_end: Set[str]) -> bool:
    """Return whether ``end`` is the VRM, or nodes of it, and the cut causes no takeover."""
    if end == {_VRM}:
        return True
    keeps_roles = end >= set(VRM_NODES) or other_end.isdisjoint((*VRM_NODES, ARBITER))
    return end <= {_VRM, *VRM_NODES} and keeps_roles
