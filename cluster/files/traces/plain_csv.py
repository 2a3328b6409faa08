"""Loads of VMs in CSV: a row per reading, a column per VM, or a file per VM."""

from __future__ import annotations

import math
from array import array
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median_low
from typing import Protocol

import numpy as np

from cluster.files import tables
from cluster.files.traces.alignment import from_launch
from cluster.files.traces.dates import DAY_NUMBERS
from cluster.files.traces.grouping import MOST_MHZ, GroupedNumbers
from cluster.files.traces.instants import Instants
from cluster.files.traces.load_columns import CORE_MHZ, MEMORY, TIMES, VCPUS, Columns
from cluster.files.traces.quantities import MHZ, title_of
from cluster.files.traces.sampling import check_one_vm, sampled
from cluster.files.traces.trace_set import CLIPPED, FILLED, TracedVm, TraceSet
from fusion.errors import InvalidInput

#: Loads above 100 % by rounding alone are no mistakes.
_MOST_PERCENT = 100.0005

#: Load from which on a number of per cent has another unit in truth.
_NO_PERCENT = 1000.0

#: Share of readings that others of the same name have at the same time, up to which a VM is one.
_FEW_APART = 0.05

#: Interval of a trace whose VMs have one reading each.
DEFAULT_INTERVAL_S = 300.0

#: Least time between readings.
LEAST_INTERVAL_S = 0.5

REPEATED = "multiple readings for a VM at the same time are averaged"
DATED = "times are read as spreadsheet day numbers"
SHARES = "no VM has a load above 1 %; if the table uses fractions, convert them to percent"


def recognises(names: Sequence[str]) -> bool:
    """Return whether a header with ``names`` is that of loads, which has a time."""
    return not TIMES.isdisjoint(title_of(name).name for name in names)


@dataclass(slots=True)
class _Readings:
    """Readings of one VM, and its size where the table has it."""

    source: str
    size: dict[str, float]
    percent_of_one: float  # per cent in a unit of the table
    labels: tuple[str, ...]  # of the last reading, in columns that tell namesakes apart
    apart: int = 0  # readings that these labels tell from others of the same time
    apart_at: str = ""  # place of the first one
    at_s: array[float] = field(default_factory=lambda: array("d"))
    percent: array[float] = field(default_factory=lambda: array("f"))

    def vm(self, name: str, interval_s: float, corrections: Counter[str]) -> TracedVm:
        """Return the VM; its creation is still an instant of the table.

        Raises ``InvalidInput`` if it seems to be several.
        """
        if self.apart > _FEW_APART * len(self.at_s):  # one that migrates can have a few
            raise InvalidInput(
                f"{self.apart_at}: there are several VMs named {name!r}, or several values for "
                "one VM; keep one of them, or give them different names"
            )
        at_s = np.array(self.at_s)
        corrections[REPEATED] += int((np.diff(at_s) == 0).sum())
        samples, missing = sampled(at_s, np.array(self.percent), interval_s)
        corrections[FILLED] += missing
        return TracedVm(
            name=name,
            vcpus=round(self.size.get(VCPUS, 0)),
            mhz=self.size.get(CORE_MHZ, 0.0),
            memory_bytes=round(self.size.get(MEMORY, 0)),
            created_s=self.at_s[0],
            percent=samples,
            source=self.source,
        )


def read(
    files: Sequence[Path], sources: Sequence[str], interval_s: float | None, encoding: str | None
) -> TraceSet:
    """Return the VMs of ``files`` in their order there.

    Raises ``InvalidInput`` with the source, line and column.
    """
    corrections: Counter[str] = Counter()
    found: dict[str, _Readings] = {}
    for path, source in zip(files, sources, strict=True):
        _read_file(path, source, found, corrections, encoding)
    if not found:
        raise InvalidInput(f"{sources[0]} has no readings after its header")
    if 0 < max(max(vm.percent) for vm in found.values()) <= 1:
        corrections[SHARES] += len(found)
    corrections[DATED] += convert_day_numbers(found.values())
    interval_s = interval_s or _usual_interval(found.values())
    vms = [vm.vm(name, interval_s, corrections) for name, vm in found.items()]
    first_s = min(vm.at_s[0] for vm in found.values())
    last_s = max(vm.at_s[-1] for vm in found.values())
    return TraceSet(from_launch(vms, first_s, last_s, interval_s), interval_s, corrections)


