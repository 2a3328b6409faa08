"""Durable attachments and reservations of shared volumes, in the database of an array."""

from __future__ import annotations

import json
import sqlite3

from cluster.roles.storage.write_batch import WriteBatch
from fusion.base.volume_id import VolumeId
from fusion.storage.attachments import Attachment
from fusion.storage.reservations import Reservation, ReservationType
from fusion.storage.shared_volumes import SharedVolume, SharedVolumes

SHARED_TABLES = """
CREATE TABLE shared_attachments (
    number INTEGER NOT NULL, position INTEGER NOT NULL, vm INTEGER NOT NULL,
    volume INTEGER NOT NULL, attachment INTEGER NOT NULL, ended INTEGER NOT NULL,
    PRIMARY KEY (number, position, vm)
) WITHOUT ROWID;
CREATE TABLE reservations (
    number INTEGER NOT NULL, position INTEGER NOT NULL, keys TEXT NOT NULL, type TEXT NOT NULL,
    holder INTEGER NOT NULL, holder_key INTEGER NOT NULL, PRIMARY KEY (number, position)
) WITHOUT ROWID;
"""

#: Keys have 64 bits without a sign, and the integers of SQLite have one.
_KEYS = 1 << 64


class SharedStore:
    """Tables of shared volumes. Writes belong into the transaction of the array's store."""

    def __init__(self, connection: sqlite3.Connection, batch: WriteBatch) -> None:
        self._connection = connection
        self._batch = batch

    def write_attachment(self, shared: SharedVolume, vm_number: int) -> None:
        """Write the attachment of a VM, 0 if it has none, and the last one that has ended."""
        member = shared.members.get(vm_number)
        place = (0, 0) if member is None else (member.place, member.number)
        row = *shared.id, vm_number, *place, shared.ended.get(vm_number, 0)
        self._batch.add(
            "INSERT OR REPLACE INTO shared_attachments VALUES (?, ?, ?, ?, ?, ?)", [row]
        )

    def write_reservation(self, shared: SharedVolume) -> None:
        state = shared.reservation
        keys = json.dumps(sorted(state.keys.items()))
        signed = (state.holder_key + _KEYS // 2) % _KEYS - _KEYS // 2
        row = *shared.id, keys, str(state.type or ""), state.holder, signed
        self._batch.add("INSERT OR REPLACE INTO reservations VALUES (?, ?, ?, ?, ?, ?)", [row])

    def delete(self, volume_id: VolumeId) -> None:
        for table in ("shared_attachments", "reservations"):
            self._batch.add(f"DELETE FROM {table} WHERE number = ? AND position = ?", [volume_id])

    def load(self, into: SharedVolumes) -> None:
        """Add all attachments and reservations, once the volumes are loaded."""
        rows = self._connection.execute("SELECT * FROM shared_attachments ORDER BY 1, 2, 3")
        for number, place, vm_number, index, attachment, ended in rows.fetchall():
            volume_id = VolumeId(number, place)
            if ended:
                into.of(volume_id).ended[vm_number] = ended
            if attachment:
                into.add(Attachment(volume_id, vm_number, index, attachment))
        rows = self._connection.execute("SELECT * FROM reservations ORDER BY 1, 2")
        for number, place, keys, kind, holder, holder_key in rows.fetchall():
            held = ReservationType(kind) if kind else None
            state = Reservation(dict(json.loads(keys)), held, holder, holder_key % _KEYS)
            into.of(VolumeId(number, place)).reservation = state
