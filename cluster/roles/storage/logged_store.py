"""Database of an array with a standby, which gets each transaction."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Sequence

from cluster.roles.storage.store import ArrayStore
from cluster.roles.storage.write_batch import Row, WriteBatch
from cluster.runtime.hooks import Event
from cluster.runtime.logged_stores import Statement, Transaction

#: Name of the database on the disk of each node.
NAME = "array"

#: Only pairs have it. The other node gets it with its copy of the database.
_TABLE = "CREATE TABLE IF NOT EXISTS generations (party TEXT PRIMARY KEY, number INTEGER NOT NULL)"
_ARRAY, _VRM = "array", "vrm"


class _LoggedBatch(WriteBatch):
    """Batch that passes its statements to ``committed`` after their commit."""

    def __init__(
        self,
        connection: sqlite3.Connection,
        failed: Callable[[BaseException], None],
        committed: Callable[[Transaction], None],
    ) -> None:
        super().__init__(connection, failed)
        self._committed = committed
        self._statements: list[Statement] = []

    def add(self, statement: str, rows: Sequence[Row]) -> None:
        super().add(statement, rows)
        if rows:
            self._statements.append(Statement(statement, tuple(rows)))

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        statements, self._statements = self._statements, []
        super().__exit__(kind, error, traceback)
        if statements and error is None:
            self._committed(statements)


class LoggedArrayStore(ArrayStore):
    """Database of an array with a standby; ``committed`` gets each transaction after its commit.

    It also has the generations of the array and of the VRM, so that these reach the standby.
    """

    def __init__(
        self, connection: sqlite3.Connection, failed: Callable[[BaseException], None]
    ) -> None:
        self.committed = Event[[Transaction]]()
        super().__init__(connection, failed)
        connection.execute(_TABLE)

    def _make_batch(self, failed: Callable[[BaseException], None]) -> WriteBatch:
        return _LoggedBatch(self._connection, failed, self.committed)

    def generation(self) -> int:
        """Return the number of this run of the array; 0 before the first has begun."""
        return self._generation_of(_ARRAY)

    def begin_run(self) -> None:
        """Raise the generation, as the first record of a run."""
        self._write_generation(_ARRAY, self.generation() + 1)

    def vrm_generation(self) -> int:
        """Return the newest generation of the VRM from which the array had a request."""
        return self._generation_of(_VRM)

    def write_vrm_generation(self, number: int) -> None:
        self._write_generation(_VRM, number)

    def _generation_of(self, party: str) -> int:
        found = self._connection.execute("SELECT number FROM generations WHERE party = ?", (party,))
        return max((int(number) for (number,) in found), default=0)

    def _write_generation(self, party: str, number: int) -> None:
        with self._transaction:
            row = party, number
            self._transaction.add("INSERT OR REPLACE INTO generations VALUES (?, ?)", [row])
