"""Acknowledgements of one client, folded into ranges of consecutive entries.

The numbers are exact. Since a client sends at a fixed interval, a range also gives the instant of
each of its acknowledgements, to within the variation of its latencies.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike

from fusion.arrays import Ints, places
from fusion.vms.guest.client_log import ATTEMPT, Attempts, RequestOutcome, answered_of

#: Ranges that are kept apart. Beyond that, the shortest ones are joined, so that their instants
#: and epochs become less precise.
MOST_RANGES = 256


class AcknowledgedRange(NamedTuple):
    """Entries ``first`` to ``last``, acknowledged at ``epoch`` or later.

    Entry n was acknowledged until ``last_s``, and until ``base_s`` plus n intervals.
    """

    first: int
    last: int
    vm_number: int
    durable: bool
    epoch: int
    base_s: float
    last_s: float

    def is_continued_by(self, other: AcknowledgedRange) -> bool:
        same = self.vm_number == other.vm_number and self.durable == other.durable
        return same and other.first == self.last + 1

    def joined(self, other: AcknowledgedRange) -> AcknowledgedRange:
        return self._replace(
            last=other.last,
            epoch=min(self.epoch, other.epoch),
            base_s=max(self.base_s, other.base_s),
            last_s=max(self.last_s, other.last_s),
        )


@dataclass(frozen=True, slots=True)
class AcknowledgedRanges:
    """Acknowledgements of a client that sends every ``every_s``, in their order."""

    every_s: float
    ranges: tuple[AcknowledgedRange, ...] = ()

    @property
    def highest(self) -> int:
        """Highest acknowledged number, 0 if there is none."""
        return max((each.last for each in self.ranges), default=0)

    def extended(self, attempts: Attempts) -> AcknowledgedRanges:
        """Return these ranges with the answered ones of later ``attempts``."""
        ranges = list(self.ranges)
        answered = answered_of(attempts)
        for new in self._ranges_of(self._without_repetitions(answered)):
            last = ranges[-1] if ranges else None
            if (
                last is not None
                and last.is_continued_by(new)
                and last.epoch == new.epoch
                and abs(new.base_s - last.base_s) <= self.every_s / 2
            ):
                ranges[-1] = last.joined(new)
            else:
                ranges.append(new)
        return AcknowledgedRanges(self.every_s, tuple(_fewer(ranges)))

    def _without_repetitions(self, answered: Attempts) -> Attempts:
        """Leave out elided requests: they acknowledge the last entry again, which adds nothing."""
        before = np.append(self.ranges[-1].last if self.ranges else 0, answered["number"][:-1])
        return answered[answered["number"] != before] if len(answered) else answered

    def _ranges_of(self, answered: Attempts) -> Iterator[AcknowledgedRange]:
        if not len(answered):
            return
        base_s = answered["ended_s"] - answered["number"] * self.every_s
        differs = (np.diff(answered["number"]) != 1) | (abs(np.diff(base_s)) > self.every_s / 2)
        for column in ("vm_number", "durable", "epoch"):
            differs |= answered[column][1:] != answered[column][:-1]
        for begin, end in pairwise([0, *(places(differs) + 1).tolist(), len(answered)]):
            first, last = answered[begin], answered[end - 1]
            yield AcknowledgedRange(
                first=int(first["number"]),
                last=int(last["number"]),
                vm_number=int(first["vm_number"]),
                durable=bool(first["durable"]),
                epoch=int(first["epoch"]),
                base_s=float(base_s[begin:end].max()),
                last_s=float(last["ended_s"]),
            )

    def around_missing(self, first: ArrayLike, last: ArrayLike) -> Attempts:
        """Return answered attempts for the entries that are in no run from ``first`` to ``last``,
        for the entry before each of them, and for both ends of each range.

        ``client_log.lost`` needs no others. Each has the latest instant that it may have had.
        """
        runs = sorted(zip(np.asarray(first).tolist(), np.asarray(last).tolist(), strict=True))
        parts = [np.zeros(0, ATTEMPT)]
        for each in self.ranges:
            holes = [
                np.arange(max(begin - 1, each.first), end + 1)
                for begin, end in _holes(each.first, each.last, runs)
            ]
            parts.append(self._attempts(each, np.unique(np.concatenate([each[:2], *holes]))))
        return np.concatenate(parts)

    def _attempts(self, of: AcknowledgedRange, numbers: Ints) -> Attempts:
        attempts = np.zeros(len(numbers), ATTEMPT)
        attempts["number"], attempts["outcome"] = numbers, RequestOutcome.ANSWERED
        attempts["ended_s"] = np.minimum(of.base_s + numbers * self.every_s, of.last_s)
        attempts["vm_number"], attempts["epoch"] = of.vm_number, of.epoch
        attempts["durable"] = of.durable
        return attempts


def _holes(first: int, last: int, runs: Iterable[tuple[int, int]]) -> Iterator[tuple[int, int]]:
    """Yield the runs of numbers from ``first`` to ``last`` that are in none of sorted ``runs``."""
    for begin, end in runs:
        if begin > last or first > last:
            break
        if begin > first:
            yield first, begin - 1
        first = max(first, end + 1)
    if first <= last:
        yield first, last


def _fewer(ranges: Sequence[AcknowledgedRange]) -> Sequence[AcknowledgedRange]:
    """Join neighbours until there are ``MOST_RANGES``: first those of one epoch, and short ones."""
    if len(ranges) <= MOST_RANGES:
        return ranges
    costs = sorted(
        (one.epoch != following.epoch, following.last - one.first, place)
        for place, (one, following) in enumerate(pairwise(ranges), 1)
        if one.is_continued_by(following)
    )
    joins = {place for _, _, place in costs[: len(ranges) - MOST_RANGES]}
    fewer: list[AcknowledgedRange] = []
    for place, each in enumerate(ranges):
        if place in joins:
            fewer[-1] = fewer[-1].joined(each)
        else:
            fewer.append(each)
    return fewer
