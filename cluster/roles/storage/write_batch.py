"""Batch of writes to a database that are committed together, or not at all."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Sequence
from itertools import chain
from typing import Any

from cluster.runtime.disks import roll_back

Row = tuple[Any, ...]

#: Most rows that one statement inserts.
MAX_ROWS = 32


class WriteBatch:
    """Collects the writes of a block, and commits them at its end.

    The block must contain no ``await``. ``failed`` is called if the block or the commit fails. The
    connection must not begin transactions automatically.
    """

    def __init__(
        self, connection: sqlite3.Connection, failed: Callable[[BaseException], None]
    ) -> None:
        self._connection = connection
        self._failed = failed
        self._changes: list[tuple[str, list[Row]]] = []

    def add(self, statement: str, rows: Sequence[Row]) -> None:
        """Add ``statement`` for each of ``rows``."""
        if not rows:
            return
        if self._changes and self._changes[-1][0] == statement:
            self._changes[-1][1].extend(rows)
        else:
            self._changes.append((statement, list(rows)))

    def flush(self) -> None:
        """Carry out the collected writes, so that reads see them; nothing is committed yet."""
        if not self._changes:
            return
        changes, self._changes = self._changes, []
        if not self._connection.in_transaction:
            self._connection.execute("BEGIN")
        for statement, rows in changes:
            self._connection.executemany(statement, rows)

    def __enter__(self) -> None:
        """Do nothing: the transaction begins at the first write."""

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        try:
            if error is None:
                self._commit()
        except BaseException as failure:
            error = failure
            raise
        finally:
            if error is not None:
                self._abort(error)

    def _commit(self) -> None:
        connection = self._connection
        if len(self._changes) == 1 and not connection.in_transaction:
            [(statement, rows)] = self._changes
            _, inserted, marks = statement.partition(" VALUES ")
            if len(rows) == 1 or (inserted and len(rows) <= MAX_ROWS):
                # The usual case: a single statement is a transaction of its own.
                self._changes.clear()
                more_rows = f", {marks}" * (len(rows) - 1)
                connection.execute(statement + more_rows, list(chain.from_iterable(rows)))
                return
        self.flush()
        if connection.in_transaction:
            connection.execute("COMMIT")

    def _abort(self, error: BaseException) -> None:
        self._failed(error)
        self._changes.clear()
        roll_back(self._connection, error)
