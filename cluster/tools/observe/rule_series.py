"""Series that rules yield over a run, as tables with a column for each evaluation."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import reduce

import numpy as np
from numpy.typing import NDArray

from cluster.tools.observe.rules import Labels

Identity = frozenset[tuple[str, str]]

#: A series as Prometheus returns it: its labels, and pairs of a Unix time and a value.
Points = tuple[Labels, Sequence[tuple[float, str]]]


@dataclass(frozen=True, slots=True)
class RuleSeries:
    """Series with a row for each of ``labels``. The last time only marks their end."""

    labels: Sequence[Labels]
    times_ms: NDArray[np.int64]
    values: NDArray[np.float64]
    present: NDArray[np.bool_]

    def with_labels(self, **more: str) -> RuleSeries:
        return replace(self, labels=[{**each, **more} for each in self.labels])

    def at(self, times_ms: NDArray[np.int64]) -> RuleSeries:
        """Return the series at other times, each with the result of the last evaluation."""
        latest = np.searchsorted(self.times_ms, times_ms, side="right") - 1
        return RuleSeries(self.labels, times_ms, self.values[:, latest], self.present[:, latest])


def identity(labels: Labels) -> Identity:
    return frozenset(labels.items())


def tabled(
    found: Iterable[Points], times_ms: NDArray[np.int64]
) -> tuple[RuleSeries, NDArray[np.bool_]]:
    """Return the series of a query, and the times at which two of them have the same labels."""
    points: dict[Identity, list[tuple[float, str]]] = {}
    for labels, pairs in found:
        points.setdefault(identity(labels), []).extend(pairs)
    shape = len(points), len(times_ms)
    values, present = np.zeros(shape), np.zeros(shape, bool)
    is_ambiguous = np.zeros(len(times_ms), bool)
    for row, pairs in enumerate(points.values()):
        times_s, texts = zip(*pairs, strict=True)
        columns = np.searchsorted(times_ms, np.rint(np.array(times_s) * 1000))
        values[row, columns], present[row, columns] = list(map(float, texts)), True
        is_ambiguous |= np.bincount(columns, minlength=len(times_ms)) > 1
    return RuleSeries([dict(each) for each in points], times_ms, values, present), is_ambiguous


def merged(parts: Sequence[RuleSeries]) -> tuple[RuleSeries, bool]:
    """Return the series of several rules, and whether they disagree; the first rule prevails."""
    if len(parts) == 1:
        return parts[0], False
    times_ms = reduce(np.union1d, (part.times_ms for part in parts))
    identities = dict.fromkeys(identity(labels) for part in parts for labels in part.labels)
    row_of = {each: row for row, each in enumerate(identities)}
    shape = len(row_of), len(times_ms)
    values, present, disagree = np.zeros(shape), np.zeros(shape, bool), False
    for part in (each.at(times_ms) for each in parts):
        rows = [row_of[identity(labels)] for labels in part.labels]
        in_both = present[rows] & part.present
        disagree |= not np.array_equal(values[rows][in_both], part.values[in_both], equal_nan=True)
        values[rows] = np.where(present[rows], values[rows], part.values)
        present[rows] |= part.present
    return RuleSeries([dict(each) for each in row_of], times_ms, values, present), disagree


def not_yet_stored(series: RuleSeries, stored: RuleSeries) -> tuple[RuleSeries, bool]:
    """Return the series that ``stored`` lacks, and whether it has all samples of the others."""
    stored_row = {identity(labels): row for row, labels in enumerate(stored.labels)}
    new_rows, has_others = [], True
    for row, labels in enumerate(series.labels):
        other, at = stored_row.get(identity(labels)), series.present[row]
        if other is None:
            new_rows.append(row)
            continue
        are_equal = np.array_equal(series.values[row, at], stored.values[other, at], equal_nan=True)
        has_others &= are_equal and bool(stored.present[other, at].all())
    new_labels = [series.labels[row] for row in new_rows]
    new = RuleSeries(new_labels, series.times_ms, series.values[new_rows], series.present[new_rows])
    return new, has_others
