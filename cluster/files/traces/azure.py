"""Azure's public VM traces of 2017 and 2019: a table of VMs, and their readings by time.

The set is by Cortez et al., "Resource Central", SOSP 2017 (CC BY 4.0). Its files have no headers.
"""

from __future__ import annotations

import math
from array import array
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from cluster.files import tables
from cluster.files.traces.dates import is_date
from cluster.files.traces.sampling import held
from cluster.files.traces.selection import Selection
from cluster.files.traces.trace_set import FILLED, Samples, TracedVm, TraceSet
from fusion.errors import InvalidInput
from fusion.units import GIB

INTERVAL_S = 300.0

#: Columns of the table of VMs.
ID, CREATED, DELETED, AVERAGE, CATEGORY, CORES, MEMORY = 0, 3, 4, 6, 8, 9, 10
TABLE_COLUMNS = 11

#: Columns of the readings.
READ_AT, READ_ID, READ_AVERAGE = 0, 1, 4
READING_COLUMNS = 5

#: Sizes that the set of 2019 gives to its largest VMs, and those with which its authors calculate.
LARGEST = {">24": 30.0, ">64": 70.0}

LARGEST_VMS = "VMs with more than 24 cores or 64 GB count as 30 cores or 70 GB"
REPEATED_VMS = "VMs that appear twice are counted once"
WITHOUT_READINGS = "VMs without readings use their average load"


def table_header(path: Path, encoding: str | None) -> tables.Header | None:
    """Return the form of a table of VMs, or None if ``path`` is another file."""
    return _form(
        path, encoding, TABLE_COLUMNS, (CREATED, DELETED, AVERAGE, CORES, MEMORY), CATEGORY
    )


def readings_header(path: Path, encoding: str | None) -> tables.Header | None:
    """Return the form of a file of readings, or None if ``path`` is another file."""
    return _form(path, encoding, READING_COLUMNS, (READ_AT, 2, 3, READ_AVERAGE))


def _form(
    path: Path, encoding: str | None, columns: int, numbers: Sequence[int], text: int | None = None
) -> tables.Header | None:
    """Return the header of a file whose first rows have so many columns, with these ``numbers``
    and, in the column ``text``, something else.
    """
    lines = [
        line for line in tables.first_lines(path, tables.HEADER_LINES, encoding) if line.strip()
    ]
    for skipped, line in enumerate(lines[:2]):  # some copies have names in the first line
        for delimiter in tables.possible_separators(lines):
            cells = tables.cells_of(line, delimiter)
            if (
                len(cells) == columns
                and all(_is_number(cells[each]) for each in numbers)
                and (text is None or _is_word(cells[text]))
                and not is_date(cells[0])  # as in a table with a column for each VM
            ):
                return tables.Header((), (), delimiter, skipped, encoding)
    return None


def _is_word(cell: str) -> bool:
    return cell.strip().casefold() not in tables.MISSING and not _is_number(cell)


def _is_number(cell: str) -> bool:
    try:
        return cell in LARGEST or not math.isnan(tables.number(cell))
    except ValueError:
        return False


def read(
    table: Path,
    source: str,
    readings: Sequence[Path],
    sources: Sequence[str],
    selection: Selection,
    *,
    encoding: str | None,
) -> TraceSet:
    """Return the VMs of ``selection`` in ``table`` with their ``readings`` until its end.

    Raises ``InvalidInput`` with the source, line and column.
    """
    corrections: Counter[str] = Counter()
    vms = _vms(table, source, selection, corrections, encoding)
    loads = _Loads(vms, selection.end_s)
    for path, name in zip(readings, sources, strict=True):
        if not loads.complete:
            loads.read(path, name, encoding)
    for index, vm in enumerate(vms):
        samples = loads.of(vm)
        if samples is None or np.isnan(samples).all():
            corrections[WITHOUT_READINGS] += 1
            continue
        samples, missing = held(samples)
        corrections[FILLED] += missing
        vms[index] = replace(vm, percent=samples)
    return TraceSet(tuple(vms), INTERVAL_S, corrections)


