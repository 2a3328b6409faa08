"""Timetable of a run: measurements, faults and requests of operators, in their order."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass
from enum import IntEnum

from fusion.chaos.experiment.spec import Experiment, ExperimentStep, PlannedFault


class StepKind(IntEnum):
    """Kinds of steps, in the order in which those of one instant are taken."""

    MEASURE = 0
    HEAL = 1
    INJECT = 2
    REQUEST = 3


@dataclass(frozen=True, slots=True)
class TimedStep:
    """A step that is due ``at_s``, with its fault or its request."""

    at_s: float
    kind: StepKind
    number: int = 0
    fault: PlannedFault | None = None
    order: ExperimentStep | None = None


class Timetable:
    """The steps that are still to come: measurements up to the duration, faults and requests."""

    def __init__(self, experiment: Experiment, faults: Iterable[PlannedFault]) -> None:
        self._experiment = experiment
        self._changes = deque(changes_of(experiment, faults))
        #: Number of the next measurement; None after the one at the end of the duration.
        self._next_sample: int | None = 0

    @property
    def next_change_s(self) -> float:
        """Instant of the next step that is no measurement; infinite if there is none."""
        return self._changes[0].at_s if self._changes else math.inf

    def pop(self) -> TimedStep | None:
        """Remove the next step, and return it; None at the end."""
        if self._next_sample is not None:
            duration_s = self._experiment.duration_s
            at_s = min(self._next_sample * self._experiment.sample_every_s, duration_s)
            if at_s <= self.next_change_s:
                self._next_sample = self._next_sample + 1 if at_s < duration_s else None
                return TimedStep(at_s, StepKind.MEASURE)
        return self._changes.popleft() if self._changes else None

    def skip(self, lasting_s: float) -> None:
        """Drop the measurements of skipped time, which is a multiple of their interval."""
        if self._next_sample is not None:
            self._next_sample += round(lasting_s / self._experiment.sample_every_s)


def changes_of(experiment: Experiment, faults: Iterable[PlannedFault]) -> list[TimedStep]:
    """Return the steps of ``faults`` and of the requests, in their order."""
    steps = []
    for number, fault in enumerate(faults):
        steps.append(TimedStep(fault.at_s, StepKind.INJECT, number, fault=fault))
        if fault.has_duration and not fault.to_the_end:
            ends_s = fault.at_s + fault.lasts_s
            steps.append(TimedStep(ends_s, StepKind.HEAL, number, fault=fault))
    for number, order in enumerate(experiment.orders):
        steps.append(TimedStep(order.at_s, StepKind.REQUEST, number, order=order))
    return sorted(steps, key=lambda step: (step.at_s, step.kind, step.number))
