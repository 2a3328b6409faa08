"""The parts of an outage in which its VM is meant to be off.

A VM is meant to be off from an orderly stop, pause or hibernation until its guest works again, and
before its first boot has ended. That does not hold if the procedure that has stopped the VM also
brings it back, like a rolling maintenance or a planned failover to the other site. It ends
early if an order to start the VM fails.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple

from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage, OutageStep
from fusion.base.periods import Period, without

_ORDERLY = (DownCause.STOPPED, DownCause.SUSPENDED)


class Aim(Enum):
    """The state in which a procedure is meant to leave the VMs that it stops or starts."""

    AS_BEFORE = auto()
    OFF = auto()
    ON = auto()


class Procedure(NamedTuple):
    """An order of an operator, or a recovery at another site. ``vm`` is empty if it names none."""

    vm: str
    from_s: float
    to_s: float
    #: False if it has failed, or is under way. A VM that it has stopped is then left down.
    is_done: bool
    aim: Aim = Aim.AS_BEFORE
    #: If it names a host, it stops no VM on another one.
    host: str = ""
    #: Whether it stops all VMs of that host, also those whose guests have failed.
    stops_all: bool = False


class Intentions(NamedTuple):
    """Facts beside the guest record that show whether a VM is wanted."""

    #: Those that name the VM, and those that name none.
    procedures: Sequence[Procedure] = ()
    #: Instants at which the VRM has recorded that an operator no longer wants it to run.
    given_up_s: Sequence[float] = ()
    #: End of its lifetime by the datacenter file.
    deleted_s: float = math.inf


def off_periods(outage: GuestOutage, intentions: Intentions, *, is_start: bool) -> list[Period]:
    """Return when the VM is meant to be off. The outage ``is_start`` if it has never worked."""
    off = [(outage.from_s, _wanted_again_s(outage, outage.from_s))] if is_start else []
    for stop in _stops(outage, intentions):
        if _is_part_of_procedure(intentions.procedures, stop, _started_s(outage, stop.from_s)):
            continue
        # The shutdown of the guest belongs to its stop.
        has_failed = any(step.from_s <= stop.from_s for step in outage.failures)
        from_s = stop.from_s if has_failed else outage.from_s
        off.append((from_s, _wanted_again_s(outage, stop.from_s)))
    wanted = _after_failed_starts(outage, intentions.procedures)
    return [*without(off, wanted), (intentions.deleted_s, math.inf)]


def _stops(outage: GuestOutage, intentions: Intentions) -> Iterator[OutageStep]:
    """Yield the steps with which the VM was stopped on purpose.

    The platform also stops guests that have failed, so a stop after a failure needs an order.
    """
    failed_s = min((step.from_s for step in outage.failures), default=math.inf)
    # A container whose move has failed finishes its shutdown only to boot again.
    was_moving = outage.steps[0].cause is DownCause.STOPPED_TO_MOVE
    for step in outage.steps:
        under_way = _under_way(intentions.procedures, step)
        is_ordered = any(each.vm or each.stops_all for each in under_way)
        is_last_shutdown = step.cause is DownCause.SHUTTING_DOWN and _aims_at_off(under_way)
        is_stop = step.cause in _ORDERLY or (is_last_shutdown and not was_moving)
        if is_stop and (step.from_s < failed_s or is_ordered):
            yield step
    for at_s in intentions.given_up_s:
        if failed_s <= at_s < outage.to_s:
            yield OutageStep(at_s, DownCause.STOPPED, outage.steps[-1].host)


def _is_part_of_procedure(
    procedures: Sequence[Procedure], stop: OutageStep, started_s: float
) -> bool:
    """Return whether the procedure behind a stop was not done until the VM started again."""
    under_way = _under_way(procedures, stop)
    if _aims_at_off(under_way):
        return False
    return any(not each.is_done or each.to_s >= started_s for each in under_way)


def _under_way(procedures: Sequence[Procedure], step: OutageStep) -> list[Procedure]:
    """Return the procedures that can have caused ``step``. Those that name the VM, if any."""
    at_that_time = (each for each in procedures if each.from_s <= step.from_s <= each.to_s)
    possible = [each for each in at_that_time if each.host in ("", step.host)]
    return [each for each in possible if each.vm] or possible


def _aims_at_off(procedures: Sequence[Procedure]) -> bool:
    return any(each.aim is Aim.OFF for each in procedures)


def _after_failed_starts(outage: GuestOutage, procedures: Sequence[Procedure]) -> Iterator[Period]:
    """Yield the periods from an order that failed to start the VM until the next one to end it."""
    stops_s = [each.from_s for each in procedures if each.vm and each.aim is Aim.OFF]
    for start in procedures:
        has_failed = start.aim is Aim.ON and not start.is_done and start.to_s < math.inf
        is_needed = outage.cause_at(start.from_s) not in (None, DownCause.BOOTING)
        if has_failed and is_needed:
            later_stops_s = (at_s for at_s in stops_s if at_s > start.from_s)
            yield start.from_s, min(later_stops_s, default=math.inf)


def _started_s(outage: GuestOutage, since_s: float) -> float:
    """Return when the guest next began to boot, or else worked again."""
    boots_s = (step.from_s for step in outage.steps if step.cause is DownCause.BOOTING)
    return next((at_s for at_s in boots_s if at_s >= since_s), outage.to_s)


def _wanted_again_s(outage: GuestOutage, since_s: float) -> float:
    """Return the end of the outage, or else the first failure that has kept a start from ending."""
    started_s = _started_s(outage, since_s)
    failures_s = (step.from_s for step in outage.failures if step.from_s >= started_s)
    return next(failures_s, outage.to_s)