def _read_file(
    path: Path,
    source: str,
    found: dict[str, _Readings],
    corrections: Counter[str],
    encoding: str | None,
) -> None:
    """Add the readings of one file to ``found``."""
    header = tables.find_header(path, recognises, encoding)
    if header is None:
        raise InvalidInput(
            f"{source} doesn't have a header with a time column; add a first line such as "
            "time,vm,cpu"
        )
    columns = Columns(header, source, path.name.partition(".")[0])
    instants = Instants(path, source, header, columns.time, columns.clock)
    # Loads in MHz are large enough for separators of thousands.
    is_grouped = columns.loads[0].kind is MHZ
    grouped = GroupedNumbers(path, source, header, columns.loads[0].column)
    for line, row in tables.rows(path, source, header):
        at_s = instants.of(row, line)
        for each in columns.loads:
            load = (
                grouped.of(row, line, each.column, MOST_MHZ / each.factor)
                if is_grouped
                else tables.cell_number(row, each.column, source, line, header)
            )
            if math.isnan(load):
                continue  # a gap, which is filled later
            name = each.vm
            if columns.vm is not None:
                name = row[columns.vm].strip() if columns.vm < len(row) else ""
            vm = found.get(name)
            if vm is None:
                columns.check_name(name, line)
                size, labels = columns.size(row, line), columns.labels(row)
                factor = columns.percent_of_one(each, size, line)
                vm = found[name] = _Readings(source, size, factor, labels)
            elif at_s < vm.at_s[-1]:
                place = tables.place_of(source, line, header, columns.time)
                raise InvalidInput(
                    f"{place}: time goes backwards for VM {name!r}; {instants.remedy}"
                )
            elif columns.apart:
                labels, last = columns.labels(row), vm.labels
                if at_s == vm.at_s[-1] and labels != last:
                    vm.apart += 1
                    vm.apart_at = vm.apart_at or columns.place_of_name(line)
                vm.labels = labels
            load *= vm.percent_of_one
            if not 0 <= load <= _MOST_PERCENT:
                _check(load, tables.place_of(source, line, header, each.column))
                corrections[CLIPPED] += 1
                load = 100.0
            vm.at_s.append(at_s)
            vm.percent.append(load)
    if columns.vm is None and len(columns.loads) == 1:
        name = columns.loads[0].vm
        check_one_vm(np.array(found[name].at_s if name in found else []), source)


def _check(load: float, place: str) -> None:
    """Raise ``InvalidInput`` for a ``load`` in per cent that is a mistake."""
    if load < 0:
        raise InvalidInput(
            f"{place}: a load of {load:g} % is negative; it must be between 0 and 100"
        )
    if load >= _NO_PERCENT:
        raise InvalidInput(
            f"{place}: a load of {load:,.0f} % is too high; check the unit in the column name, as "
            "in cpu [MHz]"
        )


class Timed(Protocol):
    """Series with the instants of its readings."""

    at_s: array[float]


def convert_day_numbers(vms: Iterable[Timed]) -> bool:
    """Return whether times were the day numbers of a spreadsheet, and convert them to seconds."""
    vms = list(vms)
    steps = [np.diff(np.array(vm.at_s)) for vm in vms]
    if not (
        all(DAY_NUMBERS[0] <= vm.at_s[0] and vm.at_s[-1] <= DAY_NUMBERS[1] for vm in vms)
        and any((each > 0).any() for each in steps)
        and all((each <= 1).all() for each in steps)
    ):
        return False
    for vm in vms:
        vm.at_s = array("d", (np.array(vm.at_s) * 86400).round(1).tolist())
    return True


def _usual_interval(vms: Iterable[_Readings]) -> float:
    """Return the median time between readings of the first VM that has several."""
    for vm in vms:
        steps = np.diff(np.array(vm.at_s))
        if (steps > 0).any():
            usual_s = median_low(steps[steps > 0].tolist())
            if usual_s < LEAST_INTERVAL_S:
                raise InvalidInput(
                    f"{vm.source}: readings are {usual_s:.3g} s apart; if the times are "
                    "spreadsheet day numbers, format the cells as dates, such as 2024-12-31 23:55"
                )
            return max(float(round(usual_s)), 1.0)
    return DEFAULT_INTERVAL_S
