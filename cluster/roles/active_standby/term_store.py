"""Durable record of the witness."""

from __future__ import annotations

import sqlite3

from cluster.runtime.parties import ARBITER
from cluster.runtime.stores import Stores, opening
from fusion.policy.active_standby import Term

NAME = ARBITER

#: Versions before the first step have created the same table.
STEPS = (
    "CREATE TABLE IF NOT EXISTS term "
    "(pair TEXT PRIMARY KEY, number INTEGER, holder TEXT, alone INTEGER)",
)


class TermStore:
    """Present term of each pair."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection

    @staticmethod
    def open(stores: Stores) -> TermStore:
        """Open the store. Raises ``FusionError`` if it is damaged, or of a newer version."""
        with opening(stores, NAME, STEPS, title="the witness's store") as connection:
            return TermStore(connection)

    def read(self) -> dict[str, Term]:
        """Return the terms by the name of the pair."""
        rows = self._connection.execute("SELECT pair, number, holder, alone FROM term")
        return {pair: Term(number, holder, bool(alone)) for pair, number, holder, alone in rows}

    def write(self, pair: str, term: Term) -> None:
        with self._connection:
            self._connection.execute("REPLACE INTO term VALUES (?, ?, ?, ?)", (pair, *term))

    def close(self) -> None:
        self._connection.close()
