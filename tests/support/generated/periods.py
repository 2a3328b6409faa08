"""Arithmetic of periods, which are pairs of instants."""

from __future__ import annotations

import math
from collections.abc import Iterable

Period = tuple[float, float]


def within(periods: Iterable[Period], span: Period) -> list[Period]:
    """Return the parts of ``periods`` in ``span``, in order, and joined where they touch."""
    joined: list[Period] = []
    for from_s, to_s in sorted((max(it[0], span[0]), min(it[1], span[1])) for it in periods):
        if from_s >= to_s:
            continue
        if joined and from_s <= joined[-1][1]:
            joined[-1] = joined[-1][0], max(joined[-1][1], to_s)
        else:
            joined.append((from_s, to_s))
    return joined


def without(periods: list[Period], others: Iterable[Period]) -> list[Period]:
    for from_s, to_s in others:
        periods = within(periods, (-math.inf, from_s)) + within(periods, (to_s, math.inf))
    return periods


def widened(periods: Iterable[Period], before_s: float, after_s: float) -> list[Period]:
    return [(from_s - before_s, to_s + after_s) for from_s, to_s in periods]


def covers(periods: Iterable[Period], span: Period) -> bool:
    return within(periods, span) == [span]


def total_s(periods: Iterable[Period]) -> float:
    return sum(to_s - from_s for from_s, to_s in periods)


def longest_s(periods: Iterable[Period]) -> float:
    return max((to_s - from_s for from_s, to_s in periods), default=0.0)
