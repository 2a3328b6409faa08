"""Durable attachments of volumes, in the database of an array."""

from __future__ import annotations

import sqlite3

from cluster.roles.storage.write_batch import WriteBatch
from fusion.base.volume_id import VolumeId
from fusion.storage.volumes import Volume

ATTACHMENT_TABLES = """
CREATE TABLE attachments (
    number INTEGER NOT NULL, position INTEGER NOT NULL, vm INTEGER NOT NULL,
    volume INTEGER NOT NULL, attachment INTEGER NOT NULL, PRIMARY KEY (number, position)
) WITHOUT ROWID;
"""


class AttachmentStore:
    """Table of the volumes that were attached or detached since their creation.

    Blocks are stored under the identity of their volume. Writes belong into the transaction of the
    array's store.
    """

    def __init__(self, connection: sqlite3.Connection, batch: WriteBatch) -> None:
        self._connection = connection
        self._batch = batch
        #: Identities by VM and index, of attached volumes that were created elsewhere.
        self.moved: dict[tuple[int, int], VolumeId] = {}

    def write(self, volume: Volume, before: tuple[int, int] = (0, 0)) -> None:
        """Write where a volume is attached now; ``before`` it was the volume of a VM and index."""
        if self.moved.get(before) == volume.id:
            del self.moved[before]
        self._place(volume.id, volume.owner, volume.index)
        row = *volume.id, volume.owner, volume.index, volume.attachment
        self._batch.add("INSERT OR REPLACE INTO attachments VALUES (?, ?, ?, ?, ?)", [row])

    def delete(self, volume: Volume) -> None:
        """Delete the row of a volume, if it has one."""
        self.moved.pop((volume.owner, volume.index), None)
        self._batch.add("DELETE FROM attachments WHERE number = ? AND position = ?", [volume.id])

    def load(self) -> list[tuple[VolumeId, int, int, int]]:
        """Return identities with the VM (0: none), the index there, and the attachment."""
        rows = self._connection.execute("SELECT * FROM attachments ORDER BY number, position")
        found = [
            (VolumeId(number, position), vm_number, index, attachment)
            for number, position, vm_number, index, attachment in rows
        ]
        for volume_id, vm_number, index, _ in found:
            self._place(volume_id, vm_number, index)
        return found

    def _place(self, volume_id: VolumeId, vm_number: int, index: int) -> None:
        if vm_number:
            self.moved[vm_number, index] = volume_id

    def owners(self) -> dict[VolumeId, int]:
        """Return the VM of each of these volumes; 0 if it has none."""
        rows = self._connection.execute("SELECT number, position, vm FROM attachments")
        return {VolumeId(number, position): vm for number, position, vm in rows}
