"""Schedules of workloads that change in steps, as pure functions of time."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import Protocol

import numpy as np

from fusion.arrays import Floats
from fusion.base.seeds import generator
from fusion.errors import InvalidInput
from fusion.spec import Bursts, Step, Trace

#: Number of steps in a window. It is even, so that each window of bursts begins with a gap.
WINDOW = 16

#: Windows of bursts that are drawn at once, at most.
_MOST_WINDOWS = 32

#: Replaces ``_MOST_WINDOWS`` on the way to an instant that is far ahead.
_FAR_WINDOWS = 1024


@dataclass(frozen=True, slots=True)
class Window:
    """Part of a schedule: ``percent[i]`` holds from ``edge_s[i]`` until before ``edge_s[i + 1]``.

    Shapes: ``edge_s[WINDOW + 1]``, rising; ``percent[WINDOW]``.
    """

    edge_s: Floats
    percent: Floats


class Schedule(Protocol):
    """Load in per cent that changes in steps."""

    def window(self, at_s: float) -> Window:
        """Return a window with ``edge_s[0] <= at_s < edge_s[-1]``. Instants may come in any
        order.
        """
        ...


class StepSchedule:
    """Levels of a ``Step``; the first also holds before its own instant."""

    def __init__(self, step: Step) -> None:
        if not step.levels:
            raise InvalidInput("step: no levels; specify at least one (from_s, percent)")
        starts = [from_s for from_s, _ in step.levels]
        if any(later <= earlier for earlier, later in pairwise(starts)):
            raise InvalidInput("step: levels are not in chronological order; sort them by from_s")
        self._edge_s = np.array([-np.inf, *starts[1:], np.inf])
        self._percent = np.array([percent for _, percent in step.levels], dtype=np.float64)

    def window(self, at_s: float) -> Window:
        first = int(np.searchsorted(self._edge_s, at_s, side="right")) - 1
        edges = self._edge_s[first : first + WINDOW + 1]
        levels = self._percent[first : first + WINDOW]
        return Window(
            np.pad(edges, (0, WINDOW + 1 - len(edges)), constant_values=np.inf),
            np.pad(levels, (0, WINDOW - len(levels))),
        )


class TraceSchedule:
    """Samples of a ``Trace``, repeated endlessly."""

    def __init__(self, trace: Trace) -> None:
        if not trace.percents or trace.interval_s <= 0:
            raise InvalidInput(
                f"trace {trace.source or '(no source)'}: {len(trace.percents)} samples, one every "
                f"{trace.interval_s:g} s; it needs at least one sample and an interval above 0 s"
            )
        self._percent = (
            np.frombuffer(trace.exact, dtype="<f8")
            if trace.exact
            else np.frombuffer(trace.percents, dtype=np.uint8)
        )
        self._interval_s = trace.interval_s

    def window(self, at_s: float) -> Window:
        # Edges are rounded, so this may be the sample before the right one. The window holds both.
        sample = int(at_s // self._interval_s)
        samples = np.arange(sample, sample + WINDOW + 1)
        return Window(
            np.multiply(samples, self._interval_s, dtype=np.float64),
            self._percent[samples[:-1] % len(self._percent)].astype(np.float64),
        )


class BurstSchedule:
    """Alternating gaps and bursts, drawn from the VM's own random stream as time passes.

    Each draw has twice as many windows as the one before, up to a limit: studies look far ahead.
    """

    def __init__(self, bursts: Bursts, seed: int) -> None:
        if bursts.mean_gap_s <= 0 or bursts.mean_burst_s <= 0:
            raise InvalidInput(
                f"bursts: a mean gap of {bursts.mean_gap_s:g} s and a mean burst of"
                f" {bursts.mean_burst_s:g} s; both must be above 0 s"
            )
        self._seed = seed
        self._mean_s = np.array([bursts.mean_gap_s, bursts.mean_burst_s] * (WINDOW // 2))
        self._window_s = float(self._mean_s.sum())
        self._percent = np.array([bursts.base_percent, bursts.peak_percent] * (WINDOW // 2))
        self._windows: int  # of the next draw
        self._edge_s: Floats
        self._begin()

    def window(self, at_s: float) -> Window:
        if at_s < self._edge_s[0]:
            self._begin()
        while self._edge_s[-1] <= at_s:
            is_far = at_s - self._edge_s[-1] > 2 * _FAR_WINDOWS * self._window_s
            self._windows = _FAR_WINDOWS if is_far else self._windows
            self._draw()
        step = int(self._edge_s.searchsorted(at_s, side="right")) - 1
        first = step - step % WINDOW
        return Window(self._edge_s[first : first + WINDOW + 1], self._percent)

    def _begin(self) -> None:
        self._stream = generator(self._seed, "bursts")
        self._windows, self._edge_s = 1, np.zeros(1)
        self._draw()

    def _draw(self) -> None:
        """Continue with the next windows; their number changes no instant."""
        lasting_s = self._stream.standard_exponential((self._windows, WINDOW)) * self._mean_s
        edge_s = np.concatenate((self._edge_s[-1:], lasting_s.ravel()))
        self._edge_s = np.cumsum(edge_s, dtype=np.float64)
        self._windows = min(2 * self._windows, _MOST_WINDOWS)
