"""Durable layers of volumes with snapshots or clones, in the database of an array."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Sequence
from itertools import islice
from typing import Any

from cluster.roles.storage.block_store import BlockStore, Where
from cluster.roles.storage.write_batch import WriteBatch
from fusion.base.volume_id import VolumeId
from fusion.storage.layers import (
    Changes,
    Copied,
    Filled,
    Freed,
    Layer,
    Moved,
    Node,
    chain,
    position,
)
from fusion.storage.snapshots import LayerRow
from fusion.storage.volumes import Volume
from fusion.vms.guest.block_ranges import StoredBlock

LAYER_TABLES = """
CREATE TABLE layers (
    number INTEGER PRIMARY KEY, vm INTEGER NOT NULL, volume INTEGER NOT NULL,
    place INTEGER NOT NULL, snapshot INTEGER, parent INTEGER
);
CREATE INDEX layers_of_vm ON layers (vm);
CREATE TABLE dropped_snapshots (
    vm INTEGER NOT NULL, snapshot INTEGER NOT NULL, PRIMARY KEY (vm, snapshot)
) WITHOUT ROWID;
"""

#: Snapshots of single volumes, and the last number of each volume.
VOLUME_SNAPSHOT_TABLES = """
ALTER TABLE layers ADD COLUMN alone INTEGER NOT NULL DEFAULT 0;
CREATE TABLE volume_snapshots (
    number INTEGER NOT NULL, position INTEGER NOT NULL, last INTEGER NOT NULL,
    PRIMARY KEY (number, position)
) WITHOUT ROWID;
"""

#: Bytes that disk loads have written.
LOAD_COLUMNS = """
ALTER TABLE layers ADD COLUMN for_copy INTEGER NOT NULL DEFAULT 0;
ALTER TABLE layers ADD COLUMN changed_bytes INTEGER NOT NULL DEFAULT 0;
ALTER TABLE layers ADD COLUMN grown_bytes INTEGER NOT NULL DEFAULT 0;
"""

#: Data without blocks. A volume without a value has its share of the launch.
DATA_COLUMNS = """
ALTER TABLE volumes ADD COLUMN data_bytes INTEGER;
ALTER TABLE layers ADD COLUMN copy_bytes INTEGER NOT NULL DEFAULT 0;
"""


class LayerStore:
    """Tables of layers. Writes belong into the transaction of the array's store.

    The blocks of all layers are in one table, by VM and position. A change of layers writes a few
    rows, and moves blocks only when two layers become one.
    """

    def __init__(
        self, connection: sqlite3.Connection, batch: WriteBatch, content: BlockStore
    ) -> None:
        self._content = content
        self._connection = connection
        self._batch = batch
        #: Positions of the blocks of volumes by VM and index, where they are not the index.
        self.positions: dict[int, dict[int, int]] = {}

    def position_of(self, vm_number: int, index: int) -> int:
        """Return the position of the blocks of a volume."""
        return self.positions.get(vm_number, {}).get(index, index)

    def apply(self, changes: Changes) -> None:
        """Write changes of layers."""
        for change in changes.blocks:
            if isinstance(change, Moved):
                self._move(change)
            elif isinstance(change, Copied):
                self._copy(change)
            elif isinstance(change, Filled):
                self._fill(change)
            else:
                self.free([change])
        removed = [(layer.number,) for layer in changes.removed]
        self._batch.add("DELETE FROM layers WHERE number = ?", removed)
        self._batch.add(
            "INSERT OR REPLACE INTO layers VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            [_row(node) for node in changes.written],
        )
        volumes = [node for node in changes.written if not isinstance(node, Layer)]
        for volume in volumes:
            self._place(volume.vm_number, volume.disk.index, volume.place)
        self.write_counts([*volumes, *changes.emptied])

    def write_counts(self, volumes: Sequence[Volume]) -> None:
        """Write the bytes of volumes that have no blocks."""
        self._batch.add(
            "UPDATE volumes SET data_bytes = ? WHERE vm = ? AND position = ?",
            [(it.data_bytes, it.vm_number, it.disk.index) for it in volumes],
        )
        self._batch.add(
            "UPDATE layers SET changed_bytes = ?, grown_bytes = ? WHERE number = ?",
            [(it.changed_bytes, it.grown_bytes, it.number) for it in volumes if it.number],
        )

    def free(self, blocks: Iterable[Freed]) -> None:
        """Delete blocks that nothing needs."""
        for vm_number, index, place, offsets in blocks:
            where = vm_number, position(index, place)
            if offsets is None:
                self._content.delete(where)
            elif offsets:
                self._content.delete_offsets(where, offsets)

    def _move(self, moved: Moved) -> None:
        vm_number, index, from_place, to_place, replace = moved
        source, target = position(index, from_place), position(index, to_place)
        self._content.move((vm_number, source), (vm_number, target), replace=replace)

    def _copy(self, copied: Copied) -> None:
        volume, source = copied
        for node in reversed(list(chain(source))):
            self._content.copy(stored_at(node), stored_at(volume), replace=True)

    def _fill(self, filled: Filled) -> None:
        volume, layers = filled
        for layer in layers:
            self._content.copy(layer, stored_at(volume), replace=False)

    def drop(self, vm_number: int, snapshot: int) -> None:
        """Write that the number of a snapshot was dropped."""
        row = vm_number, snapshot
        self._batch.add("INSERT OR REPLACE INTO dropped_snapshots VALUES (?, ?)", [row])

    def forget_dropped(self, vm_numbers: Iterable[int]) -> None:
        """Delete the dropped numbers of VMs."""
        rows = [(vm_number,) for vm_number in vm_numbers]
        self._batch.add("DELETE FROM dropped_snapshots WHERE vm = ?", rows)

    def raise_last(self, volume_id: VolumeId, last: int) -> None:
        """Write the last number of the snapshots of a single volume."""
        row = *volume_id, last
        self._batch.add("INSERT OR REPLACE INTO volume_snapshots VALUES (?, ?, ?)", [row])

    def delete(self, volumes: Sequence[VolumeId]) -> None:
        """Delete the layers of volumes; their blocks are deleted with them."""
        self._batch.add("DELETE FROM layers WHERE vm = ? AND volume = ?", volumes)
        same = "number = ? AND position = ?"
        self._batch.add(f"DELETE FROM volume_snapshots WHERE {same}", volumes)
        for number, index in volumes:
            placed = self.positions.get(number, {})
            placed.pop(index, None)
            if not placed:
                self.positions.pop(number, None)

    def _place(self, vm_number: int, index: int, place: int) -> None:
        self.positions.setdefault(vm_number, {})[index] = position(index, place)

    # --- reading

    def load(self) -> list[LayerRow]:
        """Return all layers, and from now on the positions of volumes."""
        rows = [
            LayerRow(*row)
            for row in self._connection.execute("SELECT * FROM layers ORDER BY number")
        ]
        for row in rows:
            if row.snapshot is None:
                self._place(row.vm_number, row.volume, row.place)
        return rows

    def dropped(self) -> list[tuple[int, int]]:
        """Return the dropped snapshots as (VM number, snapshot)."""
        return self._connection.execute("SELECT * FROM dropped_snapshots").fetchall()

    def last(self) -> list[tuple[VolumeId, int]]:
        """Return the last number of each volume that had snapshots of its own."""
        rows = self._connection.execute("SELECT * FROM volume_snapshots")
        return [(VolumeId(number, place), last) for number, place, last in rows]

    def blocks(self, nodes: Iterable[Node], from_offset: int, at_most: int) -> list[StoredBlock]:
        """Return the blocks of layers, in the order of their offsets.

        Of several at one offset, the first of ``nodes`` has the one that can be read.
        """
        layers = [stored_at(node) for node in nodes]
        return list(islice(self._content.blocks(layers, from_offset), at_most))


def stored_at(node: Node) -> Where:
    """Return where the blocks of a layer are stored."""
    return node.vm_number, position(node.disk.index, node.place)


def _row(node: Node) -> tuple[Any, ...]:
    snapshot = node.snapshot if isinstance(node, Layer) else None
    parent = None if node.parent is None else node.parent.number
    alone = isinstance(node, Layer) and node.alone
    for_copy = isinstance(node, Layer) and node.for_copy
    identity = node.number, node.vm_number, node.disk.index, node.place
    counts = node.changed_bytes, node.grown_bytes, node.copy_bytes
    return *identity, snapshot, parent, alone, for_copy, *counts
