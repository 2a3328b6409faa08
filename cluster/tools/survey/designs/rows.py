"""The table of a comparison of designs in words, the same for the terminal and the page."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from cluster.tools.survey.designs.capacity import Usage
from cluster.tools.survey.designs.column import Column
from cluster.tools.survey.designs.side_by_side import NOT_COUNTED
from cluster.tools.survey.designs.words import (
    MARK,
    OCCASIONS,
    Topic,
    format_redundancy,
    format_shortage,
    format_time,
    format_usage,
)
from cluster.tools.survey.findings.worst_cases import FailureKind, Interruption, WorstCase
from cluster.tools.survey.terminal.words import remarks_on_parts
from cluster.tools.survey.yearly.assumptions import NOT_TRIED
from fusion.base.names import capitalised, format_names
from fusion.units import format_count, format_size

#: Services or clusters that a cell names.
_MOST_NAMED = 3

NONE, NOT_APPLICABLE = "none", "-"


class Cell(NamedTuple):
    """A value, and a ``note`` that it needs. Only the page has room for a ``detail``."""

    text: str
    note: str = ""
    detail: str = ""


class Row(NamedTuple):
    """A cell for each design. Changes of the same ``topic`` are about these cells."""

    label: str
    cells: Sequence[Cell]
    topic: Topic | None = None


class Section(NamedTuple):
    """Rows that belong together, such as those of one ``kind`` of failure."""

    title: str
    rows: Sequence[Row]
    kind: FailureKind | None = None


def sections_of(columns: Sequence[Column]) -> list[Section]:
    """Return the table. It has a kind of failure if any design has such a part."""
    kinds = (kind for kind in FailureKind if any(kind in each.cases for each in columns))
    return [
        Section("Design", list(_setup_rows(columns))),
        Section("Capacity", list(_capacity_rows(columns))),
        *(
            Section(capitalised(OCCASIONS[kind]), list(_failure_rows(columns, kind)), kind)
            for kind in kinds
        ),
    ]


def reading_notes(sections: Sequence[Section]) -> Iterator[str]:
    """Yield how to read the table."""
    yield (
        "Each value is the worst case for that kind of failure, and percentages refer to the "
        "fullest cluster or datastore. Restart times include the guest's boot."
    )
    if "never" in _texts(sections):
        yield '"Never" means not until the failed part is repaired.'


def limits_of(sections: Sequence[Section]) -> Iterator[str]:
    """Yield what the comparison only assumes, and what it leaves out."""
    if any(MARK in text for text in _texts(sections)):
        yield (
            f"{MARK} This time depends on a timer, boot time or rebuild rate that is assumed, not "
            "sourced."
        )
    *others, last = NOT_COUNTED
    yield f"Not counted: {', '.join(others)}, and {last}."
    yield NOT_TRIED


def _texts(sections: Sequence[Section]) -> list[str]:
    return [cell.text for section in sections for row in section.rows for cell in row.cells]


def _setup_rows(columns: Sequence[Column]) -> Iterator[Row]:
    first, setups = columns[0], [each.setup for each in columns]
    yield Row("Platform", [Cell(each.platform) for each in setups])
    yield Row("Hosts", [_hosts(each) for each in columns])
    yield Row("Cores", [Cell(f"{each.cores:,}") for each in setups])
    yield Row("Memory", [Cell(format_size(each.memory_bytes)) for each in setups])
    yield Row("Storage", [Cell("; ".join(each.storage) or NONE) for each in setups])
    yield Row("VMs running", [_vms(each, first) for each in columns], Topic.VMS)
    without_ha = [Cell(f"{each.capacity.vms_without_ha:,}") for each in columns]
    yield Row("VMs without HA", without_ha, Topic.WITHOUT_HA)
    if any(each.services for each in setups):
        yield Row("Services", [_services(each, first) for each in columns], Topic.SERVICES)
    timers = [each.timers for each in setups]
    yield Row("Failover timers", [Cell(it.whose + MARK * it.is_failover_assumed) for it in timers])
    yield Row("Guest boot", [Cell(it.guest_boot + MARK * it.is_boot_assumed) for it in timers])


def _hosts(column: Column) -> Cell:
    hosts, clusters = column.setup.hosts, column.setup.clusters
    return Cell(f"{hosts:,} in {clusters:,} clusters" if clusters > 1 else f"{hosts:,}")


def _vms(column: Column, first: Column) -> Cell:
    planned, shortage = len(column.setup.vms), column.capacity.shortage
    notes = [f"{format_shortage(shortage)}: {shortage.how_much}"] if shortage else []
    if missing := column.missing_vms(first):
        notes.append(f"{len(missing):,} missing or off")
    running = max(planned - (shortage.vms or planned), 0) if shortage else planned
    return Cell(f"{running:,}", "; ".join(notes))


def _services(column: Column, first: Column) -> Cell:
    missing = format_names(column.missing_services(first), _MOST_NAMED)
    return Cell(f"{len(column.setup.services):,}", missing and f"missing {missing}")


def _capacity_rows(columns: Sequence[Column]) -> Iterator[Row]:
    found = [each.capacity for each in columns]
    yield Row("CPU in use", [_usage(each.cpu) for each in found], Topic.CPU)
    yield Row("Memory rule", [Cell("; ".join(each.setup.memory_rules)) for each in columns])
    yield Row("Memory in use", [_usage(each.memory) for each in found])
    yield Row("  if a host dies", [_usage(it.memory_after_failure) for it in found], Topic.MEMORY)
    yield Row("Storage size", [_storage_size(each.storage_bytes) for each in found])
    yield Row("Data stored", [Cell(format_size(each.storage_used_bytes)) for each in found])
    yield Row("Storage in use", [_usage(each.storage) for each in found])
    yield Row("  if a host dies", [_usage(it.storage_after_failure) for it in found], Topic.STORAGE)
    yield Row("Can lose a host", [_tolerance(each) for each in columns], Topic.TOLERANCE)


def _storage_size(size_bytes: int | None) -> Cell:
    return Cell("not specified" if size_bytes is None else format_size(size_bytes))


def _usage(usage: Usage) -> Cell:
    return Cell(format_usage(usage), detail=usage.where)


def _tolerance(column: Column) -> Cell:
    capacity = column.capacity
    if capacity.shortage:
        return Cell("no", "VMs don't fit")
    clusters = capacity.intolerant or capacity.doubtful
    if not clusters:
        return Cell("yes", "except VMs without HA" if capacity.vms_without_ha else "")
    why = capacity.why_intolerant
    if column.setup.clusters > 1:
        first = f"in {clusters[0]}, " if len(clusters) > 1 else ""
        why = f"{format_names(clusters, _MOST_NAMED)}: {first}{why}"
    return Cell("no" if capacity.intolerant else "doubtful", why)


def _failure_rows(columns: Sequence[Column], kind: FailureKind) -> Iterator[Row]:
    """Yield the rows of one kind. Those on which no design has anything to say are left out."""
    cases = [each.cases[kind] for each in columns if kind in each.cases]

    def row(label: str, topic: Topic | None, cell_of: Callable[[Column, WorstCase], Cell]) -> Row:
        return Row(label, [_measured(each, kind, cell_of) for each in columns], topic)

    def services(column: Column, _: WorstCase) -> Cell:
        return _services_down(column, kind, columns[0])

    yield Row("Failures tested", [_tried(each, kind) for each in columns], Topic.TRIED)
    yield row("VMs affected", Topic.AFFECTED, lambda _, case: _count(case.affected))
    yield row("  stay down", Topic.STAYING_DOWN, _staying_down)
    if any(case.restarted.vms for case in cases):
        yield row("  restart", Topic.DOWNTIME, _restarted)
    if any(case.stalled.vms for case in cases):
        yield row("  stall", None, _stalled)
    if any(each.setup.services for each in columns):
        yield row("Services down", Topic.SERVICES_DOWN, services)
    yield row("Writes lost", Topic.LOST_WRITES, _lost_writes)
    yield Row(
        "Redundancy restored", [_redundancy(each, kind) for each in columns], Topic.REDUNDANCY
    )
    if any(case.side_effects for case in cases):
        yield row("Side effects", Topic.SIDE_EFFECTS, _side_effects)


def _tried(column: Column, kind: FailureKind) -> Cell:
    case = column.cases.get(kind)
    if case is None:
        is_undescribed = kind is FailureKind.SWITCH
        return Cell(NONE, "no networks in the file") if is_undescribed else Cell(f"no {kind}")
    if column.capacity.shortage:
        return Cell(NONE, "VMs don't fit")
    tried = f"{case.tried:,} of {case.failures:,}"
    return Cell(
        tried, "".join(remarks_on_parts(0, case.assumed)), case.worst and f"worst: {case.worst}"
    )


def _measured(
    column: Column, kind: FailureKind, cell_of: Callable[[Column, WorstCase], Cell]
) -> Cell:
    """Return the cell of a result of trials, which never looks harmless for lack of them."""
    case = column.cases.get(kind)
    if case is None:
        return Cell("not tested" if kind is FailureKind.SWITCH else NOT_APPLICABLE)
    cell = cell_of(column, case)
    if case.is_complete:
        return cell
    if not case.worst:
        return Cell("not tested")
    return Cell("unknown") if cell.text == NONE else cell._replace(text=f"at least {cell.text}")


def _count(vms: int) -> Cell:
    return Cell(f"{vms:,}" if vms else NONE)


def _staying_down(column: Column, case: WorstCase) -> Cell:
    cell, is_all = _count(case.staying_down), case.staying_down >= len(column.setup.vms)
    # That all VMs stop with their only array or rack needs no reason where room is scarce.
    return cell._replace(detail=case.why_down) if is_all else cell._replace(note=case.why_down)


def _restarted(column: Column, case: WorstCase) -> Cell:
    return _interruption(case.restarted, column.setup.timers.is_failover_assumed)


def _stalled(column: Column, case: WorstCase) -> Cell:
    return _interruption(case.stalled, column.setup.timers.is_stall_assumed)


def _interruption(found: Interruption, is_assumed: bool) -> Cell:
    time = format_time(found.longest_s, is_assumed=is_assumed)
    return Cell(f"{found.vms:,} for {time}" if found.vms else NONE)


def _services_down(column: Column, kind: FailureKind, first: Column) -> Cell:
    if not column.setup.services:
        return Cell("no services")
    down_s, is_assumed = column.services_down_s(kind), column.setup.timers.is_failover_assumed
    staying = [name for name, own_s in down_s.items() if own_s == math.inf]
    returning = [
        f"{name} {format_time(own_s, is_assumed=is_assumed)}"
        for name, own_s in down_s.items()
        if own_s < math.inf
    ]
    clauses = [format_names(returning, _MOST_NAMED)] if returning else []
    if staying:
        verb = "stays" if len(staying) == 1 else "stay"
        clauses.insert(0, f"{format_names(staying, _MOST_NAMED)} {verb} down")
    missing = len(column.missing_services(first))
    note = f"{format_count(missing, 'service')} missing" if missing else ""
    return Cell("; ".join(clauses) or NONE, note)


def _lost_writes(_: Column, case: WorstCase) -> Cell:
    recent = f"up to {format_time(case.lost_writes_s)}" if case.lost_writes_s else ""
    return Cell("data is lost", recent) if case.loses_data else Cell(recent or NONE)


def _redundancy(column: Column, kind: FailureKind) -> Cell:
    found = column.redundancy.get(kind)
    if found is None:
        return Cell("unknown" if kind is FailureKind.SWITCH else NOT_APPLICABLE)
    if column.capacity.shortage:
        return Cell("not tested")
    return Cell(format_redundancy(found), detail=found.how)


def _side_effects(_: Column, case: WorstCase) -> Cell:
    return Cell("; ".join(case.side_effects) or NONE)
