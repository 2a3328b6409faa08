"""Stored shares that volumes have of the data of the launch."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable

from cluster.roles.storage.write_batch import WriteBatch
from fusion.base.volume_id import VolumeId
from fusion.storage.volumes import Disk

# The first share adds the table, so that other arrays send nothing more to their standbys.
_TABLE = """CREATE TABLE IF NOT EXISTS used_data (
    vm INTEGER NOT NULL, position INTEGER NOT NULL, size_bytes INTEGER NOT NULL,
    origin TEXT NOT NULL, PRIMARY KEY (vm, position)
)"""


class UsedDataStore:
    """The share of each volume, and its origin: the datastore that had it at the launch.

    A row outlasts its volume, or else a restart would give the data back to that datastore.
    """

    def __init__(self, connection: sqlite3.Connection, transaction: WriteBatch) -> None:
        self._connection = connection
        self._transaction = transaction

    def add(self, volumes: Iterable[tuple[int, Disk]]) -> None:
        """Write the shares of volumes."""
        rows = [
            (vm, disk.index, disk.data_bytes, disk.datastore)
            for vm, disk in volumes
            if disk.thin and disk.data_bytes
        ]
        if rows:
            self._transaction.add(_TABLE, [()])
            self._transaction.add("INSERT OR IGNORE INTO used_data VALUES (?, ?, ?, ?)", rows)

    def by_volume(self) -> dict[VolumeId, int]:
        if not self._has_table():
            return {}
        rows = self._connection.execute("SELECT vm, position, size_bytes FROM used_data")
        return {VolumeId(vm, index): size_bytes for vm, index, size_bytes in rows}

    def by_origin(self) -> dict[str, int]:
        if not self._has_table():
            return {}
        question = "SELECT origin, sum(size_bytes) FROM used_data GROUP BY origin"
        return dict(self._connection.execute(question))

    def _has_table(self) -> bool:
        found = self._connection.execute("SELECT 1 FROM sqlite_master WHERE name = 'used_data'")
        return bool(found.fetchall())
