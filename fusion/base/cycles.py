"""Cycles that drift, as those of real machines do.

A sender with a fixed interval meets an exact cycle at the same phase each time, and so measures one
value in place of their spread. The drift depends only on the instant, so skipped time changes
nothing.
"""

from __future__ import annotations

import math

from fusion.base.seeds import derive

#: Cycles after which the phase is a new random one. Each is up to 1/16 longer or shorter for that.
_CYCLES = 8


def rest_of_cycle_s(at_s: float, interval_s: float, seed: int) -> float:
    """Return the time from ``at_s`` until the next end of a cycle of about ``interval_s``."""
    cycles = at_s / interval_s
    knot = math.floor(cycles / _CYCLES)
    first, second = (derive(seed, "cycle", str(each)) / 2**64 for each in (knot, knot + 1))
    drift = ((second - first + 0.5) % 1.0 - 0.5) / _CYCLES
    phase = cycles + first + drift * (cycles - knot * _CYCLES)
    return (1.0 - phase % 1.0) * interval_s / (1.0 + drift)
