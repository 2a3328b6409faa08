"""Live hosts die or hang while clients use their VMs: each VM runs elsewhere, exactly once."""

from __future__ import annotations

import os
import signal
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from cluster.live.actors.stores import LiveStores
from cluster.rpc.enumerations import HOST_STATE_OF
from cluster.runtime.parties import GATEWAY
from fusion.vms.guest.client_log import RequestOutcome
from fusion.vms.states import VmState
from tests.released.interfaces import DATA, metrics
from tests.support.launches.live_launch import Launched, becomes, brought_up, eventually

pytestmark = [pytest.mark.live, pytest.mark.gate]

ROOT = Path(__file__).parents[2]
PLANTED = Path(__file__).parent / "planted"

#: Every VM has a client for entries on disk, and one for entries in memory.
CLIENTS = """
  - {name: careful, vms: all, every: 250ms, time_limit: 1s}
  - {name: careless, vms: all, every: 250ms, time_limit: 1s, durability: ram}
"""

#: Nearly always some entries in memory are still to be written.
CARELESS = """
  - {vms: all, every: 100ms, time_limit: 1s, durability: ram}
"""

FILE = """
datacenter: ha
heartbeat: {interval: 1s, misses: 5}
tick: 500ms
storage: {lease: 6s, renewal: 2s}
hosts:
  - {name: "cna-{:02d}", count: HOSTS, sockets: 2, cores: 4, mhz: 2600, memory: 64GiB}
vms:
  - {name: "web-{:02d}", count: 8, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 2s}
clients:
"""


@contextmanager
def datacenter(folder: Path, whose: str, hosts: int = 4, **variables: str) -> Iterator[Launched]:
    """Launch the datacenter with its clients, and wait until all of them are answered."""
    file = folder / "ha.yaml"
    file.write_text(FILE.replace("HOSTS", str(hosts)) + whose, encoding="utf-8")
    # Processes of an existing Ray keep the variables with which it was started.
    with brought_up(folder, str(file), share_ray=not variables, **variables) as up:
        eventually("clients are answered", lambda: all(c["answered"] for c in clients(up)))
        yield up


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Launched]:
    with datacenter(tmp_path_factory.mktemp("ha"), CLIENTS) as up:
        yield up


def clients(up: Launched, *options: str) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = up.told("client", "list", *options)["clients"]
    return found


def place(up: Launched, name: str) -> str:
    """Return the host of a VM."""
    host: str = up.told("vm", "show", name)["host"]
    return host


def vms_on(up: Launched, host: str) -> set[str]:
    """Return the VMs on a host by their identities, from the VRM's records."""
    return {vm["id"] for vm in up.told("vm", "list")["vms"] if vm["host"] == host}


def events(up: Launched, host: str) -> list[dict[str, Any]]:
    return [each for each in up.told("events", "--last", "0")["events"] if each["host"] == host]


def failed_over(up: Launched, host: str, vms: set[str]) -> list[dict[str, Any]]:
    """Wait until ``vms`` run elsewhere and their clients were answered; return their failovers."""

    def found() -> list[dict[str, Any]]:
        every = up.told("failover", "list")["failovers"]
        mine = [each for each in every if each["from_host"] == host]
        answered = [each for each in mine if each["first_answer_s"] is not None]
        done = [each for each in answered if each["outcome"] != "under way"]
        return done if len(done) == len(vms) else []

    failovers = eventually(f"the VMs of {host} run elsewhere", found, within_s=60.0, every_s=0.5)
    assert {each["vm"] for each in failovers} == vms
    assert {each["outcome"] for each in failovers} == {"running"}
    assert host not in {each["to_host"] for each in failovers}
    return failovers


def hang_until_failed_over(up: Launched, host: str) -> None:
    """Stop the process of ``host`` until its VMs run elsewhere."""
    vms = vms_on(up, host)
    pid = up.pid_of(host)
    os.kill(pid, signal.SIGSTOP)
    try:
        failed_over(up, host, vms)
    finally:
        os.kill(pid, signal.SIGCONT)


