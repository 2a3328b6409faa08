"""Log of the clients: every request and its outcome, in memory and in a store."""

from __future__ import annotations

import sqlite3
from collections.abc import Sequence
from itertools import chain
from typing import NamedTuple, TypeAlias

import numpy as np

from cluster.runtime.stores import Stores, opening
from fusion.arrays import Ints, grown
from fusion.spec import ClientSpec
from fusion.vms.guest.client_log import ATTEMPT, Attempts, Outcome, Restore

NAME = "gateway"

_TABLES = """
CREATE TABLE clients (number INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE);
CREATE TABLE sessions (number INTEGER PRIMARY KEY, began_s REAL NOT NULL);
CREATE TABLE attempts (
    client INTEGER NOT NULL, vm_number INTEGER NOT NULL, session INTEGER NOT NULL,
    number INTEGER NOT NULL, sent_s REAL NOT NULL, ended_s REAL NOT NULL,
    outcome INTEGER NOT NULL, epoch INTEGER NOT NULL, durable INTEGER NOT NULL
);
"""

_FOLLOWED = """
CREATE TABLE followed_groups (
    name TEXT PRIMARY KEY, number INTEGER NOT NULL, elsewhere INTEGER NOT NULL, vms TEXT NOT NULL
);
"""

_RESTORES = """
CREATE TABLE restores (
    vm TEXT NOT NULL, since_s REAL NOT NULL, epoch INTEGER NOT NULL, vm_number INTEGER NOT NULL
);
"""

_FIELDS = ", ".join(ATTEMPT.names or ())
_MARKS = ", ".join("?" * len(ATTEMPT.names or ()))

#: Types as written: sqlite3 searches for an adapter for each boolean.
_WRITTEN = np.dtype([*ATTEMPT.descr[:-1], ("durable", np.int8)])

#: Rows per statement. This size takes a third of the time of single rows.
_AT_ONCE = 100

#: Attempt, with its fields in the order of ``ATTEMPT``.
Row: TypeAlias = tuple[int, int, int, int, float, float, int, int, bool]


class FollowedGroup(NamedTuple):
    """VMs that two sites replicate, with the highest number at which one has served them."""

    number: int
    elsewhere: bool
    vms: tuple[str, ...]


