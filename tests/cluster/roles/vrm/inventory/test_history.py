"""Records of failovers and migrations: one history for both, which outlives what it refers to."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest

from cluster.live.actors.stores import LiveStores
from cluster.roles.vrm.inventory import history as history_module
from cluster.roles.vrm.inventory.failover_log import Failover, FailoverCause, FailoverLog
from cluster.roles.vrm.inventory.history import UNDER_WAY, WAITING
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.migration_log import Migration, MigrationLog
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks import tasks as tasks_module
from cluster.roles.vrm.tasks.schema import STEPS
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.tasks import Tasks, TaskStatus
from cluster.rpc.v1 import common_pb2
from tests.support.availability.ha_world import disk_vm
from tests.support.worlds.stopped_clock import StoppedClock
from tests.support.worlds.vrm_world import datacenter, host

Log = FailoverLog | MigrationLog


def refuse(_: BaseException) -> None:
    raise AssertionError("no write should have failed")


class Site:
    """A VRM's state with two hosts, opened again and again from one folder."""

    def __init__(self, folder: Path) -> None:
        self._stores = LiveStores(folder)
        self.open()

    def open(self) -> None:
        self.store = VrmStore.open(self._stores, refuse)
        facts = datacenter([host("cna-01"), host("cna-02")])
        self.inventory = Inventory.open(self.store, facts)
        self.tasks = Tasks(self.store, StoppedClock())
        self.failovers = FailoverLog(self.store, self.inventory, self.tasks)
        self.migrations = MigrationLog(self.store, self.inventory, self.tasks)

    def reopen(self) -> None:
        self.store.close()
        self.open()

    def vm(self, name: str) -> Vm:
        (vm,) = self.inventory.catalog.create([(disk_vm(name), "")])
        self.inventory.assignments.assign(vm, self.inventory.hosts[0])
        return vm

    def fail_over(self, vm: Vm) -> Failover:
        return self.failovers.start(vm, self.inventory.hosts[0], FailoverCause.DEAD, 1.0, 1)

    def migrate(self, vm: Vm) -> Migration:
        settings = common_pb2.MigrationSettings()
        return self.migrations.queue(vm, None, settings, "", evacuates=False)


@pytest.fixture
def site(tmp_path: Path) -> Site:
    return Site(tmp_path)


def test_a_failover_survives_as_it_is(site: Site) -> None:
    vm = site.vm("web")
    failover = site.fail_over(vm)
    site.failovers.mark_fenced(failover)
    site.failovers.mark_placed(failover, site.inventory.hosts[1])
    site.reopen()
    read = site.failovers.open_for(site.inventory.vm("web"))
    assert read is not None and read is site.failovers.of_task(read.task)
    assert (read.from_host, read.to_host) == tuple(site.inventory.hosts)
    assert (read.cause, read.outcome, read.attempts) == (FailoverCause.DEAD, UNDER_WAY, 1)
    assert read.task is site.tasks.find(failover.task.id)
    assert dict(read.phases()) == dict(failover.phases())


@pytest.mark.parametrize("kind", ["failovers", "migrations"])
def test_records_outlive_their_vm_and_their_task(
    site: Site, kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tasks_module, "KEPT", 1)
    vm = site.vm("web")
    if kind == "failovers":
        record: Failover | Migration = site.fail_over(vm)
        site.failovers.succeed(site.failovers.all()[0], 9.0)
    else:
        record = site.migrate(vm)
        site.migrations.end_stayed(site.migrations.all()[0], "its host was lost")
    site.inventory.catalog.delete(vm)
    assert record.vm.deleted
    for number in range(3):
        site.tasks.succeed(site.tasks.open("vm.stop", f"i-{number:08d}", "other"))
    site.reopen()
    log: Log = getattr(site, kind)
    (read,) = log.all()
    assert (read.vm.id, read.vm.name, read.vm.deleted) == (vm.id, "web", True)
    assert (read.task.id, read.task.kind) == (record.task.id, record.task.kind)
    assert read.task.ended and read.task.status is TaskStatus.SUCCEEDED
    assert read.outcome == record.outcome
    assert log.open() == []


