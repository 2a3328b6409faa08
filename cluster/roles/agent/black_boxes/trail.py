"""Recent values of something that changes often."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable

from cluster.telemetry.black_boxes.journal import FILE_S


class Trail[T]:
    """Values with their instants: of each step the last one, since rows show no other."""

    __slots__ = ("_kept", "_step_end_s", "_step_s", "at_s", "values")

    def __init__(self, step_s: float) -> None:
        self.at_s: list[float] = []
        self.values: list[T] = []
        self._step_s = step_s
        self._step_end_s = -1.0
        self._kept = int(FILE_S / step_s) + 8

    def add(self, at_s: float, value: T) -> None:
        if at_s <= self._step_end_s:
            self.at_s[-1], self.values[-1] = at_s, value
            return
        self._step_end_s = at_s + -at_s % self._step_s
        self.at_s.append(at_s)
        self.values.append(value)
        if len(self.values) > self._kept + 8:
            del self.at_s[:8], self.values[:8]

    def age(self, by_s: float, now_s: float, earlier: Callable[[T, float], T]) -> None:
        """Move all values into the past. Those that come regularly fill the time up to ``now_s``.

        ``earlier`` returns what a value would have been so much earlier.
        """
        ages = [(at_s, value, by_s) for at_s, value in zip(self.at_s, self.values, strict=True)]
        if len(ages) > 1 and now_s - self.at_s[-1] < 2 * (gap_s := self.at_s[-1] - self.at_s[-2]):
            gap_s = max(gap_s, self._step_s)
            turns = reversed(range(min(round(by_s / gap_s), self._kept)))
            ages += ((self.at_s[-1], self.values[-1], turn * gap_s) for turn in turns)
        self.at_s = [at_s - age_s for at_s, _, age_s in ages[-self._kept :]]
        self.values = [earlier(value, age_s) for _, value, age_s in ages[-self._kept :]]

    def since(self, from_s: float) -> tuple[list[float], list[T]]:
        """Return instants and values, beginning with those that held at ``from_s``."""
        first = (bisect_right(self.at_s, from_s) or 1) - 1
        return self.at_s[first:], self.values[first:]
