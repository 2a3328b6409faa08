"""Progress of one experiment: its step, its faults and, when live, the time that is left."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from cluster.cli.terminal.run_progress import whole_seconds
from cluster.cli.terminal.status_line import StatusLine
from cluster.tools.chaos.runner import (
    CONTROL_PHASE,
    EPILOGUE_PHASE,
    FAULTS_PHASE,
    SETTLING_PHASE,
    ExperimentProgress,
)
from fusion.base.time_status import TimeStatus
from fusion.chaos.experiment.spec import Experiment

#: Least and most real time between two lines of a log about one step.
_LEAST_PAUSE_S = 8.0
_MOST_PAUSE_S = 60.0

#: Between these limits, the pause is this share of the time that is left.
_PAUSE_SHARE = 1 / 30


class TimeLeft(NamedTuple):
    """Real time until the earliest and the latest end of a run; ``how`` says how sure that is."""

    least_s: float
    most_s: float
    how: str = "about"

    def __str__(self) -> str:
        least = whole_seconds(self.least_s)
        most = whole_seconds(self.most_s)
        span = most if least == most else f"{least} to {most}"
        return f"{self.how} {span} of real time left"


def progress_text(progress: ExperimentProgress, left: TimeLeft | None = None) -> str:
    """Return one line. The time that is left comes early, since a terminal cuts the end."""
    parts = [step_text(progress)]
    if left is not None:
        parts.append(str(left))
    if progress.sample is not None:
        parts.append(_what_runs(progress.sample.values))
    parts += [f"{name}: {health.detail}" for name, health in progress.faults.items()]
    return "; ".join(parts)


def step_text(progress: ExperimentProgress) -> str:
    """Return the step, and how much of its emulated time has passed: ``control 30 of 100 s``."""
    if not progress.of_s:
        return progress.phase
    return f"{progress.phase} {min(progress.at_s, progress.of_s):.0f} of {progress.of_s:.0f} s"


def _what_runs(values: dict[str, float]) -> str:
    if "hosts_normal" not in values:
        return "the VRM is not responding"
    running = f"{values['vms_running']:.0f}" if "vms_running" in values else "an unknown number of"
    return f"{running} VMs running, {values['hosts_normal']:.0f} hosts up"


class LiveProgress:
    """Shows a live experiment in the status line of a terminal, or in lines of a log.

    The experiment calls ``update`` only when it measures or begins a step. So ``show`` is called at
    intervals of real time, with the time of the datacenter.
    """

    def __init__(
        self,
        experiment: Experiment,
        status: StatusLine,
        *,
        epilogue_s: float,
        launches_twice: bool,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._status = status
        self._will_launch_again = launches_twice
        self._clock = clock
        #: Emulated length of each step that has not begun.
        self._steps_to_come = {
            SETTLING_PHASE: experiment.settle_s,
            CONTROL_PHASE: experiment.duration_s if experiment.has_faults else 0.0,
            FAULTS_PHASE: experiment.duration_s,
            EPILOGUE_PHASE: epilogue_s,
        }
        self._progress: ExperimentProgress | None = None
        #: Emulated instant of the first ``show`` after the last ``update``.
        self._updated_s: float | None = None
        self._began_s = clock()
        #: Real time until the control began, which a second launch takes again.
        self._launch_s = 0.0
        self._logged_phase = ""
        self._next_line_s = -math.inf

    def update(self, progress: ExperimentProgress) -> None:
        if CONTROL_PHASE in self._steps_to_come:
            self._launch_s = self._clock() - self._began_s
        elif progress.phase == SETTLING_PHASE:
            self._will_launch_again = False
        self._steps_to_come.pop(progress.phase, None)
        self._progress = progress
        self._updated_s = None

    def show(self, now: TimeStatus) -> None:
        if self._progress is None:
            return
        if self._updated_s is None:
            self._updated_s = now.now_s
        since_update_s = now.now_s - self._updated_s
        progress = replace(self._progress, at_s=self._progress.at_s + since_update_s)
        left = self._time_left(progress, now)
        text = progress_text(progress, left)
        if self._status.is_shown:
            self._status.write(text)
        elif not now.is_held:
            self._log(text, progress.phase, left.most_s if left else 0.0)

    def _time_left(self, progress: ExperimentProgress, now: TimeStatus) -> TimeLeft | None:
        """Return the time until the end, without and with the epilogue; None if it is unknown."""
        speed = now.reached_speed if now.is_behind else now.speed
        waits_for_boots = SETTLING_PHASE in self._steps_to_come
        if now.is_held or speed <= 0 or waits_for_boots:
            return None
        rest_of_step_s = max(progress.of_s - progress.at_s, 0.0)
        most_s = (rest_of_step_s + sum(self._steps_to_come.values())) / speed
        if self._will_launch_again:
            most_s += self._launch_s
        epilogue_s = self._steps_to_come.get(EPILOGUE_PHASE, 0.0) / speed
        return TimeLeft(most_s - epilogue_s, most_s)

    def _log(self, text: str, phase: str, left_s: float) -> None:
        now_s = self._clock()
        if phase == self._logged_phase and now_s < self._next_line_s:
            return
        self._status.note(text)
        self._logged_phase = phase
        pause_s = min(max(left_s * _PAUSE_SHARE, _LEAST_PAUSE_S), _MOST_PAUSE_S)
        self._next_line_s = now_s + pause_s
