"""Shares of answered requests between two measurements, for senders of all kinds."""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Ints
from fusion.base.request_counts import RequestCounts
from fusion.chaos.experiment.evidence import AT_WORST


class NewCounts(NamedTuple):
    """Counts of senders ``[N]`` since the last measurement, and their ``pending`` turns now."""

    answered: Ints
    failed: Ints
    unsent: Ints
    pending: Ints


class ShareGauges:
    """Calculates the gauge ``figure`` for the senders of each pattern; the empty one has all.

    A sender weighs as much as it had turns in the period, whether it could use them or not.
    """

    def __init__(self, figure: str, rows_of: Mapping[str, Ints], senders: int) -> None:
        self._figure = figure
        self._rows_of = rows_of
        self._pending: Ints = np.zeros(senders, np.int64)
        self._last: dict[str, float | None] = {}

    def forget(self) -> None:
        """Forget the last values, since the senders could not be read."""
        self._last = {}

    def measure(
        self, new: NewCounts, is_failing: Bools, resting: Container[str]
    ) -> Iterator[tuple[str, float]]:
        """Yield the gauges, and lower ones ``AT_WORST`` where senders have missed undecided turns.

        A sender that ``is_failing`` counts as unanswered until its next answer, at least once. The
        last values of ``resting`` patterns stay, since their next requests are not due yet.
        """
        # Turns that were pending at the last measurement belong to earlier periods.
        unanswered = new.failed + new.unsent + new.pending * is_failing - self._pending
        unanswered = np.maximum(unanswered, np.maximum(new.failed, is_failing))
        has_ended = new.answered + new.failed > 0
        begun = np.where(has_ended, new.pending, np.maximum(new.pending - self._pending, 1))
        undecided = np.where((new.pending > 1) & ~is_failing, begun, 0)
        self._pending = new.pending
        columns = np.array([new.answered, new.failed, unanswered - new.failed, undecided])
        for pattern, rows in self._rows_of.items():
            key = f"{self._figure}@{pattern}" if pattern else self._figure
            counts = RequestCounts(*columns[:, rows].sum(axis=1).tolist())
            if counts.due or pattern not in resting:
                self._last[key] = counts.share
            if (share := self._last.get(key)) is not None:
                yield key, share
            if counts.pending:
                yield AT_WORST + key, counts.at_worst.share or 0.0
