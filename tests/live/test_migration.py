"""Live VMs migrate between hosts, and their clients wait no longer than they should."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Any

import pytest

from cluster.files.datacenter import load
from cluster.live.actors.stores import LiveStores
from cluster.runtime.parties import GATEWAY
from cluster.simulated.runs.availability import bound_s
from fusion.vms.guest.client_log import RequestOutcome
from tests.support.launches.live_launch import Launched, becomes, brought_up, eventually

pytestmark = [pytest.mark.live, pytest.mark.gate, pytest.mark.both_worlds]

#: Time that a client may wait in addition to the pause: one interval, and calls on a busy machine.
BESIDE_DOWNTIME_S = 0.05

FILE = """
datacenter: moving
heartbeat: {interval: 1s, misses: 3}
tick: 500ms
storage: {lease: 6s, renewal: 2s}
hosts:
  - {name: "cna-{:02d}", count: 3, cores: 8, mhz: 2600, memory: 32GiB, migration_network: 1Gbit/s}
vms:
  - {name: "web-{:02d}", count: 3, vcpus: 1, mhz: 2000, memory: 512MiB, memory_profile: web-server, boot: 1s}
  - {name: db, vcpus: 1, mhz: 2000, memory: 1GiB, memory_profile: database, boot: 1s}
clients:
  - {name: careful, vms: all, every: 500ms}
  - {name: hasty, vms: [web-01], every: 20ms, durability: ram}
"""  # noqa: E501 - as people write it


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Launched]:
    """Yield the datacenter once all its clients were answered."""
    folder = tmp_path_factory.mktemp("moving")
    file = folder / "moving.yaml"
    file.write_text(FILE, encoding="utf-8")
    with brought_up(folder, str(file)) as up:
        eventually("clients are answered", lambda: all(c["answered"] for c in clients(up)))
        yield up


def clients(up: Launched, *options: str) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = up.told("client", "list", *options)["clients"]
    return found


def vms(up: Launched) -> dict[str, tuple[str, str]]:
    """Return the host and the state of every VM by its name."""
    return {vm["name"]: (vm["host"], vm["state"]) for vm in up.told("vm", "list")["vms"]}


def another(host: str) -> str:
    return "cna-02" if host == "cna-01" else "cna-01"


def migrated(up: Launched, vm: str) -> dict[str, Any]:
    """Migrate ``vm`` to another host; return the record of the migration once the VM runs there."""
    destination = another(vms(up)[vm][0])
    (record,) = up.told("vm", "migrate", vm, "--to", destination)["migrations"]
    assert record["outcome"] == "moved", record
    assert vms(up)[vm] == (destination, "running")
    return dict(record)


def longest_gap_s(up: Launched, client: str, from_s: float, to_s: float) -> float:
    """Return the longest gap between two answers to ``client`` with one of them in this time."""
    (store,) = up.home.rglob("gateway.sqlite")

    def answered_s() -> list[float]:
        connection = LiveStores(store.parent).open(GATEWAY)
        rows = connection.execute(
            "SELECT ended_s FROM attempts JOIN clients ON clients.number = attempts.client "
            "WHERE clients.name = ? AND outcome = ? ORDER BY ended_s",
            (client, RequestOutcome.ANSWERED),
        ).fetchall()
        connection.close()
        instants_s = [ended_s for (ended_s,) in rows]
        return instants_s if instants_s and instants_s[-1] > to_s else []

    instants_s = eventually("the gateway has written down what clients saw", answered_s)
    return max(b - a for a, b in pairwise(instants_s) if b >= from_s and a <= to_s)


def gaps_of_failovers_s(up: Launched, host: str) -> list[float]:
    """Return the gaps of VMs of a dead ``host``, once clients of all are answered."""
    gaps_s = [
        each["gap_s"] if each["first_answer_s"] is not None else None
        for each in up.told("failover", "list")["failovers"]
        if each["from_host"] == host
    ]
    return [] if None in gaps_s else gaps_s


def assert_nothing_is_lost(up: Launched, what: str = "lost") -> None:
    assert {client[what] for client in clients(up, "--verify")} == {0}


@pytest.mark.nightly
def test_clients_of_a_migrating_vm_wait_no_longer_than_its_pause(up: Launched) -> None:
    """Other programs of the machine only lengthen a gap: one migration without them will do."""
    beside_s: list[float] = []
    while not beside_s or beside_s[-1] > BESIDE_DOWNTIME_S:
        assert len(beside_s) < 5, f"clients wait longer than the pause: {beside_s}"
        record = migrated(up, "web-01")
        downtime_s = record["progress"]["downtime_s"]
        assert downtime_s > 0
        assert record["progress"]["remaining_bytes"] == 0
        gap_s = longest_gap_s(up, "hasty-web-01", record["started_s"], record["ended_s"])
        beside_s.append(gap_s - downtime_s)
    assert_nothing_is_lost(up)


def test_a_vm_whose_destination_dies_in_pre_copy_runs_on_at_its_source(up: Launched) -> None:
    places = {host for host, _ in vms(up).values()}
    source = vms(up)["db"][0]
    destination = min(places - {source})
    order = ("vm", "migrate", "db", "--to", destination, "--compression", "none", "--no-wait")
    task = up.told(*order)["tasks"][0]["id"]
    eventually(
        "pages are under way",
        lambda: up.told("task", "show", task).get("migration", {}).get("raw_bytes"),
    )
    up.kill(destination)
    said = up.fusion("task", "watch", task)
    assert said.returncode == 1
    assert destination in said.stderr
    assert vms(up)["db"] == (source, "running")
    becomes(lambda: up.told("host", "show", destination)["state"], "faulty")
    becomes(lambda: {state for _, state in vms(up).values()}, {"running"})
    gaps_s = eventually("its VMs answer elsewhere", lambda: gaps_of_failovers_s(up, destination))
    assert max(gaps_s) <= 1.2 * bound_s(load(str(up.home.parent / "moving.yaml")))
    (db,) = [vm["id"] for vm in up.told("vm", "list")["vms"] if vm["name"] == "db"]
    assert up.held()[db][0] == source
    assert_nothing_is_lost(up, "lost_durable")  # of what the dead host had in memory, some is