def _vms(
    path: Path, source: str, selection: Selection, corrections: Counter[str], encoding: str | None
) -> list[TracedVm]:
    """Return the VMs of ``selection`` with their average loads."""
    header = table_header(path, encoding)
    if header is None:
        raise InvalidInput(
            f"{source} is not an Azure trace VM table, which has {TABLE_COLUMNS} columns"
        )
    vms: list[TracedVm] = []
    names: set[str] = set()
    last_s = 0.0
    for line, row in tables.rows(path, source, header):

        def cell(column: int, row: Sequence[str] = row, line: int = line) -> float:
            return _cell(row, column, source, line, header)

        deleted_s = cell(DELETED)
        last_s = max(last_s, deleted_s)
        if selection.count is not None and len(vms) == selection.count:
            continue  # only the end of the trace is still of interest
        created_s = cell(CREATED)
        if deleted_s < created_s:
            place = tables.place_of(source, line, header, DELETED)
            raise InvalidInput(
                f"{place}: the VM is deleted at {deleted_s:g} s, before it is created at "
                f"{created_s:g} s"
            )
        if not selection.has(created_s, max(deleted_s, created_s + INTERVAL_S)):
            continue
        if row[ID] in names:
            corrections[REPEATED_VMS] += 1
            continue
        names.add(row[ID])
        corrections[LARGEST_VMS] += row[CORES] in LARGEST or row[MEMORY] in LARGEST
        vm = TracedVm(
            name=row[ID],
            vcpus=round(cell(CORES)),
            memory_bytes=round(cell(MEMORY) * GIB),
            created_s=created_s,
            deleted_s=max(deleted_s, created_s + INTERVAL_S),
            percent=np.array([min(cell(AVERAGE), 100.0)], dtype=np.float32),
            source=source,
        )
        vms.append(vm)
    # The end of a VM that is there at the end of the trace is not known.
    return [replace(vm, deleted_s=math.inf) if vm.deleted_s >= last_s else vm for vm in vms]


def _cell(row: Sequence[str], column: int, source: str, line: int, header: tables.Header) -> float:
    written = row[column] if column < len(row) else ""
    if written in LARGEST:
        return LARGEST[written]
    value = tables.cell_number(row, column, source, line, header)
    if math.isnan(value) or value < 0:
        place = tables.place_of(source, line, header, column)
        raise InvalidInput(f"{place}: {written[:40]!r} must be a number, 0 or more")
    return value


class _Loads:
    """Loads of VMs by name, one per interval from their creation to their last reading."""

    def __init__(self, vms: Sequence[TracedVm], end_s: float) -> None:
        self._first = {vm.name: round(vm.created_s / INTERVAL_S) for vm in vms}
        self._samples: dict[str, array[float]] = {}
        self._at = ""  # the last instant, as written
        self._at_s = 0.0
        self._end_s = end_s
        self.complete = False  # the end has been reached

    def of(self, vm: TracedVm) -> Samples | None:
        samples = self._samples.get(vm.name)
        return None if samples is None else np.frombuffer(samples, dtype=np.float32)

    def read(self, path: Path, source: str, encoding: str | None) -> None:
        """Add the readings of a file, which follow those of the files before."""
        header = readings_header(path, encoding)
        if header is None:
            if tables.is_empty(path):
                return
            raise InvalidInput(
                f"{source} doesn't contain Azure trace readings, which have {READING_COLUMNS} "
                "columns"
            )
        for line, row in tables.rows(path, source, header):
            if len(row) != READING_COLUMNS:
                raise InvalidInput(
                    f"{source}, line {line}: found {len(row)} cells, but a reading needs "
                    f"{READING_COLUMNS}"
                )
            if row[READ_ID] not in self._first:
                continue  # of a VM that is not wanted
            if row[READ_AT] != self._at:
                self._begin_instant(row, source, line, header)
                if self._at_s >= self._end_s:
                    self.complete = True
                    return
            try:
                load = float(row[READ_AVERAGE])
            except ValueError:
                load = math.nan
            if not 0 <= load <= 100:
                load = min(_cell(row, READ_AVERAGE, source, line, header), 100.0)
            self._add(row[READ_ID], load)

    def _begin_instant(
        self, row: Sequence[str], source: str, line: int, header: tables.Header
    ) -> None:
        at_s = _cell(row, READ_AT, source, line, header)
        if at_s < self._at_s:
            place = tables.place_of(source, line, header, READ_AT)
            raise InvalidInput(f"{place}: time goes backwards; sort the readings by time")
        self._at, self._at_s = row[READ_AT], at_s

    def _add(self, name: str, load: float) -> None:
        samples = self._samples.get(name)
        if samples is None:
            samples = self._samples[name] = array("f")
        missing = round(self._at_s / INTERVAL_S) - self._first[name] - len(samples)
        if missing > 0:
            samples.extend([math.nan] * missing)
        if missing >= 0:  # else it was read before
            samples.append(load)
