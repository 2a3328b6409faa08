"""Outages of services that have ended recently, which the level of health doesn't show.

An outage is mentioned until ``RECENT_S`` after its end, with its downtime inside that period.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from fusion.availability.services.outages import Outage, OutagePeriod
from fusion.units import format_count

#: Time after its end for which an outage is mentioned.
RECENT_S = 600.0

#: Most lines of a view. With more services, the last line counts the rest.
MOST_LINES = 3


@dataclass(frozen=True, slots=True)
class EndedOutage:
    """One uninterrupted outage of a service."""

    service: str
    lost_s: float
    ended_s: float
    steps: tuple[OutagePeriod, ...] = field(default=(), compare=False)

    def as_of(self, now_s: float) -> EndedOutage:
        """Return it with only the downtime of the ``RECENT_S`` before ``now_s``."""
        return replace(self, lost_s=Outage(self.steps).within(now_s - RECENT_S, self.ended_s))

    @property
    def expires_s(self) -> float:
        """The instant from which it isn't recent any more."""
        return self.ended_s + RECENT_S


@dataclass(frozen=True, slots=True)
class RecentOutages:
    """Totals of the recent outages of one service."""

    service: str
    count: int
    lost_s: float
    last_ended_s: float


class OutageLine(NamedTuple):
    """A heading, to which a view adds the downtime and the time since the last outage ended."""

    heading: str
    lost_s: float
    ended_s: float


def ended_outages(downtimes: Mapping[str, Sequence[OutagePeriod]]) -> Iterator[EndedOutage]:
    """Yield the outages in the ``downtimes`` of services. One that ends at infinity still lasts."""
    for service, steps in downtimes.items():
        for outage in Outage(tuple(steps)).split():
            ended_s = outage.steps[-1].to_s
            if math.isfinite(ended_s):
                yield EndedOutage(service, outage.lost_s, ended_s, outage.steps)


def totals_by_service(outages: Iterable[EndedOutage]) -> tuple[RecentOutages, ...]:
    """Return the totals of each service, the one with the most downtime first."""
    by_service: dict[str, list[EndedOutage]] = {}
    for outage in outages:
        by_service.setdefault(outage.service, []).append(outage)
    totals = (
        RecentOutages(name, len(own), sum(it.lost_s for it in own), max(it.ended_s for it in own))
        for name, own in by_service.items()
    )
    return tuple(sorted(totals, key=lambda each: (-round(each.lost_s, 1), each.service)))


def describe_outages(recent: Sequence[RecentOutages]) -> list[OutageLine]:
    """Return at most ``MOST_LINES`` lines about the result of ``totals_by_service``."""
    named = len(recent) if len(recent) <= MOST_LINES else MOST_LINES - 1
    lines = [_line(each.service, [each]) for each in recent[:named]]
    if others := recent[named:]:
        lines.append(_line(f"{len(others):,} more services", others))
    return lines


def _line(subject: str, services: Sequence[RecentOutages]) -> OutageLine:
    count = sum(each.count for each in services)
    return OutageLine(
        heading=f"{subject} had {format_count(count, 'outage')} in the last {RECENT_S / 60:g} min",
        lost_s=sum(each.lost_s for each in services),
        ended_s=max(each.last_ended_s for each in services),
    )
