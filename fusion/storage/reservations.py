"""Persistent reservations of a shared volume, after those of SCSI."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import NamedTuple

from fusion.errors import InvalidInput, ReservationConflict
from fusion.vms.states import vm_id

MAX_KEY = (1 << 64) - 1

#: Key by which a VM preempts all others, where all registered VMs are holders.
ALL_OTHERS = 0


class ReservationType(StrEnum):
    """Type of a reservation: those whom it admits write; with an exclusive one only they read."""

    WRITE_EXCLUSIVE = "write-exclusive"
    EXCLUSIVE = "exclusive"
    WRITE_EXCLUSIVE_REGISTERED = "write-exclusive-registered"
    EXCLUSIVE_REGISTERED = "exclusive-registered"
    WRITE_EXCLUSIVE_REGISTRANTS_ONLY = "write-exclusive-registrants-only"
    EXCLUSIVE_REGISTRANTS_ONLY = "exclusive-registrants-only"

    @property
    def for_registered(self) -> bool:
        """Return whether all registered VMs are holders."""
        return self in (self.WRITE_EXCLUSIVE_REGISTERED, self.EXCLUSIVE_REGISTERED)

    @property
    def admits_registered(self) -> bool:
        """Return whether all registered VMs write, holders or not."""
        return self not in (self.WRITE_EXCLUSIVE, self.EXCLUSIVE)

    @property
    def excludes_reads(self) -> bool:
        return self in (self.EXCLUSIVE, self.EXCLUSIVE_REGISTERED, self.EXCLUSIVE_REGISTRANTS_ONLY)


class Action(StrEnum):
    """Kind of a reservation command."""

    REGISTER = "register"
    UNREGISTER = "unregister"
    RESERVE = "reserve"
    RELEASE = "release"
    PREEMPT = "preempt"
    CLEAR = "clear"


class ReservationCommand(NamedTuple):
    """Command of a guest; ``key`` is the one that it registers, or preempts."""

    action: Action
    key: int = 0
    type: ReservationType | None = None

    def check(self) -> None:
        """Raise ``InvalidInput`` if the command lacks what its action needs."""
        if not 0 <= self.key <= MAX_KEY or (self.action is Action.REGISTER and not self.key):
            raise InvalidInput("key: must be from 1 to 2^64 - 1")
        if self.action is Action.RESERVE and self.type is None:
            raise InvalidInput(f"type: must be one of {', '.join(ReservationType)}")


@dataclass(frozen=True, slots=True)
class Reservation:
    """Keys of the registered VMs, by their numbers, and the reservation if it has a ``type``.

    ``holder`` is 0 unless one VM alone holds it. One that is not registered has lost the volume
    while others had it.
    """

    keys: Mapping[int, int] = field(default_factory=dict)
    type: ReservationType | None = None
    holder: int = 0
    holder_key: int = 0

    def holds(self, vm: int) -> bool:
        if self.type is None or vm not in self.keys:
            return False
        return self.type.for_registered or vm == self.holder

    def may_write(self, vm: int) -> bool:
        if self.type is None:
            return True
        return vm in self.keys and (self.type.admits_registered or vm == self.holder)

    def may_read(self, vm: int) -> bool:
        return self.type is None or not self.type.excludes_reads or self.may_write(vm)

    def depends_on(self, vm: int) -> bool:
        """Return whether ``vm`` is the last holder."""
        return self.holds(vm) and (vm == self.holder or len(self.keys) == 1)

    def conflict(self, vm: int, verb: str) -> ReservationConflict:
        """Return the error for a VM that the reservation does not allow to do ``verb``."""
        holders = f"VM {vm_id(self.holder)} has" if self.holder else "the registered VMs have"
        return ReservationConflict(
            f"VM {vm_id(vm)} cannot {verb} because {holders} a reservation of type {self.type}"
        )

    def after(self, vm: int, command: ReservationCommand) -> Reservation:
        """Return the state after a command of ``vm``.

        Raises ``InvalidInput`` and ``ReservationConflict``.
        """
        command.check()
        action, key, wanted = command
        if action is Action.REGISTER:
            holder_key = key if vm == self.holder else self.holder_key
            return replace(self, keys={**self.keys, vm: key}, holder_key=holder_key)
        if action is Action.UNREGISTER:
            rest = self.without(vm)
            return Reservation(rest.keys) if self.depends_on(vm) else rest
        if vm not in self.keys:
            raise ReservationConflict(
                f"VM {vm_id(vm)} cannot {action} because it is not registered"
            )
        if action is Action.RESERVE:
            return self._reserved(vm, wanted)
        if action is Action.PREEMPT:
            return self._preempted(vm, key, wanted)
        if action is Action.RELEASE:
            return self._released(vm, wanted)
        return Reservation()

    def without(self, vm: int) -> Reservation:
        """Return the state without the registration of ``vm``.

        The reservation stays: in a gap, a late write of another VM would replace newer data.
        """
        return replace(self, keys={each: key for each, key in self.keys.items() if each != vm})

    def _reserved(self, vm: int, wanted: ReservationType | None) -> Reservation:
        if self.type is None or (self.holder and self.holder not in self.keys):
            return self._held_by(vm, wanted)
        if self.holds(vm) and wanted is self.type:
            return self
        raise self.conflict(vm, f"reserve {wanted}")

    def _released(self, vm: int, wanted: ReservationType | None) -> Reservation:
        if not self.holds(vm):
            return self
        if wanted not in (None, self.type):
            raise self.conflict(vm, f"release {wanted}")
        return Reservation(self.keys)

    def _preempted(self, vm: int, key: int, wanted: ReservationType | None) -> Reservation:
        if key == ALL_OTHERS:
            if self.type is None or not self.type.for_registered:
                raise ReservationConflict(
                    f"VM {vm_id(vm)} cannot preempt key 0: that requires a reservation held by "
                    "all registered VMs"
                )
            return Reservation({vm: self.keys[vm]})._held_by(vm, wanted or self.type)
        keys = {each: its for each, its in self.keys.items() if each == vm or its != key}
        rest = replace(self, keys=keys)
        if key == self.holder_key:  # also its own: so a holder changes the type without a gap
            return rest._held_by(vm, wanted or self.type)
        if len(keys) == len(self.keys):
            raise ReservationConflict(
                f"VM {vm_id(vm)} cannot preempt because no other VM has key {key:#x}"
            )
        return rest

    def _held_by(self, vm: int, wanted: ReservationType | None) -> Reservation:
        if wanted is None or wanted.for_registered:
            return Reservation(self.keys, wanted)
        return Reservation(self.keys, wanted, vm, self.keys[vm])
