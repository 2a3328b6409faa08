"""Database of the VRM: its durable state in SQLite, with transactions."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Self

from cluster.roles.vrm.tasks.schema import STEPS
from cluster.runtime.disks import roll_back
from cluster.runtime.stores import Stores, opening

NAME = "vrm"
SCHEMA = len(STEPS)

#: Counter of VMs and volumes that are not in the datacenter file, in launched datacenters.
_UNPLANNED = "unplanned"


class VrmStore:
    """The VRM's database. Writes outside ``transaction`` are committed one by one.

    After a failed write or transaction, memory and store differ. So ``failed`` is called, which
    crashes the VRM.
    """

    def __init__(
        self, connection: sqlite3.Connection, failed: Callable[[BaseException], None]
    ) -> None:
        self._connection = connection
        self._failed = failed
        self._connection.isolation_level = None
        self._execute = connection.cursor().execute  # for all writes: each would make a cursor
        self._in_transaction = False
        self._begun = False
        self.closed = False
        self._counters: dict[str, int] | None = None  # None: to be read

    @property
    def connection(self) -> sqlite3.Connection:
        """The connection, for reading."""
        return self._connection

    @classmethod
    def open(cls, stores: Stores, failed: Callable[[BaseException], None]) -> Self:
        """Open the store; create the tables of a new one, and update those of an older version.

        Raises ``FusionError`` if it is damaged, or was written by a newer version.
        """
        with opening(stores, NAME, STEPS, title="the VRM's store") as connection:
            return cls(connection, failed)

    def transaction(self) -> Transaction:
        """Commit everything in the block at once; a block within a block joins the outer one.

        The block must not contain ``await``, and every check that may refuse comes before it. A
        block without writes, as for nearly all heartbeats, does not access the database.
        """
        return Transaction(self)

    def _enter(self) -> bool:
        """Begin a transaction; return False if one is under way."""
        if self._in_transaction:
            return False
        self._in_transaction = True
        return True

    def _leave(self, error: BaseException | None) -> None:
        """Commit the transaction, or roll it back after an ``error``."""
        try:
            if error is not None:
                self._abort(error)
            elif self._begun:
                self._execute("COMMIT")
        except sqlite3.Error as failure:  # a full disk often shows only at the commit
            self._abort(failure)
            raise
        finally:
            self._in_transaction = self._begun = False

    def _abort(self, error: BaseException) -> None:
        self._counters = None
        self._failed(error)
        if not self.closed:
            roll_back(self._connection, error)

    def _begin(self) -> None:
        """Begin the transaction in the database, at the first write of its block."""
        if self._in_transaction and not self._begun:
            self._execute("BEGIN IMMEDIATE")
            self._begun = True

    def write(self, statement: str, values: Sequence[object] = ()) -> None:
        try:
            self._begin()
            self._execute(statement, tuple(values))
        except sqlite3.Error as error:
            self._abort(error)
            raise

    def update(self, table: str, key: str, value: object, columns: Mapping[str, object]) -> None:
        """Write ``columns`` of the row of ``table`` that has ``value`` as its ``key``."""
        changes = ", ".join(f"{column} = ?" for column in columns)
        self.write(f"UPDATE {table} SET {changes} WHERE {key} = ?", (*columns.values(), value))

    def write_many(self, statement: str, rows: Iterable[Sequence[object]]) -> None:
        """Write many rows in one transaction."""
        with self.transaction():
            self._begin()
            self._connection.executemany(statement, rows)

    def read(self, statement: str, values: Sequence[object] = ()) -> list[tuple[Any, ...]]:
        return self._connection.execute(statement, tuple(values)).fetchall()

    def counter(self, key: str, at_first: int = 0) -> int:
        """Return the value of the durable counter ``key``; ``at_first`` until one is stored."""
        if self._counters is None:
            self._counters = dict(self.read("SELECT key, value FROM meta"))
        return self._counters.get(key, at_first)

    def raise_counter(self, key: str, by: int = 1) -> int:
        """Raise the durable counter ``key``, and return its new value."""
        value = self.counter(key) + by
        self.set_counter(key, value)
        return value

    def set_counter(self, key: str, value: int) -> None:
        """Store ``value`` as the durable counter ``key``."""
        if self._counters is not None:
            self._counters[key] = value
        self.write("INSERT OR REPLACE INTO meta VALUES (?, ?)", (key, value))

    def delete_counter(self, key: str) -> None:
        """Forget the durable counter ``key``, if it was raised."""
        if self.counter(key):
            self.set_counter(key, 0)
            self.write("DELETE FROM meta WHERE key = ?", (key,))

    def number_objects(self, count: int = 1, *, planned: bool = False) -> int:
        """Return the last of ``count`` new numbers for VMs and volumes.

        Those of the datacenter file are ``planned``. In a launched datacenter, others have numbers
        that no earlier launch gave: see ``continue_numbers``.
        """
        if planned or not self.read("SELECT 1 FROM meta WHERE key = ?", (_UNPLANNED,)):
            return self.raise_counter("vm", by=count)
        return self.raise_counter(_UNPLANNED, by=count)

    def continue_numbers(self, former: Mapping[str, int], planned: int) -> None:
        """Number new objects after those of the ``former`` launch, whose counters these are.

        Clients keep identities, which must not name other objects one day. The ``planned`` VMs of
        the datacenter file have the same numbers in each launch.
        """
        with self.transaction():
            for key in ("task", "snapshot"):
                self.raise_counter(key, by=former.get(key, 0))
            last = max(planned, former.get("vm", 0), former.get(_UNPLANNED, 0))
            self.raise_counter(_UNPLANNED, by=last)

    def skip_numbers(self, last_object: int, last_snapshot: int) -> bool:
        """Number new objects and snapshots after these; return whether any was not on record."""
        counters: dict[str, int] = dict(self.read("SELECT key, value FROM meta"))
        planned, snapshot = counters.get("vm", 0), counters.get("snapshot", 0)
        objects = last_object > max(planned, counters.get(_UNPLANNED, 0))
        if objects:  # one counter for all, since planned VMs may be among the forgotten ones
            self.set_counter("vm", last_object)
            self.write("DELETE FROM meta WHERE key = ?", (_UNPLANNED,))
        if last_snapshot > snapshot:
            self.set_counter("snapshot", last_snapshot)
        return objects or last_snapshot > snapshot

    def close(self) -> None:
        self.closed = True
        self._connection.close()


class Transaction:
    """Context manager of ``VrmStore.transaction``; every heartbeat uses one, and a generator would
    take longer.
    """

    __slots__ = ("_outermost", "_store")

    def __init__(self, store: VrmStore) -> None:
        self._store = store
        self._outermost = False

    def __enter__(self) -> None:
        self._outermost = self._store._enter()

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if self._outermost:
            self._store._leave(error)
