"""Counts of routine work before a skip, from which those of the skipped time follow."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import zip_longest
from operator import add

#: Variation in the instants of readings that follow messages, as in experiments.
_JITTER_S = 0.02


class RoutineCounts[N: (int, float)]:
    """The last ``kept`` readings of ``counts`` since the effects of the last change have ended."""

    def __init__(self, counts: Callable[[], list[N]], kept: int = 4000) -> None:
        self._kept = kept
        self._present: Callable[[], list[N]] = counts
        self._counts: dict[float, list[N]] = {}

    def read(self, now_s: float) -> None:
        self._counts[round(now_s, 6)] = self._present()
        if len(self._counts) > self._kept:
            del self._counts[next(iter(self._counts))]

    @property
    def is_full(self) -> bool:
        """Whether further readings would not reach further back."""
        return len(self._counts) >= self._kept

    def has(self, at_s: float) -> bool:
        return round(at_s, 6) in self._counts

    def clear(self) -> None:
        self._counts.clear()

    @contextmanager
    def moving(self, by_s: float) -> Iterator[None]:
        """Let the readings follow the skip in the block, so that the next one need not wait."""
        before = self._present() if self._counts else []
        yield
        added = [new - old for new, old in zip(self._present(), before, strict=False)]
        self._counts = {
            round(at_s + by_s, 6): list(map(add, counts, added))
            for at_s, counts in self._counts.items()
        }

    def per_second(self, now_s: float, period_s: float) -> list[float] | None:
        """Return the mean growth in the last whole periods; None if not even one was read."""
        present = self._present()
        for at_s, before in self._counts.items():
            span_s = round((now_s - at_s) / period_s) * period_s
            if span_s and abs(now_s - at_s - span_s) < _JITTER_S and len(before) == len(present):
                pairs = zip(present, before, strict=True)
                return [(count - earlier) / span_s for count, earlier in pairs]
        return None

    def in_periods(self, now_s: float, period_s: float, periods: int) -> tuple[N, ...]:
        """Return the counts of ``periods`` that are like the last; none if that was not read."""
        before = self._counts.get(round(now_s - period_s, 6))
        pairs = () if before is None else zip_longest(self._present(), before, fillvalue=0)
        return tuple(periods * (count - earlier) for count, earlier in pairs)
