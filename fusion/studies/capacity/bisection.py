"""Search for the smallest number that meets a condition, where that is probably a small one."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable


def first(holds: Callable[[int], bool], least: int, most: int) -> int | None:
    """Return the smallest number from ``least`` to ``most`` that ``holds``, as all larger ones do.

    It is usually near ``least``, so the steps from there grow.
    """
    fails, step = least - 1, 1
    while fails < most:
        tried = min(fails + step, most)
        if holds(tried):
            return fails + 1 + bisect_left(range(fails + 1, tried), True, key=holds)
        fails, step = tried, 2 * step
    return None


def last(holds: Callable[[int], bool], most: int) -> int:
    """Return the largest number up to ``most`` that ``holds``, as smaller ones do; 0 if none."""
    less = first(lambda less: holds(most + 1 - less), 1, most)
    return 0 if less is None else most + 1 - less
