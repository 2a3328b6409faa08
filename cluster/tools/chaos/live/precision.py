"""Precision of time that an experiment needs on a machine that is behind.

There, each hop of a request can take as long as a window of the time keeper. An experiment with a
limit of a second would then fail because of the machine, so it asks for a smaller window.
"""

from __future__ import annotations

import math

from cluster.live.timing.clock import LiveClock
from cluster.live.timing.keeper import WINDOW_SHARE
from cluster.live.timing.shared_clock import SharedClock
from fusion.chaos.experiment.spec import Experiment

#: Windows within the shortest limit of an experiment.
WINDOWS_PER_LIMIT = 32

#: Bounds of the window. Long procedures, such as the fail-over of a site, have many hops.
LEAST_WINDOW_S, MOST_WINDOW_S = 0.01, 0.05

#: Small windows cost CPU time, so they begin once the machine reaches less than this share.
_KEEPS_UP = 0.99


def window_for(experiment: Experiment) -> float:
    """Return the largest window with which the limits of ``experiment`` can be judged."""
    conditions = (
        *(each.condition for each in experiment.hypotheses),
        *experiment.expectations,
        *experiment.aborts,
    )
    limits_s = [each.bound for each in conditions if each.figure.endswith("_s") and each.bound > 0]
    window_s = min(limits_s, default=math.inf) / WINDOWS_PER_LIMIT
    return min(max(window_s, LEAST_WINDOW_S), MOST_WINDOW_S)


class Precision:
    """Asks for the window of ``experiment`` from the moment when the machine first is behind."""

    def __init__(self, experiment: Experiment, clock: LiveClock) -> None:
        self._clock = clock
        self._wanted_s = window_for(experiment) / WINDOW_SHARE
        self._was_behind = False

    def silence_s(self) -> float:
        """Return the shortest silence that counts, for the time keeper."""
        if not self._was_behind and isinstance(self._clock, SharedClock):
            self._was_behind = self._clock.page.report.share < _KEEPS_UP
        return self._wanted_s if self._was_behind else math.inf
