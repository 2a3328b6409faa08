"""Log of the clients, in memory and in a store: recent requests, and sums of earlier ones."""

from __future__ import annotations

import math
import sqlite3
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import chain
from typing import NamedTuple

import numpy as np

from cluster.roles.gateway.turns import ClientTurns
from cluster.runtime.stores import Stores, opening
from fusion.arrays import Bools, Ints, grown
from fusion.errors import FusionError
from fusion.spec import ClientSpec
from fusion.vms.guest.acknowledged_ranges import AcknowledgedRanges
from fusion.vms.guest.client_log import (
    ATTEMPT,
    Attempts,
    ByClient,
    Restore,
    answered_of,
)
from fusion.vms.guest.client_sums import ClientSums

NAME = "gateway"

#: Time for which single requests are kept, and the most that are kept of all clients.
KEPT_S = 3600.0
MOST_ATTEMPTS = 1_000_000

#: Share by which both may be exceeded, so that many requests are summed at once.
_EXCESS = 1 / 30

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

_SUMS = "CREATE TABLE sums (client INTEGER PRIMARY KEY, data BLOB NOT NULL);"

#: Last entry of each client that is not verified, since a power failure may have lost it.
_UNVERIFIED = "ALTER TABLE clients ADD COLUMN unverified INTEGER NOT NULL DEFAULT 0;"

#: Result of the measurement of services.
_SERVICES = """
CREATE TABLE services (name TEXT PRIMARY KEY, state TEXT NOT NULL);
CREATE TABLE service_checkpoint (
    number INTEGER PRIMARY KEY, at_s REAL NOT NULL, silences TEXT NOT NULL
);
"""

#: Turns that each client has missed in outages.
_UNSENT = "ALTER TABLE clients ADD COLUMN unsent INTEGER NOT NULL DEFAULT 0;"

#: Statements from each schema to the next, beginning with an empty database.
STEPS = (_TABLES, _FOLLOWED, _RESTORES, _SUMS, _UNVERIFIED, _SERVICES, _UNSENT)

_FIELDS = ", ".join(ATTEMPT.names or ())
_MARKS = ", ".join("?" * len(ATTEMPT.names or ()))

#: Types as written: sqlite3 searches for an adapter for each boolean.
_WRITTEN = np.dtype([*ATTEMPT.descr[:-1], ("durable", np.int8)])

#: Rows per statement. This size takes a third of the time of single rows.
_AT_ONCE = 100

#: Attempt, with its fields in the order of ``ATTEMPT``.
type Row = tuple[int, int, int, int, float, float, int, int, bool]

#: Attempt that is not sent because its outcome is sure: its client, the numbers of VM and entry,
#: outcome, epoch and latency.
type ElidedAttempt = tuple[int, int, int, int, int, float]


class FollowedGroup(NamedTuple):
    """VMs that two sites replicate, with the highest number at which one has served them."""

    number: int
    elsewhere: bool
    vms: tuple[str, ...]


