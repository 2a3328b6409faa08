"""Turns that the clients have missed, in this run of the gateway and in earlier ones."""

from __future__ import annotations

import sqlite3
from collections.abc import Sequence

from fusion.base.request_counts import Turns


class ClientTurns:
    """Turns of the clients 0 to C - 1, which have ``numbers`` in the gateway's store."""

    def __init__(self, connection: sqlite3.Connection, numbers: Sequence[int]) -> None:
        stored = dict(connection.execute("SELECT number, unsent FROM clients"))
        #: Turns of each client since the gateway started.
        self.of_client = [Turns() for _ in numbers]
        self._numbers = list(numbers)
        #: Added to the unsent turns of ``of_client``, to give the total of each client.
        self._offsets: list[int] = [stored[number] for number in numbers]
        self._written: dict[int, int] = {}

    def add_client(self, number: int) -> None:
        self.of_client.append(Turns())
        self._numbers.append(number)
        self._offsets.append(0)

    def count_anew(self, row: int) -> None:
        """Leave the turns so far out of the results of a client that is added again."""
        turns = self.of_client[row]
        turns.drop_request()
        turns.is_failing = False
        self._offsets[row] = -turns.unsent

    def unsent(self, row: int) -> int:
        """Return the unsent turns in the results of a client."""
        return self._offsets[row] + self.of_client[row].unsent

    def write(self, connection: sqlite3.Connection, *, is_copy: bool = False) -> None:
        """Write the changed counts to the store, or to a copy of it."""
        changed = {
            row: self.unsent(row)
            for row, turns in enumerate(self.of_client)
            if turns.unsent and self.unsent(row) != self._written.get(row)
        }
        if not changed:
            return
        rows = [(unsent, self._numbers[row]) for row, unsent in changed.items()]
        with connection:
            connection.executemany("UPDATE clients SET unsent = ? WHERE number = ?", rows)
        if not is_copy:
            self._written.update(changed)
