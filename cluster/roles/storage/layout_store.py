"""Stored layout of an array, which replaces that of the datacenter file after the first change."""

from __future__ import annotations

import sqlite3

from cluster.roles.storage.write_batch import WriteBatch
from cluster.rpc.layouts import with_layout
from cluster.rpc.v1.datastores_pb2 import ChangeLayoutReply
from fusion.spec import ArraySpec

LAYOUT_TABLES = "CREATE TABLE layout (one INTEGER PRIMARY KEY, reply BLOB NOT NULL);"


class LayoutStore:
    """The answer to the last change: its number, its refusal, and the layout after it."""

    def __init__(self, connection: sqlite3.Connection, transaction: WriteBatch) -> None:
        self._connection = connection
        self._transaction = transaction

    def write(self, reply: ChangeLayoutReply) -> None:
        row = 1, reply.SerializeToString()
        self._transaction.add("INSERT OR REPLACE INTO layout VALUES (?, ?)", [row])

    def last(self) -> ChangeLayoutReply:
        """Return the last answer; it has the number 0 if there was no change."""
        row = self._connection.execute("SELECT reply FROM layout").fetchone()
        return ChangeLayoutReply.FromString(b"" if row is None else row[0])

    def present(self, launched: ArraySpec) -> ArraySpec:
        """Return the array as it is after all changes."""
        last = self.last()
        return with_layout(launched, last.layout) if last.number else launched