class ClientLog:
    """Attempts of the clients 0 to C - 1 in all sessions; each takes 50 bytes of memory.

    Rows since the last ``write`` are lost if the process dies. That costs their measurements, but
    no entry: an acknowledged entry that is sent again is acknowledged again.
    """

    def __init__(
        self, connection: sqlite3.Connection, clients: Sequence[ClientSpec], now_s: float
    ) -> None:
        self._connection = connection
        self._clients = len(clients)
        with connection:
            self._rows_of = _numbers(connection, [client.name for client in clients])
            connection.execute("INSERT INTO sessions (began_s) VALUES (?)", (now_s,))
            ((self.session,),) = connection.execute("SELECT max(number) FROM sessions").fetchall()
        self._attempts = self._read()
        self.count = len(self._attempts)  # of all attempts
        self._packed = self._written = self.count
        self._fresh: list[Row] = []  # not in the array yet, since adding single rows is slow

    @staticmethod
    def open(stores: Stores, clients: Sequence[ClientSpec], now_s: float) -> ClientLog:
        """Open the store and begin a session.

        Raises ``FusionError`` if the store is damaged, or was written by a newer version.
        """
        title, remedy = "the gateway's store", "remove it and launch again"
        schema = _TABLES, _FOLLOWED, _RESTORES
        with opening(stores, NAME, schema, title=title, remedy=remedy) as connection:
            return ClientLog(connection, clients, now_s)

    def followed_groups(self) -> dict[str, FollowedGroup]:
        """Return the groups that clients follow, by name."""
        rows = self._connection.execute("SELECT name, number, elsewhere, vms FROM followed_groups")
        return {
            name: FollowedGroup(number, bool(elsewhere), tuple(vms.split()))
            for name, number, elsewhere, vms in rows
        }

    def follow_group(self, name: str, group: FollowedGroup) -> None:
        """Store a group at once."""
        row = name, group.number, group.elsewhere, " ".join(group.vms)
        with self._connection:
            self._connection.execute("REPLACE INTO followed_groups VALUES (?, ?, ?, ?)", row)

    def restores(self) -> dict[str, list[Restore]]:
        """Return the returns of the VMs of followed groups to snapshots, by VM."""
        found: dict[str, list[Restore]] = {}
        rows = self._connection.execute("SELECT vm, since_s, epoch, vm_number FROM restores")
        for vm, *fields in rows:
            found.setdefault(vm, []).append(Restore(*fields))
        return found

    def add_restore(self, vm: str, restore: Restore) -> None:
        """Store a return of ``vm`` to a snapshot at once."""
        with self._connection:
            self._connection.execute("INSERT INTO restores VALUES (?, ?, ?, ?)", (vm, *restore))

    def add_client(self, name: str) -> int:
        """Return the number of a new client; it has no attempts."""
        with self._connection:
            self._rows_of = np.append(self._rows_of, _numbers(self._connection, [name]))
        self._clients += 1
        return self._clients - 1

    @property
    def attempts(self) -> Attempts:
        """All attempts ``[N]`` until now; existing ones never change."""
        self._pack()
        return self._attempts[: self._packed]

    def rows_since(self, position: int) -> list[Row]:
        """Return the attempts after the first ``position``; fast where there are few."""
        if position >= self._packed:
            return self._fresh[position - self._packed :]
        rows: list[Row] = self.attempts[position:].tolist()
        return rows

    def acknowledged(self) -> Ints:
        """Return the highest acknowledged number of each client, 0 if there is none."""
        highest = np.zeros(self._clients, dtype=np.int64)
        answered = self.attempts[self.attempts["outcome"] == Outcome.ANSWERED]
        np.maximum.at(highest, answered["client"], answered["number"])
        return highest

    def add(self, attempt: Row) -> None:
        """Add an attempt that has ended."""
        self._fresh.append(attempt)
        self.count += 1

    def write(self) -> None:
        """Write the new attempts to the store."""
        fresh = self.attempts[self._written :].astype(_WRITTEN)
        if len(fresh) == 0:
            return
        fresh["client"] = self._rows_of[fresh["client"]]
        with self._connection:
            for first in range(0, len(fresh), _AT_ONCE):
                rows = fresh[first : first + _AT_ONCE].tolist()
                marks = ", ".join([f"({_MARKS})"] * len(rows))
                self._connection.execute(
                    f"INSERT INTO attempts ({_FIELDS}) VALUES {marks}", list(chain(*rows))
                )
        self._written += len(fresh)

    def close(self) -> None:
        self._connection.close()

    def _pack(self) -> None:
        if not self._fresh:
            return
        if self.count > len(self._attempts):
            self._attempts = grown(self._attempts, max(1024, 2 * self.count))
        self._attempts[self._packed : self.count] = self._fresh
        self._packed = self.count
        self._fresh = []

    def _read(self) -> Attempts:
        """Return the stored attempts of the present clients, without those of removed ones."""
        rows = self._connection.execute(f"SELECT {_FIELDS} FROM attempts ORDER BY rowid")
        stored = np.array(rows.fetchall(), dtype=ATTEMPT)
        client_of = np.full(int(stored["client"].max(initial=0)) + 1, -1)
        known = self._rows_of < len(client_of)
        client_of[self._rows_of[known]] = np.flatnonzero(known)
        stored["client"] = client_of[stored["client"]]
        kept: Attempts = stored[stored["client"] >= 0]
        return kept


def _numbers(connection: sqlite3.Connection, names: Sequence[str]) -> Ints:
    """Return the numbers of ``names`` in the store, which adds missing ones."""
    connection.executemany(
        "INSERT OR IGNORE INTO clients (name) VALUES (?)", [(name,) for name in names]
    )
    number_of = dict(connection.execute("SELECT name, number FROM clients"))
    return np.array([number_of[name] for name in names], dtype=np.int64)
