"""Shares of answered requests between two measurements, for senders of all kinds."""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints
from fusion.base.request_counts import RequestCounts
from fusion.chaos.experiment.evidence import AT_WORST

#: Turns for which the most frequent sender stands. Many numbers divide it, so shares are exact.
_SCALE = 720_720_000_000


class NewCounts(NamedTuple):
    """Counts of senders ``[N]`` since the last measurement, and their ``pending`` turns now."""

    answered: Ints
    failed: Ints
    unsent: Ints
    pending: Ints


class ShareGauges:
    """Calculates the gauge ``figure`` for the senders of each pattern; the empty one has all.

    A sender weighs as much as its rate. The period may be shorter than its interval, so the number
    of its turns in the period would be a matter of chance.
    """

    def __init__(self, figure: str, rows_of: Mapping[str, Ints], every_s: Floats) -> None:
        self._figure = figure
        self._rows_of = rows_of
        self._weights: Floats = _SCALE * every_s.min(initial=np.inf) / every_s
        self._pending: Ints = np.zeros(len(every_s), np.int64)
        self._last: dict[str, float | None] = {}

    def forget(self) -> None:
        """Forget the last values, since the senders could not be read."""
        self._last = {}

    def measure(
        self, new: NewCounts, is_failing: Bools, is_answered: Bools, resting: Container[str]
    ) -> Iterator[tuple[str, float]]:
        """Yield the gauges, and lower ones ``AT_WORST`` where senders have missed undecided turns.

        A sender without a turn counts by its last request: it ``is_failing``, ``is_answered``, or
        has none. The last values of ``resting`` patterns stay, since no request of theirs is due.
        """
        # Turns that were pending at the last measurement belong to earlier periods.
        unanswered = new.failed + new.unsent + new.pending * is_failing - self._pending
        unanswered = np.maximum(unanswered, np.maximum(new.failed, is_failing))
        has_ended = new.answered + new.failed > 0
        begun = np.where(has_ended, new.pending, np.maximum(new.pending - self._pending, 1))
        undecided = np.where((new.pending > 1) & ~is_failing, begun, 0)
        self._pending = new.pending
        columns = np.array([new.answered, new.failed, unanswered - new.failed, undecided])
        has_result = new.answered + unanswered > 0
        columns[0] += is_answered & ~columns.any(axis=0)
        turns = np.maximum(columns.sum(axis=0), 1)
        weighted = np.rint(columns * self._weights / turns).astype(np.int64)
        for pattern, rows in self._rows_of.items():
            key = f"{self._figure}@{pattern}" if pattern else self._figure
            counts = RequestCounts(*weighted[:, rows].sum(axis=1).tolist())
            if has_result[rows].any():
                self._last[key] = counts.share
            elif pattern not in resting:
                self._last[key] = None
            if (share := self._last.get(key)) is not None:
                yield key, share
            if counts.pending:
                yield AT_WORST + key, counts.at_worst.share or 0.0