def assert_nothing_old_was_answered(up: Launched) -> None:
    """Check that no answer has an older epoch than an earlier one, and that no entry is lost."""
    assert {client["lost_durable"] for client in clients(up, "--verify")} == {0}
    (store,) = up.home.rglob("gateway.sqlite")

    def answered() -> list[tuple[int, int]]:
        connection = LiveStores(store.parent).open(GATEWAY)
        rows: list[tuple[int, int]] = connection.execute(
            "SELECT client, epoch FROM attempts WHERE outcome = ? ORDER BY client, ended_s",
            (RequestOutcome.ANSWERED,),
        ).fetchall()
        connection.close()
        return rows if len({epoch for _, epoch in rows}) > 1 else []

    rows = eventually("the gateway has stored answers of two epochs", answered)
    assert rows == sorted(rows)


def test_an_array_refuses_what_a_host_writes_that_ignores_its_leases(tmp_path: Path) -> None:
    path = os.pathsep.join([str(PLANTED), str(ROOT)])
    with datacenter(tmp_path, CARELESS, hosts=3, PYTHONPATH=path) as up:
        victim = place(up, "web-01")
        hang_until_failed_over(up, victim)
        refused = eventually(
            "the VRM hears that writes were refused",
            lambda: [
                each
                for each in events(up, victim)
                if "refused its write request" in each["message"]
            ],
        )
        assert {each["kind"] for each in refused} == {"vm.discarded"}
        assert_nothing_old_was_answered(up)


def test_a_host_is_emptied_by_migration_and_gets_back_what_it_had(up: Launched) -> None:
    def vms() -> dict[str, tuple[str, str]]:
        return {vm["name"]: (vm["host"], vm["state"]) for vm in up.told("vm", "list")["vms"]}

    before, host = vms(), place(up, "web-01")
    up.told("host", "maintenance", "enter", host)
    assert up.told("host", "show", host)["state"] == "maintenance"
    meanwhile = vms()
    assert {state for _, state in meanwhile.values()} == {"running"}
    assert host not in {where for where, _ in meanwhile.values()}
    assert {client["lost"] for client in clients(up, "--verify")} == {0}
    up.told("host", "maintenance", "exit", host, "--return")
    becomes(vms, before)


def test_vms_of_a_killed_host_answer_elsewhere(up: Launched) -> None:
    victim = place(up, "web-01")
    vms = vms_on(up, victim)
    os.kill(up.pid_of(victim), signal.SIGKILL)
    for failover in failed_over(up, victim, vms):
        assert failover["cause"] == "dead"
        phases = failover["phases"]
        assert sum(phases.values()) == pytest.approx(failover["gap_s"])
    assert_nothing_old_was_answered(up)


def test_a_host_that_hung_drops_its_copies_and_keeps_silent(up: Launched) -> None:
    victim = place(up, "web-02")
    vms = vms_on(up, victim)
    hang_until_failed_over(up, victim)
    becomes(
        lambda: {each["vm"] for each in events(up, victim) if each["kind"] == "vm.discarded"},
        vms,
    )
    becomes(lambda: up.told("host", "show", victim)["state"], "normal")
    known = {vm["id"]: (vm["host"], VmState.RUNNING) for vm in up.told("vm", "list")["vms"]}
    assert up.held() == known
    assert_nothing_old_was_answered(up)


def test_released_metrics_are_there_with_their_labels(up: Launched) -> None:
    """After failovers and a migration there are samples of every kind."""
    hosts = [name for name, host in up.hosts().items() if HOST_STATE_OF[host.state] == "normal"]
    up.told("vm", "migrate", "web-03")
    present = set()
    for name in ("vrm", "san-1", "gateway", "launcher", *hosts):
        with urllib.request.urlopen(up.state.metrics_urls[name], timeout=30) as answer:
            present.update(metrics(answer.read().decode()))
    released = (DATA / "metrics.txt").read_text(encoding="utf-8").splitlines()
    assert [line for line in released if line not in present] == []
