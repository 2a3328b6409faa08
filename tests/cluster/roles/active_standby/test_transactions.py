"""Transactions reach another database as they were committed."""

import sqlite3

import pytest

from cluster.roles.active_standby.transactions import repeat, to_message
from cluster.roles.vrm.tasks.logged_store import LoggedVrmStore
from cluster.roles.vrm.tasks.schema import STEPS
from cluster.runtime.logged_stores import Transaction


def store() -> tuple[LoggedVrmStore, list[Transaction]]:
    """Return a store with the tables of the VRM and one for all kinds of values, and its log."""
    connection = sqlite3.connect(":memory:")
    for step in STEPS:
        connection.executescript(step)
    connection.execute("CREATE TABLE things (name TEXT PRIMARY KEY, value)")
    found, log = LoggedVrmStore(connection, lambda _: None), list[Transaction]()
    found.committed.follow(log.append)
    return found, log


def copied(store: LoggedVrmStore) -> sqlite3.Connection:
    connection = sqlite3.connect(":memory:", isolation_level=None)
    store._connection.backup(connection)
    return connection


def content(connection: sqlite3.Connection) -> list[str]:
    return list(connection.iterdump())


def test_a_repeated_log_gives_an_equal_database() -> None:
    first, log = store()
    second = copied(first)
    first.write("INSERT INTO things VALUES (?, ?)", ("single", None))
    with first.transaction():
        assert first.raise_counter("task") == 1
        first.write_many("INSERT INTO things VALUES (?, ?)", (row for row in ROWS))
        first.update("things", "name", "single", {"value": 1.5})
    with first.transaction():
        pass  # without writes
    first.raise_counter("task", by=2)
    assert len(log) == 3
    assert content(second) != content(first._connection)
    repeat(second, map(to_message, log))
    assert content(second) == content(first._connection)


ROWS = (("text", "ü €"), ("bytes", b"\0\xff"), ("large", -(2**62)), ("true", True), ("real", 0.1))


def test_a_transaction_that_fails_is_not_logged() -> None:
    first, log = store()
    with pytest.raises(ZeroDivisionError), first.transaction():
        first.write("INSERT INTO things VALUES (?, ?)", ("lost", 1))
        raise ZeroDivisionError
    first.write("INSERT INTO things VALUES (?, ?)", ("kept", 1))
    assert [[each.rows for each in transaction] for transaction in log] == [[(("kept", 1),)]]


def test_records_that_cannot_be_repeated_change_nothing() -> None:
    first, log = store()
    first.write("INSERT INTO things VALUES (?, ?)", ("one", 1))
    first.write("INSERT INTO things VALUES (?, ?)", ("two", 2))
    second = copied(first)
    second.execute("DELETE FROM things WHERE name = 'one'")
    before = content(second)
    with pytest.raises(sqlite3.IntegrityError):
        repeat(second, map(to_message, log))
    assert content(second) == before
