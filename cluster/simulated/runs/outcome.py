"""Outcomes of runs: measures, findings, failures, and the results of requests."""

from __future__ import annotations

import traceback
from dataclasses import dataclass
from pathlib import Path

from cluster.simulated.runs.availability import Availability
from cluster.simulated.runs.meter import ClusterMeasures
from cluster.simulated.runs.service_measures import ServiceMeasures
from cluster.simulated.time.loop import RunFailed
from fusion.base.shared_reasons import SharedReason
from fusion.base.skipped_time import SkippedTime
from fusion.chaos.experiment.evidence import OperatorRequest
from fusion.policy.failures import PolicyFailure


@dataclass(frozen=True, slots=True)
class RunFinding:
    """An invariant that did not hold at ``at_s``, with the events before."""

    invariant: str
    at_s: float
    entities: tuple[str, ...]
    text: str
    events: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class RunFailure:
    """An exception that ended the run, or the process that it ran in."""

    at_s: float
    text: str
    traceback: str = ""


@dataclass(frozen=True, slots=True)
class RunOutcome:
    """Result of a run; sound if there were no findings and no failure.

    ``events`` counts the entries of the trace that make up ``digest``, ``rpcs`` the calls.
    ``availability`` exists where the datacenter has arrays. ``requests`` are those of changes.
    ``policy_failures`` are those of agents.
    """

    seed: int
    digest: str
    simulated_s: float
    wall_s: float
    events: int
    rpcs: int
    clusters: tuple[ClusterMeasures, ...] = ()
    availability: Availability | None = None
    never_ran: tuple[SharedReason, ...] = ()
    violations: tuple[RunFinding, ...] = ()
    failure: RunFailure | None = None
    interrupted: bool = False
    unwritten: str = ""  # reason why there is no complete record of it
    requests: tuple[OperatorRequest, ...] = ()
    services: tuple[ServiceMeasures, ...] = ()
    policy_failures: tuple[PolicyFailure, ...] = ()
    quiet: SkippedTime | None = None  # if the run was to skip quiet time
    timers: str = ""  # the line that says whose timers it used

    @property
    def skipped_s(self) -> float:
        """Part of ``simulated_s`` that was quiet, and left out."""
        return self.quiet.skipped_s if self.quiet is not None else 0.0

    @property
    def sound(self) -> bool:
        return not self.violations and self.failure is None


_PROJECT = Path(__file__).parents[3]


def failure_of(error: BaseException, at_s: float) -> RunFailure:
    """Return the message of ``error``, and its place in the project's code."""
    cause = error
    if isinstance(error, RunFailed) and error.__cause__ is not None:
        cause = error.__cause__
    while isinstance(cause, BaseExceptionGroup):
        cause = cause.exceptions[0]
    frames = [
        frame
        for frame in traceback.extract_tb(cause.__traceback__)
        if Path(frame.filename).is_relative_to(_PROJECT)
    ]
    text = f"{type(cause).__name__}: {cause}" if str(cause) else type(cause).__name__
    if frames:
        place = Path(frames[-1].filename).relative_to(_PROJECT)
        text += f" ({place}:{frames[-1].lineno} in {frames[-1].name})"
    return RunFailure(at_s, text, "".join(traceback.format_exception(error)))
