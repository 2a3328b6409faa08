"""Store of power control, with the incarnations of hosts."""

from __future__ import annotations

import sqlite3
from collections.abc import Mapping

from cluster.runtime.stores import Stores, opening

NAME = "power"

#: Versions before the first step have created the same tables.
STEPS = (
    """
CREATE TABLE IF NOT EXISTS incarnation (host TEXT PRIMARY KEY, number INTEGER);
CREATE TABLE IF NOT EXISTS wanted (host TEXT PRIMARY KEY);
""",
    "CREATE TABLE crashed (host TEXT PRIMARY KEY);",
    "DROP TABLE crashed;",
)


class Incarnations:
    """Last incarnation of each host, in a database, so that no number is used twice.

    A host is *wanted* from the start of an incarnation until it is switched off.
    """

    def __init__(self, store: sqlite3.Connection) -> None:
        self._store = store

    @staticmethod
    def open(stores: Stores) -> Incarnations:
        """Open the store. Raises ``FusionError`` if it is damaged, or of a newer version."""
        with opening(stores, NAME, STEPS, title="the power control store") as connection:
            return Incarnations(connection)

    def next(self, host: str) -> int:
        number = self.last(host) + 1
        with self._store:
            self._store.execute("INSERT OR REPLACE INTO incarnation VALUES (?, ?)", (host, number))
            self._store.execute("INSERT OR IGNORE INTO wanted VALUES (?)", (host,))
        return number

    def end(self, host: str) -> None:
        """Record that ``host`` is switched off."""
        with self._store:
            self._store.execute("DELETE FROM wanted WHERE host = ?", (host,))

    def end_all(self, last: Mapping[str, int]) -> None:
        """Record that all hosts are off, after their ``last`` incarnations."""
        with self._store:
            self._store.executemany(
                "INSERT OR REPLACE INTO incarnation VALUES (?, ?)", last.items()
            )
            self._store.execute("DELETE FROM wanted")

    def is_wanted(self, host: str) -> bool:
        return bool(self._store.execute("SELECT 1 FROM wanted WHERE host = ?", (host,)).fetchone())

    def last(self, host: str) -> int:
        row = self._store.execute(
            "SELECT number FROM incarnation WHERE host = ?", (host,)
        ).fetchone()
        return int(row[0]) if row else 0

    def all(self) -> dict[str, int]:
        """Return the last incarnation of each host that had one."""
        return dict(self._store.execute("SELECT host, number FROM incarnation"))

    def close(self) -> None:
        self._store.close()
