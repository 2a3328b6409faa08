"""Durable state of an array in SQLite: its volumes, their blocks, and the epochs."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterable, Sequence
from itertools import islice
from typing import NamedTuple, Self

from cluster.roles.storage.attachment_store import ATTACHMENT_TABLES, AttachmentStore
from cluster.roles.storage.block_store import RANGE_TABLES, BlockStore
from cluster.roles.storage.layer_store import (
    DATA_COLUMNS,
    LAYER_TABLES,
    LOAD_COLUMNS,
    VOLUME_SNAPSHOT_TABLES,
    LayerStore,
)
from cluster.roles.storage.layout_store import LAYOUT_TABLES, LayoutStore
from cluster.roles.storage.memory_image_store import (
    IMAGE_TABLES,
    SNAPSHOT_MEMORY_TABLES,
    MemoryImageStore,
)
from cluster.roles.storage.pool_store import PoolStore
from cluster.roles.storage.shared_store import SHARED_TABLES, SharedStore
from cluster.roles.storage.swap_store import SWAP_TABLES, SwapStore
from cluster.roles.storage.used_data_store import UsedDataStore
from cluster.roles.storage.write_batch import WriteBatch
from cluster.runtime.stores import Stores, opening
from fusion.base.volume_id import VolumeId
from fusion.storage.attached_volumes import PRESENT
from fusion.storage.volumes import Disk, Volume
from fusion.vms.guest.block_ranges import StoredBlock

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
STEPS = (
    _TABLES,
    IMAGE_TABLES,
    LAYER_TABLES + SNAPSHOT_MEMORY_TABLES,
    ATTACHMENT_TABLES,
    VOLUME_SNAPSHOT_TABLES,
    SHARED_TABLES,
    LAYOUT_TABLES,
    SWAP_TABLES,
    RANGE_TABLES,
    LOAD_COLUMNS,
    DATA_COLUMNS,
)
SCHEMA = len(STEPS)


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
        self.content = BlockStore(connection, self._transaction)
        self.layers = LayerStore(connection, self._transaction, self.content)
        self.attachments = AttachmentStore(connection, self._transaction)
        self.pools = PoolStore(connection, self._transaction)
        self.used_data = UsedDataStore(connection, self._transaction)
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
        title = f"the store for array {array}"
        with opening(stores, name or array, STEPS, title=title) as connection:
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
            "INSERT INTO volumes VALUES (?, ?, ?, ?, ?, ?)",
            [(vm, d.index, d.datastore, d.size_bytes, d.thin, d.data_bytes) for vm, d in volumes],
        )

    def delete_volumes(self, vm_numbers: Sequence[int]) -> None:
        """Delete the volumes of VMs with all their blocks; the epochs stay."""
        rows = [(number,) for number in vm_numbers]
        self.content.delete_of_vms(vm_numbers)
        self._transaction.add("DELETE FROM volumes WHERE vm = ?", rows)

    def delete_each(self, volumes: Sequence[Volume]) -> None:
        """Delete single volumes with all their blocks; those that were created with them stay."""
        rows = [volume.id for volume in volumes]
        self.content.delete_of_volumes(rows)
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
        self.content.write(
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
        self.content.write(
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

    def last_snapshot(self) -> int:
        """Return the highest number of a snapshot or an attachment that is on record."""
        columns = {
            "layers": "snapshot",
            "dropped_snapshots": "snapshot",
            "volume_snapshots": "last",
            "attachments": "attachment",
            "shared_attachments": "attachment",
        }
        questions = (  # higher numbers only mark what is gone for good
            f"SELECT max({column}) FROM {table} WHERE {column} < {PRESENT}"
            for table, column in columns.items()
        )
        return max(self._connection.execute(each).fetchone()[0] or 0 for each in questions)

    def volumes(self) -> list[tuple[int, Disk]]:
        """Return all volumes, each after the number of its VM."""
        shares = self.used_data.by_volume()
        found = []
        rows = self._connection.execute("SELECT * FROM volumes ORDER BY vm, position")
        for vm, index, where, size, thin, data in rows:
            data_bytes = shares.get(VolumeId(vm, index), 0) if data is None else data
            found.append((vm, Disk(index, where, size, bool(thin), data_bytes)))
        return found

    def blocks(
        self, vm_number: int, index: int, from_offset: int, at_most: int
    ) -> list[StoredBlock]:
        """Return the blocks of a volume from an offset on, in the order of their offsets."""
        return list(islice(self.content.blocks([(vm_number, index)], from_offset), at_most))

    def data(self, vm_number: int, index: int, offset: int) -> bytes | None:
        """Return the data at ``offset`` of a volume, or ``None``."""
        found = self.blocks(vm_number, index, offset, 1)
        return found[0].data if found and found[0].offset == offset else None

    def close(self) -> None:
        self._connection.close()
