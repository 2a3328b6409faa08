"""Reader of tables with the mean load of each VM, and perhaps its peak, but without times."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from cluster.files import tables
from cluster.files.importers.loads.cell_units import LoadCells
from cluster.files.importers.loads.metrics import Metric, metric_of
from cluster.files.importers.loads.readings import Hints, Load, Measured, Summary
from cluster.files.importers.loads.table_form import identities_in, vms_in
from cluster.files.traces.load_columns import TIMES
from fusion.errors import InvalidInput

_PEAK = re.compile(r"\b(?:max(?:imum)?|peak)\b")


def read_summaries(path: Path, source: str, hints: Hints) -> Measured | None:
    """Return the means and peaks in the table at ``path``, None if it is another one.

    Raises ``InvalidInput`` with the line and column of a mistake, or if no VM has a load.
    """
    header = summaries_in(path, hints.notation.encoding)
    if header is None:
        return None
    vm, identity = vms_in(header.names), identities_in(header.names)
    assert vm is not None
    mean, peak = _best(_means(header.names)), _best(_peaks(header.names))
    columns = (column for column, _ in filter(None, (mean, peak)))
    cells = LoadCells(path, source, header, hints, *columns)

    def load(row: Sequence[str], line: int, found: tuple[int, Metric] | None) -> Load | None:
        if found is None:
            return None
        column, metric = found
        one = cells.of(row, line, column, metric.unit)
        return None if math.isnan(one.amount) or one.amount < 0 else one

    summaries = []
    for line, row in tables.rows(path, source, header):
        name = row[vm].strip() if vm < len(row) else ""
        average = load(row, line, mean)
        if name and average is not None:  # else, the guest was not measured
            number = row[identity].strip() if identity is not None and identity < len(row) else ""
            summaries.append(Summary(source, name, number, average, load(row, line, peak)))
    if not summaries:
        raise InvalidInput(f"{source}: no VM has a load; export it again")
    return Measured(summaries=summaries)


def summaries_in(path: Path, encoding: str | None = None) -> tables.Header | None:
    """Return the header of a table with the means of VMs, None if ``path`` is another one."""
    return tables.find_header(path, _recognises, encoding)


def _recognises(names: Sequence[str]) -> bool:
    return vms_in(names) is not None and bool(_means(names)) and TIMES.isdisjoint(names)


def _means(names: Sequence[str]) -> Mapping[int, Metric]:
    return {at: found for at, name in enumerate(names) if (found := metric_of(name)) is not None}


def _peaks(names: Sequence[str]) -> Mapping[int, Metric]:
    others = [_PEAK.sub("", name) if _PEAK.search(name) else "" for name in names]
    return _means(others)


def _best(metrics: Mapping[int, Metric]) -> tuple[int, Metric] | None:
    return min(metrics.items(), key=lambda each: each[1].rank, default=None)
