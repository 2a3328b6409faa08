"""Snapshots of single volumes."""

from __future__ import annotations

from functools import partial

from cluster.api.connection import Connection
from cluster.api.handles.handle import Collection, Handle
from cluster.api.handles.tasks import Task, submitted
from cluster.api.handles.vm_snapshots import SnapshotState
from cluster.api.operations import volumes as operations
from cluster.api.operations.rows import Row
from cluster.api.worlds.driver import Driver

__all__ = ["VolumeSnapshot", "VolumeSnapshots"]


class VolumeSnapshot(Handle):
    """A snapshot of a single volume."""

    #: ID of its volume.
    volume: str
    volume_name: str | None
    state: SnapshotState
    taken_s: float
    size_bytes: int
    #: None while its array isn't responding.
    stored_bytes: int | None

    def __init__(self, driver: Driver, row: Row) -> None:
        super().__init__(driver, row)
        self._volume: str = row["volume"]
        self._key = f"{self._volume}/{self._name}"  # as sources of volumes are written

    async def _read(self, connection: Connection) -> Row:
        return await VolumeSnapshots(self._driver, self._volume)._find(connection, self._name)

    def delete(self, *, wait: bool = True) -> Task:
        """Delete the snapshot; its volume and the other snapshots aren't affected."""
        order = partial(operations.delete_volume_snapshot, volume=self._volume, name=self._name)
        return submitted(self._driver, order, wait)


class VolumeSnapshots(Collection[VolumeSnapshot]):
    """A volume's snapshots, by name, oldest first."""

    _handle, _noun = VolumeSnapshot, "snapshot"

    def __init__(self, driver: Driver, volume: str) -> None:
        super().__init__(driver)
        self._volume = volume

    async def _read(self, connection: Connection) -> list[Row]:
        return await operations.list_volume_snapshots(connection, self._volume)

    def _has(self, handle: Handle) -> bool:
        return any(each == handle for each in self)

    def __repr__(self) -> str:
        return f"<VolumeSnapshots of {self._volume}>"


COMMANDS = {
    "volume snapshot create": "Volume.snapshot",
    "volume snapshot delete": "VolumeSnapshot.delete",
    "volume snapshot list": "Volume.snapshots",
}
