"""Traces of the Grid Workloads Archive: Bitbrains (GWA-T-12) and Materna (GWA-T-13).

They have one file per VM, with its size and load every five minutes. People join these files to one
table, with a column that names the VM.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np

from cluster.files import tables
from cluster.files.traces.alignment import from_launch
from cluster.files.traces.instants import Instants, scale_of, seconds
from cluster.files.traces.quantities import title_of
from cluster.files.traces.sampling import check_one_vm, sampled
from cluster.files.traces.selection import Selection
from cluster.files.traces.trace_set import CLIPPED, FILLED, TracedVm, TraceSet
from fusion.arrays import Floats
from fusion.errors import InvalidInput

INTERVAL_S = 300.0

#: Columns that are read, by the beginning of their names.
AT, CORES, CAPACITY, USED, PERCENT, MEMORY = range(6)
COLUMNS = (
    "timestamp",
    "cpu cores",
    "cpu capacity provisioned",
    "cpu usage [mhz]",
    "cpu usage [%]",
    "memory capacity provisioned",
)

#: Names of a column that tells the VMs of a joined table apart.
VMS = frozenset(
    {
        *("vm", "vm name", "vm_name", "vmname", "vm id", "vm_id", "vmid", "name", "machine"),
        *("server", "instance", "file", "filename", "file name", "source"),
    }
)

#: Multiples of the usual units, MHz and KB.
_MULTIPLES = {
    CAPACITY: {"": 1.0, "mhz": 1.0, "ghz": 1000.0},
    MEMORY: {"": 1.0, "kb": 1.0, "kib": 1.0, "mb": 1024.0, "mib": 1024.0}
    | {"gb": 1024.0**2, "gib": 1024.0**2, "b": 1 / 1024, "bytes": 1 / 1024},
}

#: Least load in per cent from which the speed of a processor is derived.
_PRECISE_PERCENT = 1.0

RESIZED = "resized VMs use their largest size"
NEVER_THERE = "VMs that never have a CPU are left out"


def recognises(names: Sequence[str]) -> bool:
    """Return whether a header with ``names`` has all columns."""
    return all(any(name.startswith(column) for name in names) for column in COLUMNS)


def read(
    files: Sequence[Path], sources: Sequence[str], selection: Selection, encoding: str | None
) -> TraceSet:
    """Return the VMs of ``files``, without readings after the end of ``selection``.

    Raises ``InvalidInput`` with the source, line and column.
    """
    interval_s = selection.interval_s or INTERVAL_S
    corrections: Counter[str] = Counter()
    found: list[TracedVm] = []
    first_s, last_s = math.inf, -math.inf
    for path, source in zip(files, sources, strict=True):
        for name, table in _readings(path, source, selection.end_s, encoding).items():
            first_s, last_s = min(first_s, table[0, AT]), max(last_s, table[-1, AT])
            vm = _vm(name, source, table, interval_s, corrections)
            if vm is not None:
                found.append(vm)
    speeds = [vm.mhz for vm in found if vm.mhz]
    usual_mhz = float(np.median(speeds)) if speeds else 0.0
    found = [vm if vm.mhz else replace(vm, mhz=usual_mhz) for vm in found]
    return TraceSet(from_launch(found, first_s, last_s, interval_s), interval_s, corrections)


def _readings(path: Path, source: str, end_s: float, encoding: str | None) -> dict[str, Floats]:
    """Return the columns ``[rows, columns]`` of each VM in a file, in the order of time.

    Some of the rows after ``end_s`` can be missing. Raises ``InvalidInput``.
    """
    header = tables.find_header(path, recognises, encoding)
    if header is None:
        raise InvalidInput(
            f"{source} is missing the columns {', '.join(COLUMNS[:CAPACITY])} and so on; "
            "Bitbrains and Materna trace files have them in the first line"
        )
    columns = [
        next(place for place, name in enumerate(header.names) if name.startswith(column))
        for column in COLUMNS
    ]
    multiples = np.ones(len(COLUMNS))
    for column, known in _MULTIPLES.items():
        multiples[column] = _multiple(header, source, columns[column], known)
    vm = next((place for place, name in enumerate(header.names) if name in VMS), None)
    if vm is None:
        table = _readings_of_one(path, source, end_s, header, columns)
        check_one_vm(table[table[:, CORES] > 0, AT], source)
        tables_of = {path.name.partition(".")[0]: table}
    else:
        tables_of = _checked_readings(path, source, header, columns, vm)
    return {name: table * multiples for name, table in tables_of.items()}


def _multiple(header: tables.Header, source: str, column: int, known: Mapping[str, float]) -> float:
    unit = title_of(header.names[column]).unit
    if unit not in known:
        names = ", ".join(name for name in known if name)
        place = tables.place_of(source, header.line, header, column)
        raise InvalidInput(f"{place}: unknown unit {unit!r}; use one of {names}")
    return known[unit]


def _readings_of_one(
    path: Path, source: str, end_s: float, header: tables.Header, columns: Sequence[int]
) -> Floats:
    most = None if end_s == math.inf else math.ceil(end_s / INTERVAL_S) + 1
    table = tables.plain_numbers(path, header, columns, most)
    if table is not None and len(table):
        with suppress(ValueError):  # an unknown unit, which the rows below name
            scale = scale_of(float(table[0, AT]), header.names[columns[AT]])
            if len(table) == most and (table[-1, AT] - table[0, AT]) * scale < end_s:
                # Some readings are closer to each other.
                table = tables.plain_numbers(path, header, columns)
            if table is not None:
                table[:, AT] = [seconds(each, scale) for each in table[:, AT].tolist()]
                if (np.diff(table[:, AT]) >= 0).all():
                    return table
    (table,) = _checked_readings(path, source, header, columns, None).values()
    return table


def _checked_readings(
    path: Path,
    source: str,
    header: tables.Header,
    columns: Sequence[int],
    vm: int | None,
) -> dict[str, Floats]:
    """Return the readings of each VM, parsed row by row to allow any form and name mistakes.

    ``vm`` is the column with the names of VMs; without one, all rows are of one VM.
    """
    instants = Instants(path, source, header, columns[AT])
    last_s: dict[str, float] = {}
    found: dict[str, list[tuple[float, ...]]] = {}
    for line, row in tables.rows(path, source, header):
        at_s = instants.of(row, line)
        name = "" if vm is None else row[vm].strip() if vm < len(row) else ""
        if vm is not None and not name:
            place = tables.place_of(source, line, header, vm)
            raise InvalidInput(f"{place}: empty; enter the VM's name")
        if at_s < last_s.get(name, -math.inf):
            place = tables.place_of(source, line, header, columns[AT])
            several = (
                "" if vm is not None else ", or add a VM column if the file covers several VMs"
            )
            raise InvalidInput(f"{place}: time goes backwards; {instants.remedy}{several}")
        last_s[name] = at_s
        values = [tables.cell_number(row, each, source, line, header) for each in columns[1:]]
        if not any(map(math.isnan, values)):
            found.setdefault(name, []).append((at_s, *values))
    if not found:
        raise InvalidInput(f"{source} has no readings after its header")
    return {name: np.array(rows) for name, rows in found.items()}


def _vm(
    name: str, source: str, table: Floats, interval_s: float, corrections: Counter[str]
) -> TracedVm | None:
    """Return the VM of a file, or None if it never had a processor."""
    (there,) = (table[:, CORES] > 0).nonzero()
    if not there.size:
        corrections[NEVER_THERE] += 1
        return None
    first, last = int(there[0]), int(there[-1])
    gone = last + 1 < len(table)
    deleted_s = float(table[last + 1, AT]) if gone else math.inf
    table = table[first : last + 1]
    capacity, cores, percent = table[:, CAPACITY], table[:, CORES], table[:, PERCENT]
    corrections[CLIPPED] += int((percent > 100).sum())
    corrections[RESIZED] += bool((cores != cores[0]).any())
    # The load is relative to the largest size, so that its MHz stay those of the trace.
    size = capacity if capacity.min() > 0 else cores
    load = np.clip(percent, 0, 100) * size / size.max()
    samples, missing = sampled(table[:, AT], load, interval_s)
    corrections[FILLED] += missing
    most_cores = int(cores.max())
    return TracedVm(
        name=name,
        vcpus=most_cores,
        mhz=_speed(table, most_cores),
        memory_bytes=round(table[:, MEMORY].max() * 1024),
        created_s=float(table[0, AT]),
        deleted_s=deleted_s,
        percent=samples,
        source=source,
    )


def _speed(table: Floats, cores: int) -> float:
    """Return the MHz of a core; 0 if they are not known.

    The capacity in Materna's files is 0, so it is derived from the load in MHz and per cent.
    """
    capacity = float(table[:, CAPACITY].max())
    if capacity > 0:
        return float(round(capacity / cores))
    precise = (table[:, PERCENT] >= _PRECISE_PERCENT) & (table[:, USED] > 0)
    if not precise.any():
        return 0.0
    used = table[precise]
    return float(round(np.median(used[:, USED] / used[:, PERCENT] * 100 / used[:, CORES])))
