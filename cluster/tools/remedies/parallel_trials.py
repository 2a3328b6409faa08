"""The trials of several candidates at the same time, each in a worker process."""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Generator, Sequence
from dataclasses import dataclass

from cluster.simulated.runs.campaign import POLL_S
from cluster.simulated.runs.failure import RunFailure
from cluster.simulated.runs.workers import Workers
from cluster.system.shared_memory import SharedMemory
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import ExperimentProgress, never_interrupted
from cluster.tools.chaos.simulated.shared_launch import RunLostError
from cluster.tools.remedies.candidates import Candidate
from cluster.tools.remedies.trial import Trial, TrialOutcome, try_candidate
from fusion.chaos.experiment.evidence import Evidence
from fusion.errors import FusionError

#: Receives the progress of the trials under way, by the place of their candidates.
TrialsWatcher = Callable[[dict[int, ExperimentProgress]], None]


def try_candidates(
    candidates: Sequence[Candidate],
    loaded: Loaded,
    evidence: Evidence,
    *,
    jobs: int,
    watcher: TrialsWatcher = lambda _: None,
    interrupted: Callable[[], bool] = never_interrupted,
) -> Generator[tuple[int, Trial]]:
    """Yield the place of each candidate and its trial, as they end, until ``interrupted`` is true.

    Closing the iterator ends the workers.
    """
    if not candidates or interrupted():
        return
    memory = SharedMemory(len(candidates) * ctypes.sizeof(_SharedProgress))
    work = _TrialWork(candidates, loaded, evidence, memory)
    workers = Workers(int, work, jobs, shared=memory, may_fork=True)
    unfinished = {place: work.progress_of(place) for place in range(len(candidates))}
    try:
        workers.add(unfinished)
        while unfinished and not interrupted():
            watcher({place: each.read() for place, each in unfinished.items() if each.phase})
            for place, outcome in workers.ended(POLL_S):
                del unfinished[place]
                if not isinstance(outcome, RunFailure):
                    yield place, outcome
                elif not interrupted():  # SIGTERM for a process group also ends workers
                    yield place, _inconclusive(candidates[place], RunLostError(outcome))
    finally:
        workers.end()


class _SharedProgress(ctypes.Structure):
    """Progress of one trial, in shared memory. It has no ``phase`` until the trial begins."""

    _fields_ = (("phase", ctypes.c_char * 64), ("at_s", ctypes.c_double), ("of_s", ctypes.c_double))

    def write(self, progress: ExperimentProgress) -> None:
        self.phase = progress.phase.encode()
        self.at_s = progress.at_s
        self.of_s = progress.of_s

    def read(self) -> ExperimentProgress:
        return ExperimentProgress(self.phase.decode(), self.at_s, self.of_s)


@dataclass(frozen=True, slots=True)
class _TrialWork:
    """Work of a worker, which receives the place of a candidate."""

    candidates: Sequence[Candidate]
    loaded: Loaded
    evidence: Evidence
    memory: SharedMemory  # of a ``_SharedProgress`` for each candidate

    def __call__(self, place: int) -> Trial:
        candidate = self.candidates[place]
        progress = self.progress_of(place)
        progress.write(ExperimentProgress("launching"))
        try:
            return try_candidate(candidate, self.loaded, self.evidence, watcher=progress.write)
        except FusionError as problem:
            return _inconclusive(candidate, problem)

    def progress_of(self, place: int) -> _SharedProgress:
        offset = place * ctypes.sizeof(_SharedProgress)
        return _SharedProgress.from_buffer(self.memory.bytes, offset)


def _inconclusive(candidate: Candidate, problem: FusionError) -> Trial:
    return Trial(candidate, TrialOutcome.INCONCLUSIVE, str(problem))
