"""Columns of a table of measured loads, found by their content and by their names."""

from __future__ import annotations

import csv
import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise, zip_longest
from pathlib import Path

from cluster.files import tables
from cluster.files.importers.loads.metrics import Metric, metric_of, unit_of
from cluster.files.traces.dates import is_date
from cluster.files.traces.instants import is_unit_of_time
from cluster.files.traces.load_columns import TIMES
from cluster.files.traces.quantities import title_of

#: Names of the column with the names of VMs, the clearest first.
_VMS = (
    *("vm name", "vmname", "vm", "virtual machine", "entity", "object name", "name", "object"),
    *("machine", "server", "domain", "host name", "hostname", "instance", "series"),
)
#: Names of the column with their identities.
_IDENTITIES = ("entityid", "entity id", "mob id", "moid", "vm id", "vmid")
#: Names of the column with loads where others have the metric and the unit.
_VALUES = ("value", "wert", "valeur", "valor", "load", "last")
_CLOCK = re.compile(r"[0-9]{1,2}:[0-9]{2}(:[0-9]{2})?( ?[AP]M)?", re.ASCII | re.IGNORECASE)
#: Least number that counts seconds since 1970.
_SINCE_1970 = 5e8


@dataclass(frozen=True, slots=True)
class TableForm:
    """Places of the columns of a table.

    ``loads`` are those with loads and their metrics; where one column has the values of several
    metrics, ``metric``, ``unit`` and ``part`` (a single vCPU) tell them apart. Without ``vm``, each
    column is that of a VM, or the whole table that of one.
    """

    header: tables.Header
    time: int
    clock: int | None
    vm: int | None
    identity: int | None
    loads: dict[int, Metric | None]
    metric: int | None = None
    unit: int | None = None
    part: int | None = None
    has_column_for_each_vm: bool = False


def vms_in(names: Sequence[str]) -> int | None:
    """Return the column with the names of VMs."""
    return _named([each.replace("_", " ") for each in names], _VMS)


def identities_in(names: Sequence[str]) -> int | None:
    """Return the column with the identities of VMs."""
    return _named([each.replace("_", " ") for each in names], _IDENTITIES)


def form_of(path: Path, encoding: str | None = None) -> TableForm | None:
    """Return the form of the table at ``path``, None if it has no times."""
    lines = tables.first_lines(path, tables.HEADER_LINES + 1, encoding)
    for delimiter in tables.possible_separators(lines):
        rows = _records(lines, delimiter)
        for place, ((number, written), (_, first)) in enumerate(pairwise(rows)):
            time = _time(written, first)
            if time is not None:
                titles = written
                if place and _are_units(written, rows[place - 1][1], time):
                    titles = _with_units(rows[place - 1][1], written)
                names = tuple(map(tables.normalised, titles))
                header = tables.Header(names, tuple(titles), delimiter, number, encoding)
                return _columns(header, time, [row for _, row in rows[place + 1 :]])
    return None


def _records(lines: Sequence[str], delimiter: str) -> list[tuple[int, list[str]]]:
    """Return the rows in ``lines``, each with the number of its last line: cells can have several.

    Where quotes are not balanced, each line is a row.
    """
    reader = csv.reader(lines, delimiter=delimiter, skipinitialspace=True)
    try:
        rows = [(reader.line_num, row) for row in reader]
    except csv.Error:
        rows = []
    if len(rows) < len(lines) // 2:
        return [(at, tables.cells_of(line, delimiter)) for at, line in enumerate(lines, start=1)]
    return rows


def _are_units(row: Sequence[str], above: Sequence[str], time: int) -> bool:
    """Return whether ``row`` has the units of the columns that the row ``above`` it names."""
    if all(not each.strip() or unit_of(each) for each in row):
        return True
    pairs = list(zip_longest(above, row, fillvalue=""))
    if not all(name.strip() for name, cell in pairs if cell.strip()):
        return False
    name, cell = (title_of(tables.normalised(each)).name for each in pairs[time])
    if cell in TIMES and name not in TIMES:
        return False
    has_unit = any(unit_of(_bare(each)) and metric_of(each) is None for each in row)
    return has_unit or (cell not in TIMES and name in TIMES) or cell == "-"


def _with_units(names: Sequence[str], units: Sequence[str]) -> list[str]:
    """Return the names of columns with the units of loads and times that the row below them has."""
    return [
        f"{name} [{unit}]"
        if (unit_of(unit) or is_unit_of_time(unit)) and not title_of(name.casefold()).unit
        else name
        for name, unit in zip_longest(names, map(_bare, units), fillvalue="")
    ]


def _bare(unit: str) -> str:
    return unit.strip(" []()").removeprefix("in ")


def _time(header: Sequence[str], first: Sequence[str]) -> int | None:
    """Return the column of times, by the row after a possible header."""
    if len(header) < 2 or any(map(_is_instant, header)):
        return None
    for column, (name, cell) in enumerate(zip(header, first, strict=False)):
        named = title_of(tables.normalised(name)).name in TIMES
        is_missing = cell.strip().casefold() in tables.MISSING
        if _is_instant(cell) or (named and not is_missing and _number(cell) is not None):
            return column
    return None


def _is_instant(cell: str) -> bool:
    return is_date(cell) or (_number(cell) or 0.0) >= _SINCE_1970


def _number(cell: str) -> float | None:
    try:
        return tables.number(cell)
    except ValueError:
        return None


def _columns(header: tables.Header, time: int, rows: Sequence[Sequence[str]]) -> TableForm:
    first = rows[0]
    names = [each.replace("_", " ") for each in header.names]
    clock = next((at for at, cell in enumerate(first) if _CLOCK.fullmatch(cell.strip())), None)
    others = [at for at in range(len(names)) if at not in (time, clock) and names[at]]
    metrics = {at: found for at in others if (found := metric_of(header.names[at])) is not None}
    vm = vms_in(names)
    if vm is None and metrics:
        vm = next((at for at in others if at not in metrics and _is_text(at, first)), None)
    identity = identities_in(names)
    loads: dict[int, Metric | None]
    value = _named(names, _VALUES)
    if value is not None and not metrics:
        return TableForm(
            header,
            time,
            clock,
            vm,
            identity,
            {value: None},
            metric=_named(names, ("metricid", "metric id", "metric", "counter")),
            unit=_named(names, ("unit", "einheit")),
            part=_named(names, ("instance",) if vm is None or names[vm] != "instance" else ()),
        )
    if vm is None and len(others) > 2 * len(metrics):  # a VM can have the name of a metric
        loads = dict.fromkeys(at for at in others if not _is_remark(at, rows))
        return TableForm(header, time, clock, None, None, loads, has_column_for_each_vm=True)
    best = min(metrics, key=lambda at: metrics[at].rank, default=None)
    loads = {} if best is None else {best: metrics[best]}
    return TableForm(header, time, clock, vm, identity, loads)


def _named(names: Sequence[str], wanted: Sequence[str]) -> int | None:
    return next((names.index(each) for each in wanted if each in names), None)


def _is_text(column: int, first: Sequence[str]) -> bool:
    return column < len(first) and bool(first[column].strip()) and _number(first[column]) is None


def _is_remark(column: int, rows: Sequence[Sequence[str]]) -> bool:
    """Return whether a column begins with words and has no number, unlike the loads of a VM."""
    cells = [row[column].strip().casefold() for row in rows if column < len(row)]
    filled = [cell for cell in cells if cell not in tables.MISSING]
    has_words = bool(filled) and filled[0].replace(" ", "").isalpha()
    return has_words and all(_number(cell) is None for cell in filled)
