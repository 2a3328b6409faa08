"""Snapshots of VMs."""

from __future__ import annotations

from collections.abc import Iterator
from enum import StrEnum
from functools import partial
from typing import Literal, overload

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.handles.handle import Collection, Handle
from cluster.api.handles.tasks import Task
from cluster.api.handles.vm_life_cycle import VmHandle
from cluster.api.operations import vm_snapshots as operations
from cluster.api.operations.rows import Row
from cluster.api.worlds.driver import Driver

__all__ = ["Snapshot", "SnapshotState", "Snapshots"]


class SnapshotState(StrEnum):
    """State of a snapshot."""

    CREATING = "creating"
    READY = "ready"
    RESTORING = "restoring"
    DELETING = "deleting"


class Snapshot(Handle):
    """A VM snapshot."""

    state: SnapshotState
    taken_s: float
    #: None while an array isn't responding.
    stored_bytes: int | None
    #: Name of its parent snapshot.
    parent: str | None
    #: Whether it includes the VM's memory.
    memory: bool
    #: Whether the guest had flushed all its data.
    consistent: bool
    #: Whether the VM's current state is based on it.
    current: bool

    def __init__(self, driver: Driver, row: Row, vm: VmHandle) -> None:
        super().__init__(driver, row)
        self._vm = vm
        self._key = f"{vm._key}/{self._name}"  # as sources of templates are written

    async def _read(self, connection: Connection) -> Row:
        return await Snapshots(self._vm)._find(connection, self._name)

    def restore(self, *, without_memory: bool = False, wait: bool = True) -> Task:
        """Revert the VM to it. With memory, the VM resumes from there; otherwise stop it first."""
        order = partial(operations.restore_snapshot, name=self._name, without_memory=without_memory)
        return self._vm._order(order, wait)

    def delete(self, *, wait: bool = True) -> Task:
        """Delete the snapshot; its VM and the other snapshots aren't affected."""
        return self._vm._order(partial(operations.delete_snapshot, name=self._name), wait)


class Snapshots(Collection[Snapshot]):
    """A VM's snapshots, by name, oldest first."""

    _handle, _noun = Snapshot, "snapshot"

    def __init__(self, vm: VmHandle) -> None:
        super().__init__(vm._driver)
        self._vm = vm

    async def _read(self, connection: Connection) -> list[Row]:
        await self._vm._find(connection)
        return await operations.list_snapshots(connection, self._vm._key)

    def __getitem__(self, name: str | Snapshot) -> Snapshot:
        if isinstance(name, Handle):
            return self._member(name)
        find = partial(self._find, name=values.text(name, self._noun))
        return Snapshot(self._driver, self._driver.read(find), self._vm)

    def __iter__(self) -> Iterator[Snapshot]:
        return (Snapshot(self._driver, row, self._vm) for row in self._driver.read(self._read))

    def _has(self, handle: Handle) -> bool:
        return any(each == handle for each in self)

    def __repr__(self) -> str:
        return f"<Snapshots of {self._vm}>"


class VmWithSnapshots(VmHandle):
    """Part of ``Vm``."""

    @overload
    def snapshot(
        self, name: str, *, memory: bool = ..., consistent: bool = ..., wait: Literal[True] = ...
    ) -> Snapshot: ...

    @overload
    def snapshot(
        self, name: str, *, memory: bool = ..., consistent: bool = ..., wait: Literal[False]
    ) -> Task: ...

    def snapshot(
        self, name: str, *, memory: bool = False, consistent: bool = False, wait: bool = True
    ) -> Snapshot | Task:
        """Take a snapshot of its disks, and of its ``memory`` if it is running.

        With ``consistent``, the guest flushes unwritten data first.
        """
        values.text(name, "name")
        order = partial(operations.create_snapshot, name=name, memory=memory, consistent=consistent)
        task = self._order(order, wait)
        return Snapshot(self._driver, {"name": name}, self) if wait else task

    @property
    def snapshots(self) -> Snapshots:
        """Its snapshots."""
        return Snapshots(self)


COMMANDS = {
    "vm snapshot create": "Vm.snapshot",
    "vm snapshot restore": "Snapshot.restore",
    "vm snapshot delete": "Snapshot.delete",
    "vm snapshot list": "Vm.snapshots",
}
