"""Durable memory images of an array, in its database."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from cluster.roles.storage.write_batch import WriteBatch
from fusion.storage.memory_images import Dropped, MemoryImageKey

IMAGE_TABLES = """
CREATE TABLE memories (
    number INTEGER PRIMARY KEY, datastore TEXT NOT NULL, total_parts INTEGER NOT NULL
);
CREATE TABLE memory_parts (
    memory INTEGER NOT NULL, part INTEGER NOT NULL, stored_bytes INTEGER NOT NULL,
    data BLOB NOT NULL, PRIMARY KEY (memory, part)
);
CREATE TABLE memory_images (
    vm INTEGER NOT NULL, epoch INTEGER NOT NULL, memory INTEGER NOT NULL, PRIMARY KEY (vm, epoch)
) WITHOUT ROWID;
"""

SNAPSHOT_MEMORY_TABLES = """
CREATE TABLE snapshot_memories (
    vm INTEGER NOT NULL, snapshot INTEGER NOT NULL, memory INTEGER NOT NULL,
    PRIMARY KEY (vm, snapshot)
) WITHOUT ROWID;
"""


class StoredPart(NamedTuple):
    """Part of a memory image; it takes ``stored_bytes`` of its datastore."""

    number: int
    stored_bytes: int
    data: bytes


class MemoryImageStore:
    """Tables of memory images. Writes belong into the transaction of the array's store."""

    def __init__(self, connection: sqlite3.Connection, batch: WriteBatch) -> None:
        self._connection = connection
        self._batch = batch

    def write(
        self, number: int, datastore: str, total_parts: int, parts: Iterable[StoredPart]
    ) -> None:
        """Write parts of a memory; existing ones are replaced."""
        self._batch.add(
            "INSERT OR REPLACE INTO memories VALUES (?, ?, ?)", [(number, datastore, total_parts)]
        )
        self._batch.add(
            "INSERT OR REPLACE INTO memory_parts VALUES (?, ?, ?, ?)",
            [(number, part, size_bytes, bytearray(data)) for part, size_bytes, data in parts],
        )

    def assign(self, key: MemoryImageKey, number: int) -> None:
        """Make a memory the image of a VM at an epoch, or in a snapshot."""
        vm_number, epoch, snapshot = key
        table = "memory_images" if epoch else "snapshot_memories"
        row = vm_number, epoch or snapshot, number
        self._batch.add(f"INSERT OR REPLACE INTO {table} VALUES (?, ?, ?)", [row])

    def delete(self, dropped: Dropped) -> None:
        """Delete names of memories, and the memories that have none left."""
        for vm_number, epoch, snapshot in dropped.keys:
            if epoch:
                where, row = "memory_images WHERE vm = ? AND epoch = ?", (vm_number, epoch)
            else:
                where, row = (
                    "snapshot_memories WHERE vm = ? AND snapshot = ?",
                    (vm_number, snapshot),
                )
            self._batch.add(f"DELETE FROM {where}", [row])
        rows = [(image.number,) for image in dropped.images]
        self._batch.add("DELETE FROM memory_parts WHERE memory = ?", rows)
        self._batch.add("DELETE FROM memories WHERE number = ?", rows)

    def memories(self) -> list[tuple[int, str, int]]:
        """Return all memories as (number, datastore, total parts)."""
        return self._connection.execute("SELECT * FROM memories ORDER BY number").fetchall()

    def part_sizes(self) -> Iterator[tuple[int, int, int]]:
        """Iterate over all parts as (memory, part, bytes)."""
        return self._connection.execute(
            "SELECT memory, part, stored_bytes FROM memory_parts ORDER BY memory, part"
        )

    def names(self) -> list[tuple[MemoryImageKey, int]]:
        """Return the names of all images, each with the number of its memory."""
        rows = self._connection.execute(
            "SELECT vm, epoch, 0, memory FROM memory_images "
            "UNION ALL SELECT vm, 0, snapshot, memory FROM snapshot_memories ORDER BY 1, 2, 3"
        )
        return [(MemoryImageKey(*key), number) for *key, number in rows]

    def part(self, number: int, part: int) -> StoredPart:
        """Return a part of a memory that has it."""
        self._batch.flush()  # so that earlier writes of the transaction are visible
        row = self._connection.execute(
            "SELECT part, stored_bytes, data FROM memory_parts WHERE memory = ? AND part = ?",
            (number, part),
        ).fetchone()
        return StoredPart(*row)
