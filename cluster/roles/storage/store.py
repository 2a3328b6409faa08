"""Durable state of an array in SQLite: its volumes, their blocks, and the epochs."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple, Self

from cluster.roles.storage.attachment_store import ATTACHMENT_TABLES, AttachmentStore
from cluster.roles.storage.layer_store import LAYER_TABLES, VOLUME_SNAPSHOT_TABLES, LayerStore
from cluster.roles.storage.layout_store import LAYOUT_TABLES, LayoutStore
from cluster.roles.storage.memory_image_store import (
    IMAGE_TABLES,
    SNAPSHOT_MEMORY_TABLES,
    MemoryImageStore,
)
from cluster.roles.storage.shared_store import SHARED_TABLES, SharedStore
from cluster.roles.storage.swap_store import SWAP_TABLES, SwapStore
from cluster.roles.storage.write_batch import WriteBatch
from cluster.runtime.stores import Stores, opening
from fusion.storage.volume_id import VolumeId
from fusion.storage.volumes import Disk, Volume

_TABLES = """
CREATE TABLE volumes (
    vm INTEGER NOT NULL, position INTEGER NOT NULL, datastore TEXT NOT NULL,
    size_bytes INTEGER NOT NULL, thin INTEGER NOT NULL, PRIMARY KEY (vm, position)
) WITHOUT ROWID;
CREATE TABLE locks (vm INTEGER PRIMARY KEY, epoch INTEGER NOT NULL);
CREATE TABLE blocks (
    vm INTEGER NOT NULL, position INTEGER NOT NULL, place INTEGER NOT NULL,
    size_bytes INTEGER NOT NULL, data BLOB NOT NULL, PRIMARY KEY (vm, position, place)
) WITHOUT ROWID;
"""

#: Statements from each schema to the next, beginning with an empty database.
_STEPS = (
    _TABLES,
    IMAGE_TABLES,
    LAYER_TABLES + SNAPSHOT_MEMORY_TABLES,
    ATTACHMENT_TABLES,
    VOLUME_SNAPSHOT_TABLES,
    SHARED_TABLES,
    LAYOUT_TABLES,
    SWAP_TABLES,
)
SCHEMA = len(_STEPS)

_WRITE_BLOCK = "INSERT OR REPLACE INTO blocks VALUES (?, ?, ?, ?, ?)"


class StoredBlock(NamedTuple):
    """Block that occupies ``size_bytes`` at ``offset`` of a volume; ``data`` may be shorter."""

    offset: int
    size_bytes: int
    data: bytes


class Write(NamedTuple):
    """Blocks for a volume of a VM, from a host that has the VM at ``epoch``.

    ``attachment`` is the number by which the volume is attached there.
    """

    vm_number: int
    volume: int  # its index
    epoch: int
    blocks: Sequence[StoredBlock]
    attachment: int = 0


class ArrayStore:
    """Database of an array. All writes belong into ``transaction``.

    After a failed transaction memory and store differ, so the array must crash: ``failed`` is
    called for that.
    """

    def __init__(
        self, connection: sqlite3.Connection, failed: Callable[[BaseException], None]
    ) -> None:
        self._connection = connection
        self._connection.isolation_level = None
        self._transaction = self._make_batch(failed)
        self.swap_files = SwapStore(connection, self._transaction)
        self.images = MemoryImageStore(connection, self._transaction)
        self.layout = LayoutStore(connection, self._transaction)
        self.layers = LayerStore(connection, self._transaction)
        self.attachments = AttachmentStore(connection, self._transaction)
        self.shared = SharedStore(connection, self._transaction)

    def _make_batch(self, failed: Callable[[BaseException], None]) -> WriteBatch:
        return WriteBatch(self._connection, failed)

    @classmethod
    def open(
        cls, stores: Stores, array: str, failed: Callable[[BaseException], None], name: str = ""
    ) -> Self:
        """Open the store of ``array``, which may have another ``name``; a new one gets its tables.

        Raises ``FusionError`` if it is damaged, or was written by a newer version.
        """
        title = f"the store of array {array}"
        with opening(stores, name or array, _STEPS, title=title) as connection:
            return cls(connection, failed)

    def transaction(self) -> WriteBatch:
        """Return a block that commits all its writes at once; it must contain no ``await``.

        Check everything that may be refused before the first write.
        """
        return self._transaction

    # --- writing

    def add_volumes(self, volumes: Iterable[tuple[int, Disk]]) -> None:
        """Write volumes, each after the number of its VM."""
        self._transaction.add(
            "INSERT INTO volumes VALUES (?, ?, ?, ?, ?)",
            [(vm, d.index, d.datastore, d.size_bytes, d.thin) for vm, d in volumes],
        )

    def delete_volumes(self, vm_numbers: Iterable[int]) -> None:
        """Delete the volumes of VMs with all their blocks; the epochs stay."""
        rows = [(number,) for number in vm_numbers]
        self._transaction.add("DELETE FROM blocks WHERE vm = ?", rows)
        self._transaction.add("DELETE FROM volumes WHERE vm = ?", rows)

    def delete_each(self, volumes: Sequence[Volume]) -> None:
        """Delete single volumes with all their blocks; those that were created with them stay."""
        rows = [volume.id for volume in volumes]
        same = "position & 4294967295 = ?"  # the blocks of all layers
        self._transaction.add(f"DELETE FROM blocks WHERE vm = ? AND {same}", rows)
        self._transaction.add("DELETE FROM volumes WHERE vm = ? AND position = ?", rows)
        for volume in volumes:
            self.attachments.delete(volume)

    def resize_volume(self, volume_id: VolumeId, size_bytes: int) -> None:
        """Write the size of a volume."""
        self._transaction.add(
            "UPDATE volumes SET size_bytes = ? WHERE vm = ? AND position = ?",
            [(size_bytes, *volume_id)],
        )

    def move_volume(self, volume_id: VolumeId, datastore: str) -> None:
        """Write the datastore of a volume."""
        self._transaction.add(
            "UPDATE volumes SET datastore = ? WHERE vm = ? AND position = ?",
            [(datastore, *volume_id)],
        )

    def raise_epochs(self, epochs: Sequence[tuple[int, int]]) -> None:
        """Write epochs, each after the number of its VM."""
        self._transaction.add("INSERT OR REPLACE INTO locks VALUES (?, ?)", epochs)

    def write(self, writes: Iterable[Write]) -> None:
        """Write blocks; existing ones are replaced."""
        if self.layers.positions or self.attachments.moved:
            writes = map(self._placed, writes)
        self._transaction.add(
            _WRITE_BLOCK,
            # sqlite3 searches for an adapter for bytes, but accepts a bytearray as it is.
            [
                (vm_number, index, offset, size_bytes, bytearray(data))
                for vm_number, index, _, blocks, _ in writes
                for offset, size_bytes, data in blocks
            ],
        )

    def fill(self, volume_id: VolumeId, blocks: Iterable[StoredBlock]) -> None:
        """Write blocks to a volume by its identity."""
        number, index = volume_id
        where = number, self.layers.position_of(number, index)
        self._transaction.add(
            _WRITE_BLOCK,
            [(*where, offset, size_bytes, bytearray(data)) for offset, size_bytes, data in blocks],
        )

    def _placed(self, write: Write) -> Write:
        """Return a write with the place of its blocks instead of the VM's volume."""
        place = write.vm_number, write.volume
        number, index = self.attachments.moved.get(place, place)
        return write._replace(vm_number=number, volume=self.layers.position_of(number, index))

    # --- reading

    def epochs(self) -> list[tuple[int, int]]:
        """Return all epochs, each after the number of its VM."""
        return self._connection.execute("SELECT vm, epoch FROM locks ORDER BY vm").fetchall()

    def volumes(self) -> list[tuple[int, Disk]]:
        """Return all volumes, each after the number of its VM."""
        rows = self._connection.execute(
            "SELECT vm, position, datastore, size_bytes, thin FROM volumes ORDER BY vm, position"
        )
        return [(vm, Disk(index, where, size, bool(thin))) for vm, index, where, size, thin in rows]

    def block_sizes(self) -> Iterator[tuple[int, int, int, int]]:
        """Iterate over all blocks as (VM number, position, offset, bytes), in this order.

        The position is the index of the volume, except for volumes with layers.
        """
        return self._connection.execute(
            "SELECT vm, position, place, size_bytes FROM blocks ORDER BY vm, position, place"
        )

    def blocks(
        self, vm_number: int, index: int, from_offset: int, at_most: int
    ) -> list[StoredBlock]:
        """Return the blocks of a volume from an offset on, in the order of their offsets."""
        self._transaction.flush()  # so that earlier writes of the transaction are visible
        rows = self._connection.execute(
            "SELECT place, size_bytes, data FROM blocks "
            "WHERE vm = ? AND position = ? AND place >= ? ORDER BY place LIMIT ?",
            (vm_number, index, from_offset, at_most),
        )
        return [StoredBlock(*row) for row in rows]

    def data(self, vm_number: int, index: int, offset: int) -> bytes | None:
        """Return the data at ``offset`` of a volume, or ``None``."""
        row = self._connection.execute(
            "SELECT data FROM blocks WHERE vm = ? AND position = ? AND place = ?",
            (vm_number, index, offset),
        ).fetchone()
        return None if row is None else bytes(row[0])

    def entries(self, index: int) -> list[tuple[int, bytes]]:
        """Return the data on the ``index``-th volumes, each after the number of its VM."""
        rows = self._connection.execute("SELECT vm, data FROM blocks WHERE position = ?", (index,))
        return rows.fetchall()

    def close(self) -> None:
        self._connection.close()
