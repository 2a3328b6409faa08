"""Durable swap files, in the database of an array."""

from __future__ import annotations

import sqlite3
from collections.abc import Mapping

from cluster.roles.storage.write_batch import WriteBatch
from fusion.storage.swap_files import SwapFile

SWAP_TABLES = """
CREATE TABLE swap_files (
    vm INTEGER PRIMARY KEY, datastore TEXT NOT NULL, size_bytes INTEGER NOT NULL
);
"""


class SwapStore:
    """Table of swap files. Writes belong into the transaction of the array's store."""

    def __init__(self, connection: sqlite3.Connection, batch: WriteBatch) -> None:
        self._connection = connection
        self._batch = batch

    def write(self, files: Mapping[int, SwapFile | None]) -> None:
        """Write the swap files of VMs; ``None`` deletes one."""
        gone = [(vm,) for vm, file in files.items() if file is None]
        self._batch.add("DELETE FROM swap_files WHERE vm = ?", gone)
        rows = [(vm, *file) for vm, file in files.items() if file is not None]
        self._batch.add("INSERT OR REPLACE INTO swap_files VALUES (?, ?, ?)", rows)

    def load(self) -> dict[int, SwapFile]:
        rows = self._connection.execute("SELECT * FROM swap_files ORDER BY vm")
        return {vm: SwapFile(*file) for vm, *file in rows}
