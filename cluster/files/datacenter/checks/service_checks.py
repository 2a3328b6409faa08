"""Rules for services."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.datacenter.expansion.plan import Mistakes, VmPlan
from cluster.files.datacenter.expansion.service_expansion import (
    members,
    patterns,
    probe_members,
    services,
)
from cluster.files.datacenter.expansion.traffic_expansion import traffic
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.service_schema import Group
from fusion.availability.services.spec import in_order

#: Groups that are probably meant if their key stands beside that of another.
_EXAMPLES = {
    "majority": "{majority: db-*, takeover: 10s} for a majority that elects a leader",
    "at_least": "{at_least: 2, of: web-*}",
}


def check_services(file: DatacenterFile, vms: Sequence[VmPlan], mistakes: Mistakes) -> None:
    """Add all violations to ``mistakes``."""
    before = len(mistakes.sentences)
    places: dict[str, str] = {}
    for index, entry in enumerate(file.services):
        place = f"services[{index}]"
        first = places.setdefault(entry.name, place)
        if first != place:
            mistakes.add(
                f"{place}.name",
                f"{entry.name!r} is also the name of {first}; give one of them another name",
            )
        if not 0.0 < entry.objective < 1.0:
            mistakes.add(
                f"{place}.objective",
                f"{100 * entry.objective:g}% is not a possible objective; write one below 100%, "
                "such as 99.95%, which leaves an error budget",
            )
        for key, groups in {"needs": entry.needs, "wants": entry.wants}.items():
            for row, group in enumerate(groups):
                _check_group(file, group, f"{place}.{key}[{row}]", vms, mistakes)
    if len(mistakes.sentences) == before and len(vms) == len(file.vms):
        try:
            in_order(services(file.services, vms))
        except ValueError as circle:
            mistakes.add(
                "services", f"{circle} is a circular dependency; a service cannot need itself"
            )


def _check_group(
    file: DatacenterFile, group: Group, place: str, vms: Sequence[VmPlan], mistakes: Mistakes
) -> None:
    kinds = group.kinds
    if len(kinds) != 1:
        found = f"{' and '.join(kinds)} exclude each other" if kinds else "missing"
        example = next((it for kind, it in _EXAMPLES.items() if kind in kinds), "any: web-*")
        mistakes.add(place, f"{found}; write for example {example}")
        return
    [kind] = kinds
    if (kind == "at_least") != (group.of is not None):
        mistakes.add(f"{place}.of", "it belongs to at_least; write {at_least: 2, of: web-*}")
        return
    wanted = str(group.of if kind == "at_least" else getattr(group, kind))
    if group.over and group.over not in (each.name for each in file.traffic):
        names = [each.name for each in file.traffic]
        hint = did_you_mean(group.over, names, "there is")
        if not names:
            hint += ', so leave over out, or add traffic: [{name: sql, from: "web-*", to: db}]'
        mistakes.add(f"{place}.over", f"{group.over!r} is not a traffic entry of this file; {hint}")
    if kind == "service":
        names = [service.name for service in file.services]
        if wanted not in names:
            hint = did_you_mean(wanted, names, "there is")
            mistakes.add(f"{place}.service", f"{wanted!r} is not a service of this file; {hint}")
        return
    if len(vms) != len(file.vms):
        return  # the names of an invalid group are unknown
    key = "of" if kind == "at_least" else kind
    probes = [probe.name for probe in file.probes]
    ours = [*members(wanted, vms), *probe_members(wanted, vms, probes)]
    others = [each for each in patterns(wanted) if not [*members(each, vms)]]
    if nobody := [each for each in others if not probe_members(each, vms, probes)]:
        known = [name for plan in vms for name in plan.names]
        hint = did_you_mean(nobody[0], [*known, *probes], "there is")
        if any(
            it.name == nobody[0] and group not in (*it.needs, *it.wants) for it in file.services
        ):
            hint = f"for that service, write {{service: {nobody[0]}}}"
        what = "VM or probe" if probes else "VM"
        mistakes.add(f"{place}.{key}", f"{nobody[0]!r} names no {what} of this file; {hint}")
    elif group.at_least is not None and group.at_least > len(ours):
        mistakes.add(f"{place}.at_least", f"{group.at_least} of {len(ours)} VMs can never answer")
    elif entries := [each for each in file.traffic if each.name == group.over]:
        asked = {request.receiver for request in traffic(entries, vms).requests}
        if unasked := [vm for vm in ours if vm not in asked]:
            mistakes.add(
                f"{place}.over",
                f"{group.over} has no requests to {unasked[0]}, which would not be measured; "
                "name other traffic, or leave it out",
            )
