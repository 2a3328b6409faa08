"""Outages of services in a period, from their states.

The outage of a service is the time without answers, weighted with the share of its users that got
none: 3 s in which a balancer still sends a third of the requests to a dead VM count as 1 s.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

from fusion.availability.services.silences import Silences
from fusion.availability.services.states import ServiceState, State
from fusion.availability.services.tracker import ServiceTracker
from fusion.settings.services import ServiceSpec


@dataclass(frozen=True, slots=True)
class OutagePeriod:
    """Period in which only a ``share`` of the users had an answer, mostly because of ``reason``."""

    from_s: float
    to_s: float
    share: float
    reason: str
    #: Members of that group that answered, but reached too few others, or only poorly.
    cut_off: tuple[str, ...] = ()

    @property
    def lost_s(self) -> float:
        return (self.to_s - self.from_s) * (1.0 - self.share)


@dataclass(frozen=True, slots=True)
class Outage:
    """Outage of one service, in the order of time.

    ``degraded`` has the periods without a group that is only wanted, and ``unmeasured`` those
    in which its state is unknown. They are no part of it.
    """

    steps: tuple[OutagePeriod, ...] = ()
    degraded: tuple[OutagePeriod, ...] = ()
    unmeasured: tuple[OutagePeriod, ...] = ()

    @staticmethod
    def of(states: Sequence[ServiceState], zero_s: float, lasts_s: float) -> Outage:
        """Return the outage in the ``lasts_s`` after ``zero_s``, from which its instants count."""
        steps, degraded, unmeasured = (
            list[OutagePeriod](),
            list[OutagePeriod](),
            list[OutagePeriod](),
        )
        states = [ServiceState(at_s=-math.inf), *states]
        ends_s = [*(each.at_s for each in states[1:]), math.inf]
        for each, end_s in zip(states, ends_s, strict=True):
            from_s, to_s = max(each.at_s - zero_s, 0.0), min(end_s - zero_s, lasts_s)
            if from_s >= to_s:
                continue
            if each.state is State.UNKNOWN:
                extend(
                    unmeasured, OutagePeriod(from_s, to_s, each.share, each.reason, each.cut_off)
                )
            elif each.state.is_outage:
                extend(steps, OutagePeriod(from_s, to_s, each.share, each.reason, each.cut_off))
            if each.missing:
                extend(degraded, OutagePeriod(from_s, to_s, 1.0, each.missing))
        return Outage(tuple(steps), tuple(degraded), tuple(unmeasured))

    @property
    def unmeasured_s(self) -> float:
        return sum((step.to_s - step.from_s for step in self.unmeasured), 0.0)

    @property
    def lost_s(self) -> float:
        return sum(step.lost_s for step in self.steps)

    @property
    def longest_s(self) -> float:
        """The longest time for which not everybody had an answer."""
        return max((it.steps[-1].to_s - it.steps[0].from_s for it in self.split()), default=0.0)

    def split(self) -> list[Outage]:
        """Return each uninterrupted series of its steps, the oldest first."""
        series: list[list[OutagePeriod]] = []
        for step in self.steps:
            if not series or series[-1][-1].to_s != step.from_s:
                series.append([])
            series[-1].append(step)
        return [Outage(tuple(steps)) for steps in series]

    @property
    def degraded_s(self) -> float:
        return sum(step.to_s - step.from_s for step in self.degraded)

    def within(self, from_s: float, to_s: float) -> float:
        """Return the part of ``lost_s`` in a period."""
        return sum(
            max(min(step.to_s, to_s) - max(step.from_s, from_s), 0.0) * (1.0 - step.share)
            for step in self.steps
        )

    @property
    def reason(self) -> str:
        """The group to which most of the time is due; empty without an outage."""
        lost: dict[str, float] = {}
        for step in self.steps:
            lost[step.reason] = lost.get(step.reason, 0.0) + step.lost_s
        return max(lost, key=lambda reason: lost[reason], default="")


def outages(services: Sequence[ServiceSpec], silences: Silences, to_s: float) -> dict[str, Outage]:
    """Return the outage of each service from 0 to ``to_s``, if all ``silences`` are known."""
    first = {service.name: ServiceState(has_answered=True) for service in services}
    changes = ServiceTracker(services).changes(first, silences, 0.0, to_s)
    return {name: Outage.of(changes.get(name, ()), 0.0, to_s) for name in first}


def downtime_steps(states: Sequence[ServiceState]) -> tuple[OutagePeriod, ...]:
    """Return the steps of all outages in the ``states`` of a service; an open one has no end."""
    return Outage.of(states, 0.0, math.inf).steps


def extend(steps: list[OutagePeriod], step: OutagePeriod) -> None:
    """Append ``step``, or extend the last one by it if they touch and do not differ."""
    if steps and replace(steps[-1], from_s=steps[-1].to_s, to_s=step.to_s) == step:
        step = replace(step, from_s=steps.pop().from_s)
    steps.append(step)
