"""The folder of a run that has ended, with the databases of a simulated incident."""

from __future__ import annotations

import json
import shutil
import sqlite3
from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.live.console import token
from cluster.live.run.ending import save_end
from cluster.live.run.permissions import protect_runs
from cluster.live.run.run_state import LAST_STATE, RecordedProcess, RunState
from cluster.live.run.saved_datacenter import save_datacenter
from cluster.live.servers import login
from cluster.rpc.v1.vrm_pb2 import VmOrder
from cluster.simulated.world.stores import SimulatedStores
from fusion.settings.alarm_receivers import AlarmReceivers
from tests.support.worlds.site import site

LAUNCHED_AT = 1_800_000_000.0
PASSWORD = 'tr0ub4dor "&" hörse'
WEBHOOK = "https://hooks.example.org/services/T0QX41/B7Zk29sLqq?sig=9fD3kkQw0pe"

_FILE = """
datacenter: shop
heartbeat: {interval: 1s, misses: 3}
hosts: [{name: "cna-{:02d}", count: 3, cores: 8, mhz: 2600, memory: 64GiB}]
storage: {arrays: [{name: san-1, datastores: [{name: gold, capacity: 1TiB}]}]}
vms: [{name: "web-{:02d}", count: 3, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 1s}]
clients: [{name: orders, vms: [web-01, web-02, web-03], every: 500ms}]
"""


def log(run: Path, process: str, at_s: float, event: str, **fields: object) -> None:
    """Add a line to the log of a process."""
    stamp = datetime.fromtimestamp(LAUNCHED_AT + at_s, UTC).isoformat()
    line = {"event": event, "process": process, "level": "info", "timestamp": stamp, **fields}
    with (run / "logs" / f"{process}.jsonl").open("a", encoding="utf-8") as opened:
        opened.write(json.dumps(line) + "\n")


def change(file: Path, statement: str, *values: object) -> None:
    with closing(sqlite3.connect(file)) as store, store:
        store.execute(statement, values)


@pytest.fixture(scope="session")
def incident(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Give the folder of a run of 100 s, in which cna-02 lost its power after 30 s."""
    top = tmp_path_factory.mktemp("incident")
    (top / "shop.yaml").write_text(_FILE)
    datacenter = load(str(top / "shop.yaml"))
    run = top / "shop" / "run-20270115-080000-7"
    (run / "logs").mkdir(parents=True)
    opened: list[tuple[SimulatedStores, str]] = []
    with pytest.MonkeyPatch.context() as patch:
        real = SimulatedStores.open
        patch.setattr(SimulatedStores, "open", lambda *its: opened.append(its) or real(*its))
        with site(datacenter) as there:
            there.world.run_until(30.0)
            there.world.run(there.world.supply.off("cna-02"))
            there.world.run_until(100.0)
            for stores, name in opened:
                (run / f"{name}.sqlite").write_bytes(stores.image(name))
    request = VmOrder(vm="web-03").SerializeToString()  # only live VRMs log requests
    insert = "INSERT INTO requests VALUES (1, 90.0, '/fusion.v1.Vrm/RebootVm', 'r', ?, x'')"
    change(run / "vrm.sqlite", insert, request)
    save_datacenter(replace(datacenter, alarms=AlarmReceivers(webhooks=(WEBHOOK,))), run)
    save_end(run, 100.0)
    log(run, "vrm", 1.0, "starting")
    return run


@pytest.fixture
def run(incident: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Give a copy of that run in a home of its own; it still has its login and token."""
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    folder = shutil.copytree(incident, tmp_path / "home" / "shop" / incident.name)
    launcher = RecordedProcess(1, "never", "launcher")
    RunState("shop", str(folder), launcher, "up", launched_at=LAUNCHED_AT).save(folder / LAST_STATE)
    login.write(folder, login.Login("admin", PASSWORD))
    token.write(folder)
    protect_runs(folder.parent)
    return folder
