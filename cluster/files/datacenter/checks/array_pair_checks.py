"""Rules for the nodes of arrays: their names and racks, and leases that outlast a takeover."""

from __future__ import annotations

import re
from collections.abc import Sequence

from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes
from cluster.files.datacenter.expansion.storage_expansion import array, lease_and_renewal_s
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.runtime.parties import VRM_NODES
from fusion.storage.pairs import least_lease_s, longest_gap_s
from fusion.units import format_duration


def check_array_pairs(
    file: DatacenterFile, hosts: Sequence[HostPlan], reserved: re.Pattern[str], mistakes: Mistakes
) -> None:
    """Add all violations to ``mistakes``; ``reserved`` are the names of other parties."""
    arrays = {
        f"storage.arrays[{index}]": array(entry, file.storage)
        for index, entry in enumerate(file.storage.arrays)
    }
    owners = {node: f"array {spec.name}" for spec in arrays.values() for node in spec.nodes}
    if owners:
        _check_lease(file, mistakes)
    racks = list(dict.fromkeys(plan.group.rack for plan in hosts))
    for place, spec in arrays.items():
        for rack in dict.fromkeys(it for it in spec.racks if hosts and it not in racks):
            hint = did_you_mean(rack, racks, "available")
            mistakes.add(f"{place}.rack", f"no host is in rack {rack!r}; {hint}")
        if not spec.standby and (spec.takeover_s or spec.racks[1:]):
            key = "takeover" if spec.takeover_s else "rack"
            mistakes.add(f"{place}.{key}", "needs a second node; set standby: true")
        if spec.standby and reserved.fullmatch(spec.name):
            mistakes.add(
                f"{place}.name",
                f"{spec.name!r} is reserved for another datacenter component; choose another name",
            )
        if file.vrm.standby and spec.name in VRM_NODES:
            mistakes.add(f"{place}.name", _taken(spec.name, "the VRM"))
    named = [(plan.place, plan.names) for plan in hosts] if owners else []
    for place, names in (*named, *((place, [spec.name]) for place, spec in arrays.items())):
        taken = next((name for name in names if name in owners), None)
        if taken is not None:
            mistakes.add(f"{place}.name", _taken(taken, owners[taken]))


def _taken(name: str, owner: str) -> str:
    return f"{name!r} is already used by a node of {owner}; choose another name"


def _check_lease(file: DatacenterFile, mistakes: Mistakes) -> None:
    lease_s, renewal_s = lease_and_renewal_s(file)
    interval_s = file.heartbeat.interval
    least_s = least_lease_s(interval_s=interval_s, renewal_s=renewal_s)
    if lease_s < least_s:
        gap_s = longest_gap_s(interval_s=interval_s, renewal_s=renewal_s)
        mistakes.add(
            "storage.lease",
            f"{format_duration(lease_s)} can expire before an array's standby has taken over (up "
            f"to {format_duration(gap_s)}), which would freeze VMs; the lease must cover the "
            f"renewal interval plus that time: use at least {format_duration(least_s)} with a "
            f"storage.renewal of {format_duration(renewal_s)}, or a shorter heartbeat.interval",
        )
