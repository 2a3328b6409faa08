"""Placement of the launch in advance: VMs of a datacenter file without room, or all in one rack."""

from __future__ import annotations

from cluster.runtime.policies import loading as policy
from fusion.base.shared_reasons import SharedReason, grouped, sentences
from fusion.policy.launch import Launch, place_launch
from fusion.policy.one_rack import groups_in_one_rack
from fusion.spec import Datacenter


def foreseen_launch(datacenter: Datacenter) -> Launch:
    """Return the hosts that VMs will get at the launch.

    Custom policies are called for it. Raises ``InvalidInput`` if one of them cannot be loaded.
    """
    return place_launch(datacenter, policy.made(policy.sources(datacenter)))


def vms_without_room(datacenter: Datacenter) -> tuple[SharedReason, ...]:
    """Return the VMs that cannot start at the launch, grouped by reason, as ``foreseen_launch``."""
    return grouped(foreseen_launch(datacenter).why_none)


def why_exposed(datacenter: Datacenter, launch: Launch) -> str:
    """Return a sentence about groups of VMs that one rack would take down; empty without any."""
    found = list(groups_in_one_rack(datacenter, launch))
    if not found:
        return ""
    vms, rack = found[0]
    others = f", and {len(found) - 1} more groups in one each" if len(found) > 2 else ""
    others = ", and another group in one rack too" if len(found) == 2 else others
    named = f"{vms[0]} and {vms[1]}" if len(vms) == 2 else f"all of {vms[0]} to {vms[-1]}"
    return (
        f"{named} start in {rack}{others}; a rule of the kind keep-apart with "
        "'across: racks' spreads them"
    )


def why_unprotected(launch: Launch) -> str:
    """Return a sentence about protected VMs that will have no standby; empty without any."""
    found = sentences(grouped(launch.standbys.why_none), "will have no standby", most_reasons=1)
    return found[0] if found else ""
