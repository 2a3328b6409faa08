"""Time that the loads of an estate have in common, and its intervals."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from statistics import median_low

import numpy as np

from cluster.files.traces.sampling import held, sampled
from cluster.files.traces.trace_set import Samples
from fusion.arrays import Floats
from fusion.errors import InvalidInput

#: Instants from which on they are dates. Other tables count from 0.
_LEAST_DATE_S = 3e8
#: Intervals of 5 minutes in a month, and those of 20 s in a day.
_MOST_SAMPLES = 9000


@dataclass(slots=True)
class Timeline:
    """``count`` intervals from ``first_s`` on. Without loads, there are none."""

    first_s: float = 0.0
    interval_s: float = 0.0
    count: int = 0

    @property
    def begin(self) -> str:
        """Date of the first interval as the datacenter file has it, empty if there is none."""
        if self.first_s < _LEAST_DATE_S:
            return ""
        return f"{datetime.fromtimestamp(self.first_s, UTC):%Y-%m-%d %H:%M}"

    def samples(self, at_s: Floats, loads: Floats) -> tuple[Samples | None, int]:
        """Return the load in each interval, and how many were missing between others.

        None if no reading is in this time. ``at_s`` must not run backwards.
        """
        place = np.rint((at_s - self.first_s) / self.interval_s)
        inside = (place >= 0) & (place < self.count)
        if not inside.any():
            return None, 0
        at_s, loads = at_s[inside], loads[inside]
        found, missing = sampled(at_s, loads, self.interval_s)
        first = int(place[inside][0])
        missing -= _coarse(at_s, self.interval_s)
        samples = np.full(self.count, np.nan, dtype=np.float32)
        end = min(first + len(found), self.count)
        samples[first:end] = found[: end - first]
        ends = self.count - (end - first)  # not measured at the beginning or the end
        return held(samples)[0], missing + ends


def _coarse(at_s: Floats, interval_s: float) -> int:
    """Return how many intervals only seem to be missing, as readings were rarer for a while.

    Programs keep older ones in longer intervals. Then, three or more steps are alike.
    """
    steps = np.rint(np.diff(at_s) / interval_s).astype(np.int64)
    if len(steps) < 3:
        return 0
    alike = (steps[1:-1] > 1) & (steps[:-2] == steps[1:-1]) & (steps[2:] == steps[1:-1])
    run = np.zeros(len(steps), dtype=bool)
    for shift in range(3):
        run[shift : shift + len(alike)] |= alike
    return int((steps[run] - 1).sum())


def timeline_of(instants: Sequence[Floats]) -> Timeline:
    """Return the time that most VMs have readings in, whose ``instants`` are in their order.

    Raises ``InvalidInput`` if it has too many intervals.
    """
    if not instants:
        return Timeline()
    first_s = median_low([float(at_s[0]) for at_s in instants])
    last_s = median_low([float(at_s[-1]) for at_s in instants if at_s[-1] >= first_s])
    steps = [np.diff(at_s) for at_s in instants]
    usual = [median_low(each[each > 0].tolist()) for each in steps if each.any()]
    interval_s = max(float(round(median_low(usual))), 1.0) if usual else 300.0
    count = round((last_s - first_s) / interval_s) + 1
    if count > _MOST_SAMPLES:
        raise InvalidInput(
            f"--loads: there are {count:,} readings per VM, but the limit is {_MOST_SAMPLES:,}; "
            "export fewer days, or longer intervals"
        )
    return Timeline(first_s, interval_s, count)
