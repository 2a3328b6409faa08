"""The control of a simulated experiment, measured in a copy of the process that has launched it.

The copy has the same settled datacenter, so it needs no launch, and it can use a second core.
"""

from __future__ import annotations

import ctypes
import math
import signal
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from cluster.runtime.policies.loading import references
from cluster.simulated.runs.campaign import POLL_S
from cluster.simulated.runs.failure import RunFailure
from cluster.simulated.runs.workers import Workers
from cluster.system.shared_memory import SharedMemory
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import CONTROL_PHASE, ExperimentProgress
from cluster.tools.chaos.simulated.settled_datacenter import (
    SettledDatacenter,
    Watcher,
    settled_datacenter,
)
from fusion.chaos.experiment.evidence import Run
from fusion.errors import FusionError


def can_share_launch(loaded: Loaded) -> bool:
    """Return whether a copy of the launched datacenter is independent of the original.

    Both would share real programs, and any file or socket that a custom policy keeps open.
    """
    has_custom_policy = any(map(references, loaded.datacenter.clusters))
    return loaded.datacenter.programs is None and not has_custom_policy


class _SharedState(ctypes.Structure):
    """Memory of both processes. Unlike a pipe, it may be used while a simulated world runs.

    The control has been measured up to ``measured_s``, and is interrupted once that is ``end_s``.
    """

    _fields_ = (("measured_s", ctypes.c_double), ("end_s", ctypes.c_double))


class ControlLostError(FusionError):
    """The control has no result, as when its process has died twice."""


class ControlProcess:
    """Begins to measure the control of ``loaded`` from the present state of ``datacenter``.

    The caller may go on with the datacenter, and has to close this. Pictures of the control are
    written to the folder ``history_file``, if given.
    """

    def __init__(
        self, loaded: Loaded, datacenter: SettledDatacenter, history_file: Path | None = None
    ) -> None:
        self._duration_s = loaded.experiment.duration_s
        self._datacenter = datacenter
        memory = SharedMemory(ctypes.sizeof(_SharedState))
        self._shared = _SharedState.from_buffer(memory.bytes)
        self._shared.end_s = math.inf
        measurement = _ControlMeasurement(loaded, history_file, memory, datacenter)
        # The only request to the worker is the seed itself.
        self._workers = Workers(int, measurement, jobs=1, copies=True, shared=memory)
        datacenter.world.loop.release()
        self._workers.add([loaded.experiment.seed])
        # The caller goes on with the datacenter, so that is of no use to a repetition.
        measurement.datacenter = None

    def wait(self, watcher: Watcher, interrupted: Callable[[], bool], needed_s: float = 0.0) -> Run:
        """Return the control once it has ended, and show its progress until then.

        Once ``interrupted``, it ends as soon as it has ``needed_s``: whatever went wrong with the
        faults until then may have gone wrong without them. Raises ``ControlLostError``.
        """
        self._datacenter.world.loop.release()
        while True:
            if interrupted() and needed_s < self._duration_s:
                self._shared.end_s = needed_s
            for _, outcome in self._workers.ended(POLL_S):
                if isinstance(outcome, RunFailure):
                    raise ControlLostError(f"the control run produced no result: {outcome.text}")
                return outcome
            watcher(ExperimentProgress(CONTROL_PHASE, self._shared.measured_s, self._duration_s))

    def close(self) -> None:
        self._workers.end()


@dataclass
class _ControlMeasurement:
    """Measurement of the control, as the other process runs it.

    Only the first copy of this process has the settled ``datacenter``. Any other process has to
    launch a datacenter of its own.
    """

    loaded: Loaded
    history_file: Path | None
    memory: SharedMemory  # of a ``_SharedState``
    datacenter: SettledDatacenter | None = None

    def __reduce__(self) -> tuple[type[_ControlMeasurement], tuple[object, ...]]:
        return _ControlMeasurement, (self.loaded, self.history_file, self.memory)

    def __call__(self, _seed: int) -> Run:
        # A CI server signals the whole process group. The parent then ends the control in order.
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        self._shared.measured_s = 0.0  # a lost process may have come further
        if self.datacenter is not None:
            return self._measure(self.datacenter)
        with settled_datacenter(self.loaded, interrupted=self._is_interrupted) as datacenter:
            return self._measure(datacenter)

    @cached_property
    def _shared(self) -> _SharedState:
        return _SharedState.from_buffer(self.memory.bytes)

    def _measure(self, datacenter: SettledDatacenter) -> Run:
        datacenter.set_callbacks(self._note_progress, self._is_interrupted)
        experiment = self.loaded.experiment
        return datacenter.run(experiment, faulted=False, history_file=self.history_file).run

    def _note_progress(self, progress: ExperimentProgress) -> None:
        if progress.phase == CONTROL_PHASE:
            self._shared.measured_s = progress.at_s

    def _is_interrupted(self) -> bool:
        return bool(self._shared.measured_s >= self._shared.end_s)
