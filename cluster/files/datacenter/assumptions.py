"""Notes on the hardware that is assumed where a datacenter file does not state it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.files.datacenter.expansion.migration_expansion import link_bps
from cluster.files.datacenter.expansion.plan import HostPlan, VmPlan
from cluster.files.datacenter.schema.host_schema import (
    DEFAULT_LINK_BPS,
    DEFAULT_MHZ,
    DEFAULT_MIGRATION_BPS,
    HostGroup,
)
from fusion.base.names import some_of
from fusion.units import format_mhz, format_rate


def assumptions(hosts: Sequence[HostPlan], vms: Sequence[VmPlan]) -> Iterator[str]:
    """Yield a sentence for each default that stands in for a figure of the hardware."""
    if plans := [plan for plan in hosts if "mhz" not in plan.group.given]:
        yield f"mhz isn't set for {_named(plans)}; assuming {format_mhz(DEFAULT_MHZ)} per core"
    by_speed: dict[float, list[VmPlan]] = {}
    for vm_plan in vms:
        if vm_plan.assumed_mhz:
            by_speed.setdefault(vm_plan.assumed_mhz, []).append(vm_plan)
    for mhz, groups in by_speed.items():
        yield (
            f"mhz isn't set for {_named(groups)}; assuming {format_mhz(mhz)} per vCPU, the speed "
            "of the slowest host in the cluster"
        )
    with_cards = [plan for plan in hosts if "nics" in plan.group.given]
    if plans := [it for it in with_cards if _assumes_a_link(it.group)]:
        speed = format_rate(DEFAULT_LINK_BPS)
        yield f"link isn't set for NICs on {_named(plans)}; assuming {speed}"
    if plans := [it for it in with_cards if not _states_migration_speed(it.group)]:
        speed = format_rate(DEFAULT_MIGRATION_BPS)
        yield (
            f"no NIC on {_named(plans)} has planes: [migration]; assuming a separate {speed} "
            "migration network"
        )


def _assumes_a_link(group: HostGroup) -> bool:
    unstated = (nic for nic in group.nics if "link" not in nic.given)
    return any(link_bps(nic, group) == DEFAULT_LINK_BPS for nic in unstated)


def _states_migration_speed(group: HostGroup) -> bool:
    return bool(group.migration_network) or any(nic.carries_migrations for nic in group.nics)


def _named(plans: Sequence[HostPlan | VmPlan]) -> str:
    groups = [plan.names for plan in plans]
    return some_of([f"{it[0]} to {it[-1]}" if len(it) > 1 else it[0] for it in groups])