@pytest.mark.parametrize("kind", ["failovers", "migrations"])
def test_the_oldest_ended_records_are_deleted(
    site: Site, kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(history_module, "KEPT", 3)
    log: Log = getattr(site, kind)
    start: Callable[[Vm], object] = site.fail_over if kind == "failovers" else site.migrate
    start(site.vm("open"))
    for number in range(5):
        start(site.vm(f"vm-{number}"))
        last = log.all()[-1]
        if isinstance(last, Failover):
            site.failovers.succeed(last, 9.0)
        else:
            site.migrations.end_cancelled(last)
    for _ in range(2):
        assert [each.vm.name for each in log.all()] == ["open", "vm-3", "vm-4"]
        assert [each.vm.name for each in log.open()] == ["open"]
        assert len(site.failovers.restarts()) == (2 if kind == "failovers" else 0)
        site.reopen()
        log = getattr(site, kind)


def columns(file: sqlite3.Connection) -> dict[str, list[str]]:
    """Return the columns of each table."""
    found: dict[str, list[str]] = {}
    for table, column in file.execute(
        "SELECT m.name, c.name FROM sqlite_master m, pragma_table_info(m.name) c "
        "WHERE m.type = 'table'"
    ):
        found.setdefault(table, []).append(column)
    return found


def return_to_schema(file: sqlite3.Connection, schema: int) -> None:
    """Remove everything from ``file`` that later schemas have added."""
    with closing(sqlite3.connect(":memory:")) as earlier:
        earlier.executescript("".join(STEPS[:schema]))
        kept = columns(earlier)
    for table, present in columns(file).items():
        if table not in kept:
            file.execute(f"DROP TABLE {table}")
            continue
        for column in present:
            if column not in kept[table]:
                file.execute(f"ALTER TABLE {table} DROP COLUMN {column}")
    file.execute(f"PRAGMA user_version = {schema}")


def test_records_of_an_earlier_schema_are_read(tmp_path: Path) -> None:
    site = Site(tmp_path)
    vm = site.vm("web")
    site.store.close()
    file = sqlite3.connect(tmp_path / "vrm.sqlite")
    return_to_schema(file, 4)
    file.execute(
        "INSERT INTO failovers VALUES (3, ?, 'web', 'cna-01', 'cna-02', 'isolated', 't-000009', "
        "1.0, 2.0, 3.0, 4.0, 5.0, 6.0, 7.0, 1, 'running')",
        (vm.number,),
    )
    file.commit()
    file.close()
    site.open()
    (read,) = site.failovers.all()
    assert (read.vm, read.task.id, read.cause) == (site.inventory.vm("web"), "t-000009", "isolated")
    assert (read.from_host, read.to_host) == tuple(site.inventory.hosts)
    assert (read.incarnation, read.running_s, read.outcome) == (0, 7.0, "running")
    assert site.failovers.restarts() == [read]


def test_snapshots_of_an_earlier_schema_form_a_chain(tmp_path: Path) -> None:
    """Only if none was restored: otherwise their order does not show where they came from."""
    site = Site(tmp_path)
    chained, restored = site.vm("web"), site.vm("db")
    site.store.close()
    with closing(sqlite3.connect(tmp_path / "vrm.sqlite")) as file:
        return_to_schema(file, 12)
        rows = [(number, vm.number) for number in (3, 4, 7) for vm in (chained, restored)]
        file.executemany(
            "INSERT INTO snapshots VALUES (?, ?, 's', 'ready', 1.0, 1)",
            [(10 * number + vm, vm) for number, vm in rows],
        )
        file.execute("INSERT INTO restores VALUES (?, 9, 1.0)", (restored.number,))
        file.commit()
    site.open()
    parents = dict(site.store.read("SELECT number, parent FROM snapshots"))
    first, second, third = (10 * number + chained.number for number in (3, 4, 7))
    assert (parents[first], parents[second], parents[third]) == (0, first, second)
    assert {parents[10 * number + restored.number] for number in (3, 4, 7)} == {0}
    assert site.store.read("SELECT * FROM positions") == [(chained.number, third)]


def test_a_snapshot_does_not_change_with_its_records(site: Site) -> None:
    migration = site.migrate(site.vm("web"))
    (before,) = site.migrations.snapshot()
    site.migrations.end_stayed(migration, "its host was lost")
    assert (before.outcome, before.state, before.ended) == (WAITING, WAITING, False)
    assert (migration.state, migration.ended) == ("stayed", True)
    assert before.vm is migration.vm


def test_totals_have_every_key_from_the_start(site: Site) -> None:
    assert set(site.migrations.totals) == {"moved", "stayed", "cancelled"}
    assert len(site.failovers.totals) == 2 * len(FailoverCause)
    site.failovers.give_up(site.fail_over(site.vm("web")), "it is due to be stopped")
    assert site.failovers.totals["dead", "gave-up"] == 1
    assert sum(site.failovers.totals.values()) == 1


def test_a_task_of_another_kind_has_no_record(site: Site) -> None:
    vm = site.vm("web")
    task = site.tasks.open("vm.start", vm.id, vm.name)
    assert site.migrations.of_task(task) is None
