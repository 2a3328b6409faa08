"""Stores of earlier versions: brought up to date, with all that they held."""

from __future__ import annotations

import asyncio
import sqlite3
from dataclasses import fields
from pathlib import Path

from cluster.live.actors.stores import LiveStores
from cluster.roles.vrm.inventory.history import VmRecord
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.migration_log import MigrationLog
from cluster.roles.vrm.inventory.records import Desired, Host, Vm, name_of
from cluster.roles.vrm.tasks.store import SCHEMA, VrmStore
from cluster.roles.vrm.tasks.tasks import Task, Tasks
from cluster.rpc import convert
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.settings.migration import (
    AdaptiveRate,
    Compression,
    MigrationSettings,
    NoConvergence,
)
from fusion.spec import Admission, AdmissionKind, ClusterSpec, IsolationResponse, StorageFault
from fusion.vms.states import VmState
from tests.support.availability.ha_world import disk_vm
from tests.support.worlds.stopped_clock import StoppedClock
from tests.support.worlds.vrm_world import datacenter, host, vm

#: What the first version wrote, word for word.
SCHEMA_1 = """
CREATE TABLE meta (key TEXT PRIMARY KEY, value INTEGER NOT NULL);
CREATE TABLE clusters (position INTEGER PRIMARY KEY, settings BLOB NOT NULL);
CREATE TABLE hosts (
    position INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, spec BLOB NOT NULL,
    incarnation INTEGER NOT NULL DEFAULT 0, address TEXT NOT NULL DEFAULT '',
    metrics_url TEXT NOT NULL DEFAULT '', pid INTEGER NOT NULL DEFAULT 0
);
CREATE TABLE vms (
    number INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, spec BLOB NOT NULL,
    vm_group TEXT NOT NULL, desired TEXT NOT NULL, host TEXT NOT NULL DEFAULT '',
    epoch INTEGER NOT NULL DEFAULT 0, cpu_unsure INTEGER NOT NULL DEFAULT 0
);
CREATE TABLE deployed (vm_group TEXT PRIMARY KEY);
CREATE TABLE tasks (
    number INTEGER PRIMARY KEY, kind TEXT NOT NULL, entity TEXT NOT NULL,
    entity_name TEXT NOT NULL, request_id TEXT NOT NULL, status TEXT NOT NULL,
    progress_percent INTEGER NOT NULL, reason TEXT NOT NULL, started_s REAL NOT NULL,
    ended_s REAL NOT NULL
);
CREATE TABLE events (
    number INTEGER PRIMARY KEY, time_s REAL NOT NULL, severity TEXT NOT NULL, kind TEXT NOT NULL,
    message TEXT NOT NULL, cluster TEXT NOT NULL, host TEXT NOT NULL, vm TEXT NOT NULL,
    task TEXT NOT NULL
);
PRAGMA user_version = 1;
"""


def refuse(_: BaseException) -> None:
    raise AssertionError("no write should have failed")


def named(record: VmRecord) -> dict[str, object]:
    """Return the fields of ``record``, with names in place of objects."""
    values = {each.name: getattr(record, each.name) for each in fields(record)}
    return {
        name: value.id
        if isinstance(value, Task | Vm)
        else name_of(value)
        if isinstance(value, Host)
        else value
        for name, value in values.items()
    }


def write_schema_1(folder: Path) -> None:
    """Leave the store of a datacenter with one host and one VM on it."""
    file = sqlite3.connect(folder / "vrm.sqlite")
    file.executescript(SCHEMA_1)
    cluster = vrm_pb2.Cluster(name="production", placement="pack", ha=True, cpu_baseline="g5")
    spec = common_pb2.VmSpec()
    spec.CopyFrom(convert.vm_to_message(vm("web")))  # which is shared
    for later in ("volumes", "ha", "restart_priority"):
        spec.ClearField(later)
    file.execute("INSERT INTO clusters VALUES (0, ?)", (cluster.SerializeToString(),))
    file.execute(
        "INSERT INTO hosts VALUES (0, 'cna-01', ?, 4, 'a:1', 'http://a', 77)",
        (convert.host_to_message(host("cna-01")).SerializeToString(),),
    )
    file.execute(
        "INSERT INTO vms VALUES (7, 'web', ?, 'web', 'running', 'cna-01', 5, 0)",
        (spec.SerializeToString(),),
    )
    file.execute("INSERT INTO meta VALUES ('vm', 7)")
    file.execute("INSERT INTO deployed VALUES ('web')")
    file.commit()
    file.close()


