"""Time that was skipped, and the causes for which the rest ran exactly."""

from __future__ import annotations

from collections import defaultdict

from cluster.runtime.quiet import Skip
from fusion.base.skipped_time import Obstacle, SkippedTime


class SkipAccount:
    """Divides the time since ``from_s`` into skipped time, and exact time by cause."""

    def __init__(self, from_s: float, cause: str) -> None:
        #: Why the time that passes now is not skipped.
        self.cause = cause
        self._booked_s = from_s  # all time up to this instant is in one of the sums below
        self._skipped_s = self._sampled_s = 0.0
        self._exact_s = defaultdict[str, float](float)  # by cause

    def run_until(self, now_s: float) -> None:
        self._exact_s[self.cause] += now_s - self._booked_s
        self._booked_s = now_s

    def skip(self, skip: Skip, *, is_sampled: bool) -> None:
        self._skipped_s += skip.lasting_s
        self._sampled_s += skip.lasting_s * is_sampled
        self._booked_s = skip.at_s + skip.lasting_s

    def until(self, now_s: float) -> SkippedTime:
        earlier = (Obstacle(*each) for each in self._exact_s.items())
        rest = Obstacle(self.cause, now_s - self._booked_s)
        return SkippedTime.of(self._skipped_s, (*earlier, rest), self._sampled_s)
