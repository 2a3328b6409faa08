"""The parts of an outage in which its VM is meant to be off.

A VM is meant to be off from an orderly stop, pause or hibernation until its guest works again, and
before its first boot has ended. That does not hold if the procedure that has stopped the VM also
brings it back, like a rolling maintenance or a planned failover to the other site.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage
from fusion.base.periods import Period

_ORDERLY = (DownCause.STOPPED, DownCause.SUSPENDED)


class Procedure(NamedTuple):
    """An order of an operator, or a recovery at another site. ``vm`` is empty if it names none."""

    vm: str
    from_s: float
    to_s: float
    #: False if it has failed, or is under way. A VM that it has stopped is then left down.
    is_done: bool


class Intentions(NamedTuple):
    """Facts beside the guest record that show whether a VM is wanted."""

    #: Those that name the VM, and those that name none.
    procedures: Sequence[Procedure] = ()
    #: Instants at which the VRM has recorded that an operator no longer wants it to run.
    given_up_s: Sequence[float] = ()
    #: End of its lifetime by the datacenter file.
    deleted_s: float = math.inf


def off_periods(outage: GuestOutage, intentions: Intentions, *, is_start: bool) -> Iterator[Period]:
    """Yield when the VM is meant to be off. The outage ``is_start`` if it has never worked."""
    yield intentions.deleted_s, math.inf
    if is_start:
        yield outage.from_s, _wanted_again_s(outage, outage.from_s)
    for stopped_s in _stops_s(outage, intentions):
        started_s = _started_s(outage, stopped_s)
        if _is_part_of_procedure(intentions.procedures, stopped_s, started_s):
            continue
        # The shutdown of the guest belongs to its stop.
        has_failed = any(step.from_s <= stopped_s for step in outage.failures)
        yield stopped_s if has_failed else outage.from_s, _wanted_again_s(outage, stopped_s)


def _stops_s(outage: GuestOutage, intentions: Intentions) -> Iterator[float]:
    """Yield the instants at which the VM was stopped on purpose.

    The platform also stops guests that have failed, so a stop after a failure needs an order.
    """
    failed_s = min((step.from_s for step in outage.failures), default=math.inf)
    for step in outage.steps:
        if step.cause not in _ORDERLY:
            continue
        is_ordered = any(each.vm for each in _under_way(intentions.procedures, step.from_s))
        if step.from_s < failed_s or is_ordered:
            yield step.from_s
    yield from (at_s for at_s in intentions.given_up_s if failed_s <= at_s < outage.to_s)


def _is_part_of_procedure(
    procedures: Sequence[Procedure], stopped_s: float, started_s: float
) -> bool:
    """Return whether the procedure behind a stop was not done until the VM started again."""
    under_way = _under_way(procedures, stopped_s)
    responsible = [each for each in under_way if each.vm] or under_way
    return any(not each.is_done or each.to_s >= started_s for each in responsible)


def _under_way(procedures: Sequence[Procedure], at_s: float) -> list[Procedure]:
    return [each for each in procedures if each.from_s <= at_s <= each.to_s]


def _started_s(outage: GuestOutage, since_s: float) -> float:
    """Return when the guest next began to boot, or else worked again."""
    boots_s = (step.from_s for step in outage.steps if step.cause is DownCause.BOOTING)
    return next((at_s for at_s in boots_s if at_s >= since_s), outage.to_s)


def _wanted_again_s(outage: GuestOutage, since_s: float) -> float:
    """Return the end of the outage, or else the first failure that has kept a start from ending."""
    started_s = _started_s(outage, since_s)
    failures_s = (step.from_s for step in outage.failures if step.from_s >= started_s)
    return next(failures_s, outage.to_s)
