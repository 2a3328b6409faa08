"""Progress of a simulated experiment, with the real time that is left once it takes long.

Nobody knows in advance how much quiet time will be skipped. So the estimate is the time that the
rest takes if none is. Once some was skipped, a lower estimate assumes that the same share will be.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from cluster.cli.chaos.progress import TimeLeft, progress_text
from cluster.cli.terminal.progress_log import ProgressLog
from cluster.cli.terminal.status_line import StatusLine
from cluster.runtime import wall_clock
from cluster.tools.chaos.runner import (
    CONTROL_PHASE,
    EPILOGUE_PHASE,
    FAULTS_PHASE,
    SETTLING_PHASE,
    ExperimentProgress,
)
from fusion.chaos.experiment.spec import Experiment

#: Real time after which a run counts as long.
_LONG_S = 10.0

#: Least number of intervals between measurements from which a speed is computed.
_LEAST_SAMPLES = 5

#: Two measurements that are further apart than so many intervals have skipped time between them.
_SKIP_SAMPLES = 2.0


@dataclass(slots=True)
class _Pace:
    """Time of a run so far: emulated time that was simulated or skipped, and the real time."""

    simulated_s: float = 0.0
    skipped_s: float = 0.0
    real_s: float = 0.0


class SimulatedProgress:
    """Shows a simulated experiment in the status line of a terminal, or in lines of a log.

    The simulated world calls ``update``, so ``clock`` has to be one that its guard allows.
    """

    def __init__(
        self,
        experiment: Experiment,
        status: StatusLine,
        *,
        epilogue_s: float,
        clock: Callable[[], float] = wall_clock.monotonic,
    ) -> None:
        self._sample_every_s = experiment.sample_every_s
        self._status = status
        self._clock = clock
        self._began_s = self._updated_s = clock()
        self._log = ProgressLog(self._began_s, is_wanted=not status.is_shown)
        #: Emulated length of each step that has not begun. The control usually runs beside them.
        self._steps_to_come = {FAULTS_PHASE: experiment.duration_s, EPILOGUE_PHASE: epilogue_s}
        self._last = ExperimentProgress("")
        self._pace = _Pace()

    def update(self, progress: ExperimentProgress) -> None:
        now_s = self._clock()
        self._measure_pace(progress, now_s - self._updated_s)
        self._follow_steps(progress.phase)
        self._last = progress
        self._updated_s = now_s
        if self._status.is_shown or self._log.is_due(now_s):
            is_long = now_s - self._began_s >= _LONG_S
            text = progress_text(progress, self._time_left(progress) if is_long else None)
            self._status.write(text)
            self._log.write_if_due(text, now_s)

    def _measure_pace(self, progress: ExperimentProgress, real_s: float) -> None:
        if progress.phase == SETTLING_PHASE:  # an exact repetition has another speed
            self._pace = _Pace()
        # A control in another process reports no measurements, and at any interval.
        is_measured = progress.sample is not None and progress.of_s > 0
        if not is_measured or progress.phase != self._last.phase:
            return
        passed_s = progress.at_s - self._last.at_s
        simulated_s = (
            self._sample_every_s if passed_s > _SKIP_SAMPLES * self._sample_every_s else passed_s
        )
        self._pace.simulated_s += simulated_s
        self._pace.skipped_s += passed_s - simulated_s
        self._pace.real_s += real_s

    def _follow_steps(self, phase: str) -> None:
        self._steps_to_come.pop(phase, None)
        if phase == CONTROL_PHASE and FAULTS_PHASE not in self._steps_to_come:
            self._steps_to_come.clear()  # the run with faults has ended

    def _time_left(self, progress: ExperimentProgress) -> TimeLeft | None:
        """Return the time until the end of the experiment; None if it is unknown."""
        pace = self._pace
        if not progress.of_s or pace.simulated_s < _LEAST_SAMPLES * self._sample_every_s:
            return None
        rest_of_step_s = max(progress.of_s - progress.at_s, 0.0)
        rest_s = rest_of_step_s + sum(self._steps_to_come.values())
        most_s = rest_s * pace.real_s / pace.simulated_s
        if not pace.skipped_s:
            return TimeLeft(most_s, most_s, "at most about")
        least_s = rest_s * pace.real_s / (pace.simulated_s + pace.skipped_s)
        return TimeLeft(least_s, most_s, "roughly")
