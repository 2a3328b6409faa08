"""Output of a dry run: the planned faults, their targets and the blast radius."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Any

from cluster.cli.chaos.words import names
from cluster.cli.terminal.text import paragraph
from cluster.tools.chaos.actions.planned_faults import all_planned_faults
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file.added_hosts import with_added_hosts
from cluster.tools.chaos.file.writing import selector_entry
from cluster.tools.chaos.preflight.blast_radius import planned_radius, vms_on_planned_hosts
from cluster.tools.chaos.preflight.consent import command_lines
from cluster.tools.chaos.preflight.expected_targets import (
    ExpectedTargets,
    expected_further_hosts,
    expected_intact_links,
    expected_targets,
)
from cluster.tools.chaos.report.answer import fault_details
from fusion.chaos.experiment.epilogue import explain_too_long, planned_epilogue_s
from fusion.chaos.experiment.formatting import format_count
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.experiment.spec import Selector
from fusion.chaos.faults.kinds import PartyRole
from fusion.units import format_duration


def plan_lines(loaded: Loaded, speed: float = math.inf) -> Iterator[str]:
    """Yield the planned faults, their targets and the blast radius, for a run at ``speed``."""
    experiment = loaded.experiment
    yield from paragraph(experiment.question)
    lasts = format_duration(experiment.duration_s)
    yield f"{experiment.name} on {experiment.scenario}, seed {experiment.seed}, for {lasts}"
    for expected in expected_targets(loaded):
        clauses = (
            _aim_line(expected),
            expected_intact_links(expected, loaded),
            expected_further_hosts(expected, loaded),
        )
        yield from paragraph("; ".join(filter(None, clauses)), "  ", indent=4)
    for order in experiment.orders:
        whom = "VMs" if order.vms else f"{order.role.replace('_', ' ')}s"
        words = [order.action.replace("_", " "), *[whom] * order.has_targets, *order.arguments]
        yield f"  at {format_duration(order.at_s)}: {' '.join(words)}"
    yield from _epilogue_lines(loaded, speed)
    if commands := [*command_lines(loaded)]:
        yield "with --run-programs, it would run:"
        yield from (f"  {line}" for line in commands)
    yield "blast radius:"
    for line in _radius_lines(loaded):
        yield from paragraph(line, "  ", indent=4)
    yield "nothing was started or changed"


def epilogue_of(loaded: Loaded) -> float:
    """Return the planned length of its epilogue."""
    faults = all_planned_faults(loaded.experiment, loaded.datacenter)
    return planned_epilogue_s(loaded.experiment, loaded.datacenter, faults)


def _epilogue_lines(loaded: Loaded, speed: float) -> Iterator[str]:
    epilogue_s = epilogue_of(loaded)
    if why := explain_too_long(epilogue_s, speed):
        result = (
            "unless it fails, the result will be inconclusive. "
            if loaded.experiment.conditions
            else ""
        )
        yield from paragraph(f"{result}{why}", "  ", indent=4)
    elif epilogue_s:
        line = f"  then, unless it has failed: an epilogue of {format_duration(epilogue_s)}"
        if math.isfinite(speed):
            line += f" ({format_duration(epilogue_s / speed)} of real time)"
        yield line


def _radius_lines(loaded: Loaded) -> Iterator[str]:
    parties = Parties.of(with_added_hosts(loaded.datacenter, loaded.experiment))
    planned = set(planned_radius(loaded))
    for role in PartyRole:
        if found := [name for name in parties.names[role] if name in planned]:
            alone = len(found) == 1 and found[0] == role
            yield role if alone else f"{_counted(len(found), role)}: {names(found)}"
    if carried := vms_on_planned_hosts(loaded):
        yield (
            f"and up to {_counted(len(carried), PartyRole.VM)}, depending on which are running on "
            "these hosts at the time"
        )


def _counted(number: int, role: PartyRole) -> str:
    return format_count(number, "VM" if role is PartyRole.VM else role.replace("_", " "))


def _aim_line(expected: ExpectedTargets) -> str:
    fault, selector = expected.fault, expected.fault.targets
    lasting = f" for {format_duration(fault.lasts_s)}" if fault.lasts_s else ""
    lasting = " until the end" if fault.to_the_end else lasting
    if expected.targets:
        targets = names(expected.targets)
        if len(expected.targets) < len(expected.candidates):
            targets += f", chosen at random out of {len(expected.candidates)}"
    elif selector.leader_of:
        host = "" if PartyRole.VM in fault.kind.spec.targets else "the host running "
        targets = f"{host}the leader of {selector.leader_of} at the time"
    elif selector.host_of:
        targets = f"the host running {selector.host_of} at the time"
    else:
        some_of = f"{expected.count} of " if expected.count < len(expected.candidates) else ""
        targets = f"{some_of}{names(expected.candidates)}, chosen by their state at the time"
    peers = f" (peers {_criteria(fault.peers)})" if fault.peers else ""
    what = f"{fault.kind} on {targets}{peers}{fault_details(fault)}"
    return f"at {format_duration(fault.at_s)}{lasting}: {what}"


def _criteria(selector: Selector) -> str:
    return ", ".join(
        names(value) if key == "names" else f"{key}: {value}"
        for key, value in selector_entry(selector).items()
    )


def plan_rows(loaded: Loaded) -> list[dict[str, Any]]:
    """Return the faults of an experiment with their candidates, and their targets where the seed
    alone determines them.
    """
    return [
        {
            "name": expected.fault.name,
            "kind": expected.fault.kind.value,
            "at_s": expected.fault.at_s,
            "lasts_s": expected.fault.lasts_s,
            "targets": list(expected.targets),
            "candidates": list(expected.candidates),
            "count": expected.count,
            "spared_links": expected_intact_links(expected, loaded),
        }
        for expected in expected_targets(loaded)
    ]
