"""Reader of measured loads in tables: of PowerCLI, vROps and spreadsheets."""

from __future__ import annotations

import math
import re
from array import array
from collections.abc import Sequence
from pathlib import Path

from cluster.files import tables
from cluster.files.importers.loads.cell_units import LoadCells
from cluster.files.importers.loads.metrics import Metric, Unit, metric_of, unit_of
from cluster.files.importers.loads.readings import Hints, Measured, Readings
from cluster.files.importers.loads.summaries import read_summaries
from cluster.files.importers.loads.table_form import TableForm, form_of
from cluster.files.traces.instants import Instants
from cluster.files.traces.plain_csv import convert_day_numbers
from cluster.files.traces.quantities import PERCENT, title_of
from fusion.errors import InvalidInput

#: Seconds from the first day of spreadsheets to 1970.
_DAYS_TO_1970_S = 25569 * 86400

_DIGIT = re.compile("[0-9]")

#: Rank of loads whose metric nothing tells.
_UNKNOWN = Metric(9, None)


def read_table(path: Path, source: str, hints: Hints) -> Measured:
    """Return the loads in the table at ``path``, which the user calls ``source``.

    Raises ``InvalidInput`` with the line and column of a mistake.
    """
    form = form_of(path, hints.notation.encoding)
    if form is None:
        summaries = read_summaries(path, source, hints)
        if summaries is not None:
            return summaries
        raise InvalidInput(
            f"{source} doesn't have timestamps: no row below the header contains a date or time; "
            "export the loads over time, for example with Get-Stat or a vROps view with an "
            "interval breakdown"
        )
    if not form.loads:
        names = ", ".join(repr(each.strip()[:40]) for each in form.header.written[:6])
        raise InvalidInput(
            f"{source} doesn't have a CPU load column, only {names}; name the column cpu [MHz] or "
            "cpu [%]"
        )
    table = _Table(path, source, form, hints)
    for line, row in tables.rows(path, source, form.header):
        table.add(row, line)
    if not table.found:
        raise InvalidInput(f"{source} has no CPU loads below its header")
    series = list(table.found.values())
    if convert_day_numbers(series):
        for each in series:
            each.at_s = array("d", (at_s - _DAYS_TO_1970_S for at_s in each.at_s))
    return Measured(series)


class _Table:
    """Readings of a table, row by row."""

    def __init__(self, path: Path, source: str, form: TableForm, hints: Hints) -> None:
        self.found: dict[tuple[str, ...] | int, Readings] = {}
        self._source, self._form = source, form
        self._file_name = path.name.partition(".")[0]
        self._instants = Instants(
            path, source, form.header, form.time, form.clock, notation=hints.notation
        )
        self._at_s: dict[tuple[str, str], float] = {}  # instants repeat for each VM
        self._cells = LoadCells(path, source, form.header, hints, *form.loads)
        self._metrics: dict[tuple[str, str], Metric | None] = {}

    def add(self, row: Sequence[str], line: int) -> None:
        """Add the loads in ``row``.

        Totals and repeated headers have no time, or a word in its place. The rows of single vCPUs
        are parts.
        """
        form = self._form
        written = _cell(row, form.time)
        if form.part is not None and _cell(row, form.part).strip():
            return
        key = written, _cell(row, form.clock)
        at_s = self._at_s.get(key)
        if at_s is None:
            if not _DIGIT.search(written):
                return
            at_s = self._at_s[key] = self._instants.of(row, line)
        for column, metric in form.loads.items():
            series = self._series(row, column, metric)
            if series is None:
                continue
            load, unit = self._cells.of(row, line, column, series.metric.unit)
            if unit is not series.metric.unit:
                series.metric = series.metric._replace(unit=unit)
            series.at_s.append(at_s)
            series.loads.append(load if load >= 0 else math.nan)  # vSphere has -1 for none

    def _series(self, row: Sequence[str], column: int, metric: Metric | None) -> Readings | None:
        """Return the series to which a cell belongs, None if it is no load of a VM."""
        form = self._form
        if form.has_column_for_each_vm:
            if column not in self.found:
                self.found[column] = self._of_column(column)
            return self.found[column]
        name, identity = _cell(row, form.vm).strip(), _cell(row, form.identity).strip()
        named = _cell(row, form.metric), _cell(row, form.unit)
        key = name, identity, *named
        series = self.found.get(key)
        if series is None:
            found = metric or self._metric(*named)
            if found is None or (form.vm is not None and not (name or identity)):
                return None
            name = name if form.vm is not None else self._file_name
            series = self.found[key] = Readings(self._source, name, identity, found)
        return series

    def _metric(self, name: str, unit: str) -> Metric | None:
        """Return the metric of a row that names it, None if it is another one."""
        written = unit_of(unit)
        if self._form.metric is None:
            if unit.strip() and written is None:
                return None
            return _UNKNOWN if written is None else _metric_in(written)
        found = metric_of(name)
        return found if found is None or written is None else found._replace(unit=written)

    def _of_column(self, column: int) -> Readings:
        """Return an empty series for the VM that has its own column."""
        name = " ".join(self._form.header.written[column].split())
        title = title_of(name)
        unit = unit_of(title.unit) if name[-1] in "])%" else None
        metric = _UNKNOWN if unit is None else _metric_in(unit)
        name = name if unit is None else title.name
        if len(self._form.loads) == 1:
            return Readings(self._source, self._file_name, "", metric, title=name)
        return Readings(self._source, name, "", metric)


def _metric_in(unit: Unit) -> Metric:
    return Metric(_UNKNOWN.rank + (unit.kind is PERCENT), unit)


def _cell(row: Sequence[str], column: int | None) -> str:
    return row[column] if column is not None and column < len(row) else ""
