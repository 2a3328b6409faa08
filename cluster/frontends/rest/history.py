"""Past metrics: means over minutes, five minutes and hours of emulated time."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from cluster.frontends.rest.measurements import UNITS, Reading

Floats = NDArray[np.float32]

_COLUMNS = {metric: column for column, metric in enumerate(UNITS)}

#: Seconds of each mean, with the number of means that are kept: an hour, half a day, a week.
KEPT = ((60, 60), (300, 144), (3600, 168))


@dataclass(slots=True)
class _Means:
    """Means of all objects over spans of ``span_s``, by the number of the span."""

    span_s: int
    most: int
    values: dict[int, Floats] = field(default_factory=dict)  # [objects, metrics]; NaN: none
    samples: int = 0  # in the latest span

    def add(self, at_s: float, sample: Floats) -> None:
        """Add a sample. Earlier ones of its span count as much as this one."""
        span = int(at_s // self.span_s)
        before = self.values.get(span)
        if before is None:
            self.values[span], self.samples = sample, 1
            while len(self.values) > self.most:
                del self.values[min(self.values)]
            return
        self.samples += 1
        mean = sample.copy()  # objects may have been added since
        old = mean[: len(before)]
        old += (before - old) * np.float32(1.0 - 1.0 / self.samples)
        # A metric that either sample lacks keeps the value of the other.
        np.copyto(old, before, where=np.isnan(sample[: len(before)]))
        np.copyto(old, sample[: len(before)], where=np.isnan(before))
        self.values[span] = mean


class MetricHistory:
    """Means of the metrics of all objects. Times are emulated seconds since the launch."""

    def __init__(self) -> None:
        self.last_s = -np.inf  # time of the latest sample
        self._rows: dict[tuple[str, str], int] = {}  # of objects by kind and identity
        self._means = [_Means(*kept) for kept in KEPT]

    def add(self, at_s: float, readings: Sequence[Reading]) -> None:
        """Add the present ``readings`` of all objects."""
        rows = [
            self._rows.setdefault((each.kind, each.identity), len(self._rows)) for each in readings
        ]
        sample = np.full((len(self._rows), len(_COLUMNS)), np.nan, np.float32)
        for row, each in zip(rows, readings, strict=True):
            for metric, value in each.values.items():
                sample[row, _COLUMNS[metric]] = value
        for means in self._means:
            means.add(at_s, sample)
        self.last_s = at_s

    def means(
        self, kind: str, identity: str, metric: str, starts_s: Sequence[float], span_s: float
    ) -> list[float | None]:
        """Return the mean over each span of ``span_s`` from one of ``starts_s`` on.

        A span without a sample has ``None``.
        """
        row, column = self._rows.get((kind, identity)), _COLUMNS.get(metric)
        if row is None or column is None:
            return [None] * len(starts_s)
        kept = [means for means in self._means if means.span_s <= span_s][-1]
        spans = np.array(sorted(kept.values), dtype=np.int64)
        values = np.array(
            [
                found[row, column] if row < len(found) else np.nan
                for found in map(kept.values.__getitem__, spans.tolist())
            ]
        )
        spans, values = spans[~np.isnan(values)], values[~np.isnan(values)]
        begins = np.asarray(starts_s, dtype=np.float64)
        first = np.searchsorted(spans * kept.span_s, begins)
        end = np.searchsorted(spans * kept.span_s, begins + span_s)
        return [
            float(values[low:high].mean()) if low < high else None
            for low, high in zip(first.tolist(), end.tolist(), strict=True)
        ]
