"""Entries of experiment files, written so that they are read back as they were."""

from __future__ import annotations

from typing import Any

from fusion.chaos.experiment.spec import PlannedFault, Selector
from fusion.chaos.faults.parameters import PLANES, Direction, LinkFault
from fusion.settings.services import USUAL_OBJECTIVE, GroupKind, ServiceGroup, ServiceSpec


def fault_entry(fault: PlannedFault) -> dict[str, Any]:
    """Return a fault without its name, as an entry of ``faults``."""
    entry = {
        "kind": fault.kind.value,
        "at": _seconds(fault.at_s),
        "targets": selector_entry(fault.targets),
    }
    if fault.lasts_s and not fault.to_the_end:
        entry["lasts"] = _seconds(fault.lasts_s)
    if fault.peers is not None:
        entry["peers"] = selector_entry(fault.peers)
    return {**entry, **_parameters(fault)}


def selector_entry(selector: Selector) -> dict[str, Any]:
    """Return the criteria that ``selector`` has."""
    criteria = {
        "names": list(selector.names),
        "rack": selector.rack,
        "role": selector.role,
        "host_of": selector.host_of,
        "leader_of": selector.leader_of,
        "count": selector.count,
        "share": selector.share,
    }
    return {key: value for key, value in criteria.items() if value}


def service_entry(service: ServiceSpec) -> dict[str, Any]:
    """Return a service as an entry of ``services``."""
    entry = {"name": service.name, "needs": [_group(group) for group in service.needs]}
    if service.wants:
        entry["wants"] = [_group(group) for group in service.wants]
    is_usual = service.objective == USUAL_OBJECTIVE  # a written one asks for the error budget
    return entry if is_usual else {**entry, "objective": service.objective}


def _group(group: ServiceGroup) -> dict[str, Any]:
    entry: dict[str, Any] = {group.kind.value: group.text}
    if group.kind is GroupKind.AT_LEAST:
        entry = {group.kind.value: group.least, "of": group.text}
    if group.takeover_s:
        entry["takeover"] = _seconds(group.takeover_s)
    return {**entry, "over": group.over} if group.over else entry


def _parameters(fault: PlannedFault) -> dict[str, Any]:
    """Return the parameters that differ from their defaults."""
    given, entry = fault.parameters, dict[str, Any]()
    if isinstance(given, LinkFault):
        if given.direction is not Direction.BOTH:
            entry["direction"] = given.direction.value
        if given.planes != PLANES:
            entry["planes"] = list(given.planes)
    for key in fault.kind.spec.keys:
        value: Any = getattr(given, key.field, key.default)
        if value != key.default:
            entry[key.name] = int(value) if value == int(value) else value
    return entry


def _seconds(value_s: float) -> str | float:
    """Return a duration with its unit, unless that would take digits from it."""
    text = f"{value_s:g}"
    return value_s if "e" in text or float(text) != value_s else f"{text}s"
