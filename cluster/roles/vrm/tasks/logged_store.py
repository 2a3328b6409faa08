"""Database of a VRM with a standby, which gets each transaction."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterable, Sequence

from cluster.roles.vrm.tasks.store import VrmStore
from cluster.runtime.hooks import Event
from cluster.runtime.logged_stores import Statement, Transaction


class LoggedVrmStore(VrmStore):
    """Database of a VRM with a standby; ``committed`` gets each transaction after its commit."""

    def __init__(
        self, connection: sqlite3.Connection, failed: Callable[[BaseException], None]
    ) -> None:
        super().__init__(connection, failed)
        self.committed = Event[[Transaction]]()
        self._statements: list[Statement] = []

    def write(self, statement: str, values: Sequence[object] = ()) -> None:
        super().write(statement, values)
        self._add(statement, (tuple(values),))

    def write_many(self, statement: str, rows: Iterable[Sequence[object]]) -> None:
        written = [tuple(row) for row in rows]
        with self.transaction():
            super().write_many(statement, written)
            self._add(statement, written)

    def generation(self) -> int:
        """Return the number of this run of the VRM; 0 before it has begun."""
        found = self.read("SELECT value FROM meta WHERE key = 'generation'")
        return int(found[0][0]) if found else 0

    def _add(self, statement: str, rows: Sequence[Sequence[object]]) -> None:
        if rows:
            self._statements.append(Statement(statement, rows))
        if not self._in_transaction:
            self._hand_over()

    def _leave(self, error: BaseException | None) -> None:
        try:
            super()._leave(error)
            if error is None:
                self._hand_over()
        finally:
            self._statements = []

    def _hand_over(self) -> None:
        if self._statements:
            statements, self._statements = self._statements, []
            self.committed(statements)