def test_a_store_of_the_first_schema_keeps_all_that_it_held(tmp_path: Path) -> None:
    write_schema_1(tmp_path)
    for _ in range(2):  # the second time there is nothing left to do
        store = VrmStore.open(LiveStores(tmp_path), refuse)
        assert store.read("PRAGMA user_version") == [(SCHEMA,)]
        inventory = Inventory.open(store, datacenter([host("elsewhere")]))
        assert inventory.clusters["production"] == ClusterSpec(
            "production", placement=inventory.clusters["production"].placement, cpu_baseline="g5"
        )
        assert inventory.clusters["production"].placement == "pack"
        (found,) = inventory.vms.values()
        assert (found.number, found.name, found.epoch) == (7, "web", 5)
        assert (found.desired, found.state) == (Desired.RUNNING, VmState.UNKNOWN)
        assert found.host is inventory.host("cna-01")
        assert found.host.incarnation == 4
        assert inventory.tables.is_deployed("web")
        assert store.read("SELECT * FROM failovers") == []
        store.close()


def test_settings_of_availability_survive(tmp_path: Path) -> None:
    clusters = (
        ClusterSpec(
            "production",
            admission=Admission(AdmissionKind.PERCENTAGE, cpu_percent=30.0, memory_percent=20.0),
            isolation_response=IsolationResponse.STOP,
            storage_fault=StorageFault.RESTART,
            restarts_per_host=3,
            protected_vms_per_host=2,
            protected_vcpus_per_host=6,
        ),
        ClusterSpec(
            "test", admission=Admission(AdmissionKind.SPARE_HOSTS, spare_hosts=("cna-02",))
        ),
    )
    facts = datacenter([host("cna-01")], [], *clusters)
    store = VrmStore.open(LiveStores(tmp_path), refuse)
    Inventory.open(store, facts).catalog.create([(disk_vm("web"), "")])
    store.close()
    store = VrmStore.open(LiveStores(tmp_path), refuse)
    inventory = Inventory.open(store, facts)
    assert tuple(inventory.clusters.values()) == clusters
    (found,) = inventory.vms.values()
    assert found.spec == disk_vm("web")
    assert found.state is VmState.CREATING
    store.close()


def test_settings_of_migrations_survive(tmp_path: Path) -> None:
    settings = MigrationSettings(
        compression=Compression.LZ4,
        downtime_s=0.05,
        rounds=7,
        no_convergence=NoConvergence.GIVE_UP,
        skip_hot=True,
        rate=AdaptiveRate(1e8, 5e7, 5e8),
        per_host=3,
        per_cluster=12,
    )
    facts = datacenter([host("cna-01")], [], ClusterSpec("production", migration=settings))
    store = VrmStore.open(LiveStores(tmp_path), refuse)
    Inventory.open(store, facts)
    store.close()
    store = VrmStore.open(LiveStores(tmp_path), refuse)
    assert Inventory.open(store, facts).clusters["production"].migration == settings
    store.close()


def test_records_of_migrations_survive_as_they_are(tmp_path: Path) -> None:
    async def run() -> None:
        facts = datacenter([host("cna-01"), host("cna-02")])
        store = VrmStore.open(LiveStores(tmp_path), refuse)
        inventory, tasks = Inventory.open(store, facts), Tasks(store, StoppedClock())
        first, second = inventory.hosts
        migrations = MigrationLog(store, inventory, tasks)
        waiting, begun, ended = inventory.catalog.create(
            [(disk_vm(f"vm-{n}"), "") for n in range(3)]
        )
        default = convert.migration_to_message(MigrationSettings())
        for each in (waiting, begun, ended):
            inventory.assignments.assign(each, first)
            migrations.queue(each, None, default, "", evacuates=each is begun)
        forecast = vrm_pb2.MigrationForecast(duration_s=3.5, converges=True)
        for migration in migrations.waiting()[1:]:
            epochs = inventory.epochs.reserve_epochs(migration.vm)
            migrations.start(migration, second, epochs, forecast)
        last = migrations.under_way()[-1]
        last.progress.round = 4
        migrations.end_stayed(last, "the link broke")
        written = list(map(named, migrations.all()))
        store.close()

        store = VrmStore.open(LiveStores(tmp_path), refuse)
        inventory, tasks = Inventory.open(store, facts), Tasks(store, StoppedClock())
        read = MigrationLog(store, inventory, tasks)
        assert list(map(named, read.all())) == written
        assert [each.vm for each in read.waiting()] == [inventory.vm("vm-0")]
        assert [each.vm for each in read.under_way()] == [inventory.vm("vm-1")]
        assert all(each.task is tasks.find(each.task.id) for each in read.all())
        assert all(each.source is inventory.host("cna-01") for each in read.all())
        assert read.active(ended) is None and read.open_for(ended) is None
        again = inventory.vm("vm-1")
        assert (again.epoch, again.epoch_reserved, again.next_epoch) == (1, 3, 4)
        store.close()

    asyncio.run(run())
