"""Hosts that a VRM chose, from the records that it keeps of VMs."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator

import pytest

from cluster.roles.vrm.tasks.schema import STEPS
from cluster.tools.live_replay.choices import read_choices


@pytest.fixture
def store() -> Iterator[sqlite3.Connection]:
    connection = sqlite3.connect(":memory:")
    connection.executescript("".join(STEPS))
    yield connection
    connection.close()


def insert(store: sqlite3.Connection, table: str, **values: object) -> None:
    """Insert a row whose other columns are 0."""
    rows = store.execute(f"PRAGMA table_info({table})").fetchall()
    columns = {row[1]: 0 for row in rows if row[5] == 0} | values
    names, marks = ", ".join(columns), ", ".join("?" * len(columns))
    store.execute(f"INSERT INTO {table} ({names}) VALUES ({marks})", tuple(columns.values()))


def test_a_vm_started_where_it_left_next(store: sqlite3.Connection) -> None:
    """It was created on a, failed over to b, moved to c, and was stopped and started there."""
    insert(store, "vms", name="web", host="d", created_s=10.0)
    insert(
        store,
        "failovers",
        vm_name="web",
        from_host="a",
        to_host="b",
        detected_s=20.0,
        placed_s=95.0,
    )
    insert(store, "migrations", vm_name="web", source="b", destination="c", queued_s=30.0)
    insert(store, "tasks", kind="vm.start", entity_name="web", started_s=40.0)
    assert [tuple(each) for each in read_choices(store)] == [
        (10.0, "web", "a"),
        (20.0, "web", "b"),
        (30.0, "web", "c"),
        (40.0, "web", "d"),
    ]


def test_a_host_that_nothing_tells_is_not_guessed(store: sqlite3.Connection) -> None:
    insert(store, "vms", name="web", host="", created_s=10.0)
    insert(store, "tasks", kind="vm.start", entity_name="web", started_s=40.0)
    assert read_choices(store) == ()
