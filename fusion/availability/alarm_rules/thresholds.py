"""Thresholds of measured alarms, with hysteresis, for all objects of one kind at once."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Floats
from fusion.availability.alarms import Level
from fusion.errors import InvalidInput

Levels = NDArray[np.int8]

#: Stands for the level of an object without an alarm.
NONE = 0

MAX_OFFSET_PERCENT = 10.0


@dataclass(frozen=True, slots=True)
class Threshold:
    """Limits of an alarm in per cent; a level without one is not used.

    A level begins above its limit, and ends at limit × (1 - offset / 100).
    """

    critical: float | None = None
    major: float | None = None
    minor: float | None = None
    warning: float | None = None
    offset: float = 0.0

    def limits(self) -> Iterator[tuple[Level, float]]:
        """Yield the levels that are used with their limits, the most urgent first."""
        for level in Level:
            limit = getattr(self, level.name.lower())
            if limit is not None:
                yield level, limit

    @property
    def used(self) -> bool:
        return any(True for _ in self.limits())


def check(threshold: Threshold) -> None:
    """Raise ``InvalidInput`` unless limits are shares that rise with the urgency."""
    if not 0.0 <= threshold.offset <= MAX_OFFSET_PERCENT:
        raise InvalidInput(
            f"offset: {threshold.offset:g} is not between 0 and {MAX_OFFSET_PERCENT:g} percent"
        )
    above: tuple[str, float] | None = None
    for level, limit in threshold.limits():
        name = level.name.lower()
        if not 0.0 < limit <= 100.0:
            raise InvalidInput(f"{name}: must be above 0 and at most 100 percent, not {limit:g}")
        if above is not None and limit >= above[1]:
            raise InvalidInput(
                f"{name}: {limit:g} % must be below the {above[0]} threshold of {above[1]:g} %"
            )
        above = name, limit


def levels_of(threshold: Threshold, percent: Floats, before: Levels) -> Levels:
    """Return the level of each object by its value, and by the level that it had ``before``.

    A level that was reached lasts until the value has fallen to its lower end.
    """
    levels: Levels = np.full(len(percent), NONE, dtype=np.int8)
    keep = 1.0 - threshold.offset / 100.0
    for level, limit in threshold.limits():
        had = (before != NONE) & (before <= level)
        reached = (percent > limit) | (had & (percent > limit * keep))
        levels[reached & (levels == NONE)] = level
    return levels


def confirmed(now: Levels, last: Levels, before: Levels) -> Levels:
    """Return the levels after a scan, by its own findings and those of the ``last`` one.

    An alarm begins and ends only if both agree, so that short peaks raise none; of two levels it
    gets the less urgent.
    """
    levels: Levels = np.where((now == NONE) & (last == NONE), np.int8(NONE), before)
    return np.where((now != NONE) & (last != NONE), np.maximum(now, last), levels)


#: A cluster without CPU to spare; all other measured alarms have no limits at first.
DEFAULTS = {"cluster.cpu-usage": Threshold(major=95.0, offset=1.0)}