class ClientLog:
    """Attempts of the clients 0 to C - 1 in all sessions; each takes 50 bytes of memory, until
    it is summed. Positions count the summed ones too.

    Rows since the last ``write`` are lost if the process dies. That costs their measurements, but
    no entry: an acknowledged entry that is sent again is acknowledged again.
    """

    def __init__(
        self, connection: sqlite3.Connection, clients: Sequence[ClientSpec], now_s: float
    ) -> None:
        self._connection = connection
        self._specs = list(clients)
        with connection:
            self._rows_of = _numbers(connection, [client.name for client in clients])
            connection.execute("INSERT INTO sessions (began_s) VALUES (?)", (now_s,))
            ((self.session,),) = connection.execute("SELECT max(number) FROM sessions").fetchall()
            #: Sums of each client. The list is replaced, so that it matches ``attempts``.
            self.sums = self._read_sums()
        self.turns = ClientTurns(connection, self._rows_of.tolist())
        self.summed = sum(each.requests for each in self.sums)  # position of the first attempt
        self._attempts, self._foreign = self._read()
        self.count = self.summed + len(self._attempts)  # of all attempts
        self._packed = self._written = self.count
        #: Quiet time whose requests were counted since the log was opened.
        self.skipped_s = 0.0
        #: Number of attempts that were logged without being sent, since the log was opened.
        self.elided = 0
        self._fresh: list[Row] = []  # not in the array yet, since adding single rows is slow

    @staticmethod
    def open(stores: Stores, clients: Sequence[ClientSpec], now_s: float) -> ClientLog:
        """Open the store and begin a session.

        Raises ``FusionError`` if the store is damaged, or was written by a newer version.
        """
        title, remedy = "the gateway's store", "remove it and launch again"
        with opening(stores, NAME, STEPS, title=title, remedy=remedy) as connection:
            return ClientLog(connection, clients, now_s)

    @property
    def connection(self) -> sqlite3.Connection:
        """The gateway's store, which has other tables too."""
        return self._connection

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

    def add_client(self, spec: ClientSpec) -> int:
        """Return the number of a new client; it has no attempts."""
        with self._connection:
            self._rows_of = np.append(self._rows_of, _numbers(self._connection, [spec.name]))
        self._specs.append(spec)
        self.turns.add_client(int(self._rows_of[-1]))
        self.sums = [*self.sums, ClientSums(AcknowledgedRanges(spec.every_s))]
        return len(self._specs) - 1

    @property
    def attempts(self) -> Attempts:
        """Attempts ``[N]`` that are not summed; the result never changes."""
        self._pack()
        return self._attempts[: self._packed - self.summed]

    def attempts_since(self, position: int) -> Attempts:
        """Return the attempts after the first ``position``, as far as they are not summed."""
        return self.attempts[max(0, position - self.summed) :]

    def rows_since(self, position: int, *, durable: bool = False) -> list[Row]:
        """Return the attempts after ``position``, or the ``durable`` ones; fast for few rows."""
        if position >= self._packed:
            fresh = self._fresh[position - self._packed :]
            return [row for row in fresh if row[-1]] if durable else fresh
        attempts = self.attempts_since(position)
        is_durable: Bools = attempts["durable"]
        rows: list[Row] = (attempts[is_durable] if durable else attempts).tolist()
        return rows

    def acknowledged(self) -> Ints:
        """Return the highest acknowledged number of each client, 0 if there is none."""
        highest = np.array([each.acknowledged.highest for each in self.sums], dtype=np.int64)
        answered = answered_of(self.attempts)
        np.maximum.at(highest, answered["client"], answered["number"])
        return highest

    def begin_verification_anew(self) -> None:
        """Leave all entries that are acknowledged by now out of later verifications."""
        rows = zip(self.acknowledged().tolist(), self._rows_of.tolist(), strict=True)
        with self._connection:
            self._connection.executemany("UPDATE clients SET unverified = ? WHERE number = ?", rows)

    def unverified(self, client: int) -> int:
        """Return the last entry of a client that verifications leave out, 0 if there is none."""
        question = "SELECT unverified FROM clients WHERE number = ?"
        return int(self._connection.execute(question, (int(self._rows_of[client]),)).fetchone()[0])

    def add(self, attempt: Row) -> None:
        """Add an attempt that has ended."""
        self._fresh.append(attempt)
        self.count += 1

    def add_elided(self, attempts: Sequence[ElidedAttempt], at_s: float) -> None:
        """Add attempts that were not sent, and so wrote nothing. They end at ``at_s``."""
        session = self.session
        self._fresh += [
            (client, vm, session, number, at_s - latency_s, at_s, outcome, epoch, False)
            for client, vm, number, outcome, epoch, latency_s in attempts
        ]
        self.elided += len(attempts)
        self.count = self._packed + len(self._fresh)

    def write(self) -> None:
        """Write the new attempts and unsent turns to the store."""
        self._insert_new(self._connection)
        self._written = self.count
        self.turns.write(self._connection)

    def complete_copy(self, copy: sqlite3.Connection, now_s: float) -> None:
        """Add what is only in memory to a ``copy`` of the store: the new attempts, and the length
        of open gaps, which would otherwise end with their last request.
        """
        self._insert_new(copy)
        self.turns.write(copy, is_copy=True)
        with copy:
            for row, later in enumerate(ByClient(self.attempts, len(self.sums))):
                old = self.sums[row]
                longest_s = old.sums.longest_gap_s(later, self.session, now_s)
                data = replace(old, sums=replace(old.sums, longest_s=longest_s)).packed()
                copy.execute("REPLACE INTO sums VALUES (?, ?)", (int(self._rows_of[row]), data))

    def _insert_new(self, connection: sqlite3.Connection) -> None:
        fresh = self.attempts_since(self._written).astype(_WRITTEN)
        if len(fresh) == 0:
            return
        clients: Ints = fresh["client"]
        fresh["client"] = self._rows_of[clients]
        with connection:
            for first in range(0, len(fresh), _AT_ONCE):
                rows = fresh[first : first + _AT_ONCE].tolist()
                marks = ", ".join([f"({_MARKS})"] * len(rows))
                connection.execute(
                    f"INSERT INTO attempts ({_FIELDS}) VALUES {marks}", list(chain(*rows))
                )

    def sum_old(self, now_s: float, since_s: Mapping[int, float]) -> None:
        """Replace the oldest written attempts by their sums, once there are enough of them.

        ``since_s`` has the instants at which clients were added.
        """
        written = self._attempts[: self._written - self.summed]
        if not len(written) or (
            now_s - written["ended_s"][0] < KEPT_S * (1 + _EXCESS)
            and len(written) < MOST_ATTEMPTS * (1 + _EXCESS)
        ):
            return
        recent = np.append(written["ended_s"] >= now_s - KEPT_S, True)
        count = max(int(recent.argmax()), len(written) - MOST_ATTEMPTS)
        self._replace(count, self._sums_with(count, since_s))

    def skip(
        self,
        repeated: Mapping[int, tuple[Attempts, int]],
        lasting_s: float,
        since_s: Mapping[int, float],
    ) -> None:
        """Sum all attempts, and add those of skipped time: for each client a number of attempts
        like some others.
        """
        self.write()
        count = self.count - self.summed
        sums = self._sums_with(count, since_s)
        for row, (like, times) in repeated.items():
            sums[row] = sums[row].repeated(like, times, lasting_s)
        self._replace(count, sums)
        self.skipped_s += lasting_s

    def _sums_with(self, count: int, since_s: Mapping[int, float]) -> list[ClientSums]:
        """Return the sums with the oldest ``count`` attempts."""
        sums = list(self.sums)
        for row, old in enumerate(ByClient(self._attempts[:count], len(sums))):
            if len(old):
                patience_s = self._specs[row].every_s + self._specs[row].time_limit_s
                sums[row] = sums[row].extended(old, since_s.get(row, -math.inf), patience_s)
        return sums

    def _replace(self, count: int, sums: list[ClientSums]) -> None:
        """Replace the oldest ``count`` attempts, which are written, by new ``sums``."""
        changed = [
            (int(self._rows_of[row]), new.packed())
            for row, (new, old) in enumerate(zip(sums, self.sums, strict=True))
            if new is not old
        ]
        foreign = int(np.searchsorted(self._foreign, count))
        with self._connection:
            self._connection.executemany("REPLACE INTO sums VALUES (?, ?)", changed)
            self._connection.execute(
                "DELETE FROM attempts WHERE rowid < (SELECT min(rowid) FROM attempts) + ?",
                (count + foreign,),
            )
        # A copy, since readers may still have the attempts with the former sums.
        kept = self.attempts[count:]
        self._attempts = grown(kept, len(kept) + 2 * count)
        self._foreign = self._foreign[foreign:] - count
        self.sums, self.summed = sums, self.summed + count

    def close(self) -> None:
        self._connection.close()

    def _pack(self) -> None:
        if not self._fresh:
            return
        packed, kept = self._packed - self.summed, self.count - self.summed
        if kept > len(self._attempts):
            self._attempts = grown(self._attempts, max(1024, 2 * kept))
        self._attempts[packed:kept] = self._fresh
        self._packed = self.count
        self._fresh = []

    def _read_sums(self) -> list[ClientSums]:
        """Return the stored sums of the present clients, and delete those of removed ones."""
        stored = dict(self._connection.execute("SELECT client, data FROM sums"))
        try:
            sums = [
                ClientSums.unpacked(stored.pop(number))
                if number in stored
                else ClientSums(AcknowledgedRanges(spec.every_s))
                for number, spec in zip(self._rows_of.tolist(), self._specs, strict=True)
            ]
        except FusionError as damage:
            raise sqlite3.DatabaseError(str(damage)) from damage
        self._connection.executemany("DELETE FROM sums WHERE client = ?", zip(stored))
        return sums

    def _read(self) -> tuple[Attempts, Ints]:
        """Return the stored attempts of the present clients.

        Also returns, for each attempt of a removed client, how many of them are before it.
        """
        rows = self._connection.execute(f"SELECT {_FIELDS} FROM attempts ORDER BY rowid")
        stored = np.fromiter(rows, dtype=ATTEMPT)
        client_of = np.full(int(stored["client"].max(initial=0)) + 1, -1)
        known = self._rows_of < len(client_of)
        client_of[self._rows_of[known]] = np.flatnonzero(known)
        stored["client"] = client_of[stored["client"]]
        present = stored["client"] >= 0
        return stored[present], np.cumsum(present, dtype=np.int64)[~present]


def _numbers(connection: sqlite3.Connection, names: Sequence[str]) -> Ints:
    """Return the numbers of ``names`` in the store, which adds missing ones."""
    connection.executemany(
        "INSERT OR IGNORE INTO clients (name) VALUES (?)", [(name,) for name in names]
    )
    number_of = dict(connection.execute("SELECT name, number FROM clients"))
    return np.array([number_of[name] for name in names], dtype=np.int64)
