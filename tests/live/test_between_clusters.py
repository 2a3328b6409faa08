"""A VM that migrates between clusters belongs to exactly one, whichever party dies meanwhile."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from cluster.files.datacenter import load
from tests.support.launches.live_launch import Launched, becomes, brought_up, eventually

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

FILE = """
datacenter: refresh
heartbeat: {interval: 1s, misses: 3}
storage: {lease: 6s, renewal: 2s}
clusters: [{name: a}, {name: b}]
hosts:
  - {name: "a{}", cluster: a, count: 2, cores: 8, memory: 32GiB, migration_network: 1Gbit/s}
  - {name: "b{}", cluster: b, count: 2, cores: 8, memory: 32GiB, migration_network: 1Gbit/s}
vms: [{name: db, cluster: a, vcpus: 1, memory: 1GiB, memory_profile: database, boot: 1s}]
clients: [{name: careful, vms: all, every: 500ms}]
"""


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Launched]:
    folder = tmp_path_factory.mktemp("refresh")
    file = folder / "refresh.yaml"
    file.write_text(FILE, encoding="utf-8")
    with brought_up(folder, str(file)) as up:
        yield up


@pytest.mark.parametrize("victim", ["vrm", "array", "source", "destination"])
def test_the_vm_ends_in_the_cluster_of_its_host(up: Launched, victim: str) -> None:
    (before,) = up.told("vm", "list")["vms"]
    destination = "b1" if before["cluster"] == "a" else "a1"
    if up.told("host", "show", destination)["state"] != "normal":
        destination = destination.replace("1", "2")
    order = ("vm", "migrate", "db", "--to", destination, "--compression", "none", "--no-wait")
    task = up.told(*order)["tasks"][0]["id"]
    if victim in ("vrm", "array"):
        targets = ["san-1"] if victim == "array" else []
        up.told("chaos", "inject", f"{victim}_crash", *targets, "--for", "1s")
    else:
        up.kill(host := before["host"] if victim == "source" else destination)
        becomes(lambda: up.told("host", "show", host)["state"], "faulty")
    eventually("the VRM responds", lambda: up.fusion("task", "show", task).returncode == 0)
    has_moved = up.fusion("task", "watch", task).returncode == 0
    becomes(lambda: [vm["state"] for vm in up.told("vm", "list")["vms"]], ["running"])
    (after,) = up.told("vm", "list")["vms"]
    assert after["cluster"] == after["host"][0] == (destination if has_moved else before["host"])[0]
    if victim == "vrm":
        file = up.home.parent / "now.yaml"
        up.told("state", "export", str(file))
        assert [vm.spec.cluster for vm in load(str(file)).vms] == [after["cluster"]]
    assert up.held()[after["id"]][0] == after["host"]
    assert {it["lost_durable"] for it in up.told("client", "list", "--verify")["clients"]} == {0}
