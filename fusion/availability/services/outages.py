"""Outages of services, calculated from the times for which their VMs gave no answer.

The outage of a service is the time without answers, weighted with the share of its users that got
none: 3 s in which a balancer still sends a third of the requests to a dead VM count as 1 s.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from fusion.availability.services.answers import ServiceAnswers
from fusion.availability.services.spec import ServiceSpec

#: Periods as (from, to), in seconds.
Periods = Sequence[tuple[float, float]]


@dataclass(frozen=True, slots=True)
class Step:
    """Period in which only a ``share`` of the users had an answer, mostly because of ``reason``."""

    from_s: float
    to_s: float
    share: float
    reason: str

    @property
    def lost_s(self) -> float:
        return (self.to_s - self.from_s) * (1.0 - self.share)


@dataclass(frozen=True, slots=True)
class Outage:
    """Outage of one service, in the order of time.

    ``degraded`` has the periods without a group that is only wanted. They are no part of it.
    """

    steps: tuple[Step, ...] = ()
    degraded: tuple[Step, ...] = ()

    @property
    def lost_s(self) -> float:
        return sum(step.lost_s for step in self.steps)

    @property
    def longest_s(self) -> float:
        """The longest time for which not everybody had an answer."""
        longest_s, began_s, ended_s = 0.0, 0.0, 0.0
        for step in self.steps:
            began_s = began_s if step.from_s == ended_s else step.from_s
            ended_s = step.to_s
            longest_s = max(longest_s, ended_s - began_s)
        return longest_s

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


def outages(
    services: Sequence[ServiceSpec], silent: Mapping[tuple[str, str], Periods], to_s: float
) -> dict[str, Outage]:
    """Return the outage of each service from 0 to ``to_s``.

    ``silent`` has the times without answers, by VM and by the traffic over which it was asked; that
    is empty for clients.
    """
    found: dict[str, Outage] = {}
    for together in _connected(services):
        asked = {(vm, group.over) for each in together for group in each.groups for vm in group.vms}
        ours = {key: silent[key] for key in asked if key in silent}
        found.update(_outages(together, ours, to_s))
    return {service.name: found[service.name] for service in services}


def _connected(services: Sequence[ServiceSpec]) -> list[list[ServiceSpec]]:
    """Return ``services`` in parts that do not need each other, which is much less to calculate."""
    part_of = {service.name: frozenset({service.name}) for service in services}
    for service in services:
        for needed in (group.service for group in service.groups if group.service):
            joined = part_of[service.name] | part_of[needed]
            part_of.update(dict.fromkeys(joined, joined))
    parts = dict.fromkeys(part_of.values())
    known = {service.name: service for service in services}
    return [[known[name] for name in sorted(part)] for part in parts]


def _outages(
    services: Sequence[ServiceSpec], silent: Mapping[tuple[str, str], Periods], to_s: float
) -> dict[str, Outage]:
    """Return the outages of services that may need each other."""
    steps: dict[str, list[Step]] = {service.name: [] for service in services}
    degraded: dict[str, list[Step]] = {service.name: [] for service in services}
    answers = ServiceAnswers(services)
    for from_s, until_s in itertools.pairwise(_cuts(services, silent, to_s)):
        since_s = {
            key: began_s
            for key, periods in silent.items()
            for began_s, ended_s in periods
            if began_s <= from_s < ended_s
        }
        for name, found in answers.at(from_s, since_s).items():
            if found.share < 1.0:
                steps[name].append(Step(from_s, until_s, found.share, found.reason))
            if found.degraded:
                degraded[name].append(Step(from_s, until_s, 1.0, found.missing))
    return {name: Outage(_joined(steps[name]), _joined(degraded[name])) for name in steps}


def _cuts(
    services: Sequence[ServiceSpec], silent: Mapping[tuple[str, str], Periods], to_s: float
) -> list[float]:
    """Return all instants at which the share of a service can change."""
    takeovers_s: dict[tuple[str, str], set[float]] = {}
    for group in (group for service in services for group in service.groups):
        for vm in group.vms:
            takeovers_s.setdefault((vm, group.over), set()).add(group.takeover_s)
    edges = {
        at_s
        for key, periods in silent.items()
        for from_s, until_s in periods
        for at_s in (
            until_s,
            *(from_s + takeover_s for takeover_s in (0.0, *takeovers_s.get(key, ()))),
        )
    }
    return sorted({0.0, to_s, *(at_s for at_s in edges if 0.0 < at_s < to_s)})


def _joined(steps: Iterable[Step]) -> tuple[Step, ...]:
    """Return ``steps`` with those in one that follow each other and do not differ."""
    found: list[Step] = []
    for step in steps:
        last = found[-1] if found else None
        if (
            last is not None
            and last.to_s == step.from_s
            and (last.share, last.reason)
            == (
                step.share,
                step.reason,
            )
        ):
            found[-1] = Step(last.from_s, step.to_s, step.share, step.reason)
        else:
            found.append(step)
    return tuple(found)
