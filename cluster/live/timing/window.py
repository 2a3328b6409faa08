"""The window: how far emulated time may run ahead of the slowest process.

The time keeper asks for it at each turn, for launches and experiments alike. On a machine that
lags, each hop of a call can take a whole window, so time limits decide its size. Small windows cost
many wake-ups. So they apply only on a machine that lags, while a call isn't answered at once.
"""

from __future__ import annotations

import math
from typing import NamedTuple

#: The usual window is this share of the shortest time limit, and at most this wall time.
WINDOW_SHARE, MOST_WINDOW_WALL_S = 0.25, 0.25

#: While time is held, the shortest limit lasts so many windows, within these bounds. Long
#: procedures, such as the failover of a site, have many hops.
HELD_WINDOWS_PER_LIMIT, LEAST_HELD_S, MOST_HELD_S = 32, 0.01, 0.05


class Limits(NamedTuple):
    """Time limits that decide a result: the shortest one, and that of the calls in flight."""

    shortest_s: float = math.inf
    in_flight_s: float = math.inf


def window_s(limits: Limits, speed: float, *, lags: bool) -> float:
    """Return the window for the ``limits`` of all processes."""
    usual_s = min(WINDOW_SHARE * limits.shortest_s, MOST_WINDOW_WALL_S * speed)
    if not lags or limits.in_flight_s == math.inf:
        return usual_s
    held_s = min(limits) / HELD_WINDOWS_PER_LIMIT
    return min(usual_s, max(held_s, LEAST_HELD_S), MOST_HELD_S)
