"""Roles of members, and their next step after an observation of the volume."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from enum import Enum, StrEnum, auto
from typing import NamedTuple

from fusion.availability.guest_clusters.signs import Sign
from fusion.storage.reservations import Reservation


class Role(StrEnum):
    """Role of a member, as its guest sees it."""

    JOINING = "joining"  # it is not registered, or has yet to read the volume
    STANDBY = "standby"
    ACTIVE = "active"


class VolumeObservation(NamedTuple):
    """Reservation and signs of the volume at one instant; VMs are numbers."""

    reservation: Reservation
    signs: Mapping[int, Sign]

    @property
    def takeovers(self) -> int:
        return max((sign.takeovers for sign in self.signs.values()), default=0)

    @property
    def last_active(self) -> Sign | None:
        """Sign of the member that was active last, in mode failover."""
        return max(self.signs.values(), key=lambda sign: sign.takeovers, default=None)

    def watched(self, vm: int, *, together: bool) -> dict[int, Sign | None]:
        """Return the signs of the others that ``vm`` expects to write some."""
        holder = self.reservation.holder
        writers = self.reservation.keys if together or not holder else (holder,)
        return {other: self.signs.get(other) for other in writers if other != vm}


class Verb(Enum):
    REGISTER = auto()
    RESERVE = auto()
    PREEMPT = auto()
    SERVE = auto()
    WAIT = auto()


class ReservationStep(NamedTuple):
    verb: Verb
    victim: int = 0  # of a preemption


def next_step(
    vm: int, observed: VolumeObservation, silent: Collection[int], *, together: bool
) -> ReservationStep:
    """Return the next step of ``vm``; the signs of the VMs in ``silent`` are overdue.

    No step releases the reservation: while nobody held it, late writes would pass.
    """
    reservation = observed.reservation
    if vm not in reservation.keys:
        return ReservationStep(Verb.REGISTER)
    if reservation.type is None:
        return ReservationStep(Verb.RESERVE)
    for other in observed.watched(vm, together=together):
        if other in silent:
            return ReservationStep(Verb.PREEMPT, other)
    return ReservationStep(Verb.SERVE if reservation.holds(vm) else Verb.WAIT)


class Ticket(NamedTuple):
    """Request for the turn. Of two at the same time, the lower one goes first.

    ``offset`` is the end of the log as its member knew it, so the one that wrote last waits.
    """

    offset: int
    vm: int
