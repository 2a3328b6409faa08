"""Sets of periods of time. A period is (from, to) in seconds; one that lasts ends at infinity."""

from __future__ import annotations

from collections.abc import Iterable

Period = tuple[float, float]

#: Instants closer than this are equal, so that the rounding of sums decides nothing.
ROUNDING_S = 1e-6


def joined(periods: Iterable[Period]) -> list[Period]:
    """Return the ``periods`` that are not empty, in order, merging those that touch or overlap."""
    found: list[Period] = []
    for from_s, to_s in sorted(period for period in periods if period[0] < period[1]):
        if found and from_s <= found[-1][1]:
            found[-1] = found[-1][0], max(found[-1][1], to_s)
        else:
            found.append((from_s, to_s))
    return found


def covers(periods: Iterable[Period], at_s: float) -> bool:
    return any(from_s <= at_s < to_s for from_s, to_s in periods)


def within(periods: Iterable[Period], from_s: float, to_s: float) -> list[Period]:
    """Return the parts of ``periods`` between two instants."""
    return joined((max(began_s, from_s), min(ended_s, to_s)) for began_s, ended_s in periods)


def without(periods: Iterable[Period], others: Iterable[Period]) -> list[Period]:
    """Return the parts of ``periods`` that none of ``others`` covers."""
    holes = joined(others)
    found: list[Period] = []
    for from_s, to_s in joined(periods):
        reached_s = from_s
        for hole_from_s, hole_to_s in within(holes, from_s, to_s):
            found.append((reached_s, hole_from_s))
            reached_s = hole_to_s
        found.append((reached_s, to_s))
    return joined(found)
