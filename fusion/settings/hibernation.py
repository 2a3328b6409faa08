"""Plan by which a VM hibernates and wakes: at times of the week, when idle, and at a request."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from fusion.base.violation import Violation
from fusion.errors import InvalidInput
from fusion.units import format_duration

DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
DAY_MINUTES = 24 * 60
WEEK_MINUTES = len(DAYS) * DAY_MINUTES
_WEEK_S = 60.0 * WEEK_MINUTES

#: Least time after which an idle VM hibernates: shorter pauses are part of normal work.
LEAST_IDLE_S = 60.0

#: Time for which a missed hibernation is made up for, where the plan has no wakes that end it.
WINDOW_S = 3600.0

_TIME = re.compile(r"(?:([a-z]{3})(?:-([a-z]{3}))?\s+)?([0-9]{1,2}):([0-9]{2})", re.ASCII)


class WakeOnRequest(StrEnum):
    """Hibernated VMs that the first request of a client wakes."""

    NO = "no"
    YES = "yes"  # unless an operator has hibernated the VM by command
    ALWAYS = "always"


@dataclass(frozen=True, slots=True)
class HibernationPlan:
    """Times in minutes since Monday, 00:00, in rising order.

    A VM is idle while its load is below ``idle_percent`` of its processors. After ``idle_s`` of it
    the VM hibernates; 0: never.
    """

    at: tuple[int, ...] = ()
    wake_at: tuple[int, ...] = ()
    idle_s: float = 0.0
    idle_percent: float = 5.0
    wake_on_request: WakeOnRequest = WakeOnRequest.NO

    @property
    def scheduled(self) -> bool:
        """Return whether it has times."""
        return bool(self.at or self.wake_at)


#: The plan of VMs that have none.
NO_PLAN = HibernationPlan()


@dataclass(frozen=True, slots=True, order=True)
class Turn:
    """Emulated instant at which a plan has VMs hibernate or wake."""

    at_s: float
    wakes: bool


def last_turn(plan: HibernationPlan, starts_at: datetime, until_s: float) -> Turn | None:
    """Return the last turn of ``plan`` up to ``until_s``. It may be before the launch."""
    found = (
        Turn(first_s + math.floor((until_s - first_s) / _WEEK_S) * _WEEK_S, wakes)
        for first_s, wakes in _first_turns(plan, starts_at)
    )
    return max(found, default=None)


def next_turn(plan: HibernationPlan, starts_at: datetime, after_s: float) -> Turn | None:
    """Return the first turn of ``plan`` after ``after_s``."""
    found = (
        Turn(first_s + (math.floor((after_s - first_s) / _WEEK_S) + 1) * _WEEK_S, wakes)
        for first_s, wakes in _first_turns(plan, starts_at)
    )
    return min(found, default=None)


def missed_turn(
    plan: HibernationPlan, starts_at: datetime, since_s: float, now_s: float
) -> Turn | None:
    """Return the turn after ``since_s`` that VMs should follow now, if there is one.

    That is the last one: a wake in any case, a hibernation while its window lasts.
    """
    turn = last_turn(plan, starts_at, now_s)
    if turn is None or turn.at_s <= since_s:
        return None
    lasts = turn.wakes or bool(plan.wake_at) or now_s - turn.at_s <= WINDOW_S
    return turn if lasts else None


def _first_turns(plan: HibernationPlan, starts_at: datetime) -> Iterator[tuple[float, bool]]:
    """Yield an instant of each time of ``plan``, and whether VMs wake then."""
    day_s = starts_at.hour * 3600.0 + starts_at.minute * 60.0 + starts_at.second
    began_s = starts_at.weekday() * 60.0 * DAY_MINUTES + day_s + starts_at.microsecond / 1e6
    for minutes, wakes in ((plan.at, False), (plan.wake_at, True)):
        for minute in minutes:
            yield 60.0 * minute - began_s, wakes


def parse_times(texts: Iterable[str]) -> tuple[int, ...]:
    """Return the minutes of times such as ``20:00``, ``sat 9:00`` or ``mon-fri 7:30``.

    Raises ``InvalidInput``.
    """
    return tuple(sorted({minute for text in texts for minute in _minutes(text)}))


def _minutes(text: str) -> Iterator[int]:
    found = _TIME.fullmatch(text.strip().lower())
    if found is not None:
        first, last, hour, minute = found.groups()
        first, last = first or DAYS[0], last or first or DAYS[-1]
        if first in DAYS and last in DAYS and int(hour) < 24 and int(minute) < 60:
            begin, end = DAYS.index(first), DAYS.index(last)
            for day in range(begin, end + 1 if end >= begin else end + 1 + len(DAYS)):
                yield day % len(DAYS) * DAY_MINUTES + int(hour) * 60 + int(minute)
            return
    raise InvalidInput(f"{text[:40]!r} is not a valid time; use the form 20:00 or mon-fri 7:30")


def format_times(minutes: Sequence[int]) -> str:
    """Return the text of times, such as ``mon-fri 7:30, sat 9:00``."""
    days: dict[int, list[int]] = {}
    for minute in minutes:
        days.setdefault(minute % DAY_MINUTES, []).append(minute // DAY_MINUTES)
    return ", ".join(
        f"{run}{time // 60}:{time % 60:02d}" for time, on in days.items() for run in _runs(on)
    )


def _runs(days: Sequence[int]) -> Iterator[str]:
    """Yield the names of days in a row, such as ``mon-fri ``; nothing for all of them."""
    if len(days) == len(DAYS):
        yield ""
        return
    first = last = days[0]
    for day in (*days[1:], len(DAYS) + 1):
        if day != last + 1:
            yield f"{DAYS[first]} " if first == last else f"{DAYS[first]}-{DAYS[last]} "
            first = day
        last = day


def format_plan(plan: HibernationPlan) -> str:
    """Return a phrase that describes ``plan``."""
    parts = []
    if plan.at:
        parts.append(f"hibernates {format_times(plan.at)}")
    if plan.idle_s:
        idle = format_duration(plan.idle_s)
        parts.append(f"hibernates after {idle} below {plan.idle_percent:g} % load")
    if plan.wake_at:
        parts.append(f"wakes {format_times(plan.wake_at)}")
    if plan.wake_on_request is not WakeOnRequest.NO:
        always = plan.wake_on_request is WakeOnRequest.ALWAYS
        parts.append("wakes on request" + (", even if hibernated manually" if always else ""))
    return "; ".join(parts) or "none"


def plan_violations(plan: HibernationPlan, *, gpu: bool) -> Iterator[Violation]:
    """Yield the rules that ``plan`` breaks, for a VM that has a ``gpu`` or not."""
    if gpu and (plan.at or plan.idle_s):
        yield Violation(
            "hibernation",
            "a VM with a passthrough GPU can't hibernate",
            "remove one of the two settings",
        )
    both = sorted({*plan.at} & {*plan.wake_at})
    if both:
        yield Violation(
            "hibernation.wake_at",
            f"{format_times(both)} is also a hibernation time",
            "choose another time",
        )
    if not all(0 <= minute < WEEK_MINUTES for minute in (*plan.at, *plan.wake_at)):
        yield Violation(
            "hibernation.at", "a time falls outside the week", "minutes must be below 10080"
        )
    if plan.idle_s and not LEAST_IDLE_S <= plan.idle_s < math.inf:
        yield Violation(
            "hibernation.idle",
            f"an idle time of {plan.idle_s:g} s is too short",
            f"must be at least {format_duration(LEAST_IDLE_S)}",
        )
    if not 0 < plan.idle_percent <= 100:
        yield Violation(
            "hibernation.idle_load",
            f"{plan.idle_percent:g} % is not a valid load",
            "use a value such as 5%",
        )
