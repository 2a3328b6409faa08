"""Estimate of the time that a long command still takes, where its speed so far allows one."""

from __future__ import annotations

from itertools import pairwise

#: Least number of parts from which a speed is computed, and the part of the rest that they make up.
_LEAST_PARTS, _LEAST_SHARE = 8, 1 / 9

#: Largest error that is accepted, as a share of the remaining time.
_ERROR = 0.3


class RemainingTime:
    """Time until ``total`` parts of a work are done, ``at_once`` of which are under way.

    There is an estimate only if it would hold even if the speed went on to change as it did between
    the halves of the last parts. So few parts have to agree better than many, and much work that is
    left needs a long history. The first parts of all workers count for nothing, since they may
    include preparations.
    """

    def __init__(self, total: int, at_once: int = 1) -> None:
        self._total, self._at_once = total, min(at_once, total)
        self._ends_s: list[float] = []
        self._lasted_s: list[float] = []
        self._began_s: float | None = None

    def end_parts(self, done: int, at_s: float, lasted_s: float = 0.0) -> None:
        """Note that ``done`` parts have ended by now, and those since the last call at equal
        intervals. The last one ``lasted_s``, if that is known. The first call is the beginning.
        """
        if self._began_s is None:
            self._began_s = at_s
        ends_s, workers, more = self._ends_s, self._at_once, done - len(self._ends_s)
        before_s = ends_s[-1] if ends_s else self._began_s
        for part in range(1, more + 1):
            ends_s.append(before_s + (at_s - before_s) * part / more)
            # A worker begins a part when it ends another, which is usually the oldest one.
            begun_s = ends_s[-1 - workers] if len(ends_s) > workers else ends_s[-1]
            self._lasted_s.append(max(ends_s[-1] - begun_s, lasted_s))

    def left_s(self, now_s: float) -> float | None:
        """Return the time that is left; None if nothing reliable can be said."""
        parts = len(self._ends_s) - self._at_once
        while parts >= max(_LEAST_PARTS, 2 * self._at_once):
            if parts < (self._total - len(self._ends_s)) * _LEAST_SHARE:
                break
            left_s = self._left_by(parts, now_s)
            if left_s is not None:
                return left_s
            parts //= 2
        return None

    def _left_by(self, parts: int, now_s: float) -> float | None:
        """Return the time that is left by the speed of the last ``parts``, if that is steady."""
        done, workers = len(self._ends_s), self._at_once
        left, first = self._total - done, done - parts
        mean_s = self._mean_s(first, done)
        if mean_s <= 0:  # they ended between two readings of the clock
            return None
        earlier_s, later_s = (self._mean_s(*half) for half in pairwise(_edges(first, done, 2)))
        change = abs(later_s - earlier_s) / mean_s
        quarters_s = [self._mean_s(*quarter) for quarter in pairwise(_edges(first, done, 4))]
        if change * (left + parts) / parts > _ERROR or max(quarters_s) > (1 + _ERROR) * mean_s:
            return None
        longest_s = max(self._lasted_s[first:])
        if now_s - self._ends_s[-workers] > 2 * longest_s:
            return None  # the parts under way take longer than those before
        # Each worker ends a part that long after its last one.
        rounds = -(-left // workers)
        left_s = self._ends_s[self._total - rounds * workers - 1] + rounds * mean_s - now_s
        return left_s if longest_s - mean_s <= _ERROR * left_s else None

    def _mean_s(self, first: int, last: int) -> float:
        """Return how long the parts after ``first`` up to ``last`` took on average."""
        begun_s = sum(self._ends_s[first - self._at_once : last - self._at_once])
        return (sum(self._ends_s[first:last]) - begun_s) / (last - first)


def _edges(first: int, last: int, count: int) -> list[int]:
    """Return the edges of so many equal ranges."""
    return [first + (last - first) * edge // count for edge in range(count + 1)]
