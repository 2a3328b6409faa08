"""Reservations of shared volumes."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.handles.handle import Handle
from cluster.api.handles.names import name_in, optional_name
from cluster.api.handles.records import Record, Records
from cluster.api.handles.vms import Vm
from cluster.api.operations import reservations as operations
from cluster.api.operations.rows import Row
from fusion.storage.reservations import Action, ReservationType

__all__ = ["Reservation", "ReservationMember", "ReservationType"]


class ReservationMember(Record):
    """A VM attached to a shared volume."""

    vm: str
    vm_id: str
    #: None unless it has registered.
    key: int | None
    holder: bool
    #: Whether the reservation lets it write.
    writes: bool
    reads: bool


class Reservation(Handle):
    """A shared volume's keys and reservation. Each command is sent by a running VM's guest."""

    _identity = "volume"

    #: ID of the volume.
    volume: str
    #: None if there is no reservation.
    type: ReservationType | None
    #: Name of the VM that holds it; also None if all registered VMs hold it.
    holder: str | None
    members: Records[ReservationMember]

    async def _read(self, connection: Connection) -> Row:
        return await operations.read_reservation(connection, self._key)

    def register(self, vm: Vm | str, *, key: int | None = None) -> None:
        """Register a key, by default the VM's number."""
        self._send(Action.REGISTER, vm, key=key)

    def unregister(self, vm: Vm | str) -> None:
        """Remove the VM's key."""
        self._send(Action.UNREGISTER, vm)

    def reserve(self, vm: Vm | str, *, type: ReservationType | str | None = None) -> None:
        """Reserve the volume for a registered VM, by default as ``write-exclusive``."""
        self._send(Action.RESERVE, vm, kind=type)

    def release(self, vm: Vm | str, *, type: ReservationType | str | None = None) -> None:
        """Release the reservation that the VM holds."""
        self._send(Action.RELEASE, vm, kind=type)

    def preempt(
        self,
        vm: Vm | str,
        *,
        key: int | None = None,
        victim: Vm | str | None = None,
        type: ReservationType | str | None = None,
    ) -> None:
        """Remove ``key``, the ``victim``'s key or the holder's key, and take its reservation.

        If all registered VMs are holders, key 0 preempts all the others.
        """
        self._send(Action.PREEMPT, vm, key=key, kind=type, victim=victim)

    def clear(self, vm: Vm | str) -> None:
        """Remove all keys and the reservation."""
        self._send(Action.CLEAR, vm)

    def _send(
        self,
        action: Action,
        vm: Vm | str,
        *,
        key: int | None = None,
        kind: str | None = None,
        victim: Vm | str | None = None,
    ) -> None:
        order = operations.reservation_order(
            self._key,
            action,
            name_in(self._driver, vm, Vm, "vm"),
            key=key,
            kind=kind,
            victim=optional_name(self._driver, victim, Vm, "victim"),
        )
        self._driver.do(lambda it: operations.change_reservation(it, order))


COMMANDS = {"volume reservation": "Volume.reservation"}
