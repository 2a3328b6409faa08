"""A VM migrating between clusters belongs to exactly one, whichever party dies at any step."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from cluster.files.datacenter import load
from tests.support.launches.live_launch import Launched, becomes, brought_up, eventually

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

#: The guest rewrites its memory during the only round, so each step takes about three seconds.
FILE = """
datacenter: refresh
speed: 2
heartbeat: {interval: 1s, misses: 3}
storage: {lease: 6s, renewal: 2s}
clusters:
  - name: a
    migration: &slow
      {overhead: 3s, compression: none, rounds: 1, no_convergence: stop-and-copy, skip_hot: false}
  - {name: b, migration: *slow}
hosts:
  - &host
    {name: "a{}", cluster: a, count: 2, cores: 8, memory: 32GiB, boot: 1s,
     migration_network: 500Mbit/s}
  - {<<: *host, name: "b{}", cluster: b}
memory_profiles: {busy: {zero: 0%, writes: [{set: 100%, rate: 200MiB/s, order: sequential}]}}
vms: [{name: db, cluster: a, vcpus: 1, memory: 256MiB, memory_profile: busy, boot: 1s}]
clients: [{name: careful, vms: all, every: 500ms}]
"""


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Launched]:
    folder = tmp_path_factory.mktemp("refresh")
    file = folder / "refresh.yaml"
    file.write_text(FILE, encoding="utf-8")
    with brought_up(folder, str(file)) as up:
        yield up


def once_it_works(up: Launched, *words: str) -> Any:
    """Return the output of a command, which fails while the datacenter is recovering."""

    def attempt() -> Any:
        try:
            return up.told(*words)
        except AssertionError:
            return None

    return eventually(" ".join(words), attempt)


def step_of(up: Launched, task: str) -> str:
    row = once_it_works(up, "task", "show", task)
    if row["ended_s"] is not None:
        return "moved" if row["status"] == "succeeded" else "stayed"
    progress = row.get("migration")
    return progress["phase"] if progress and progress["round"] else "starting"


@pytest.mark.parametrize("victim", ["vrm", "array", "source", "destination"])
@pytest.mark.parametrize("step", ["starting", "pre-copy", "hand-over", "moved"])
def test_the_vm_ends_in_the_cluster_of_its_host(up: Launched, step: str, victim: str) -> None:
    for host, state in zip(up.hosts(), up.host_states(), strict=True):
        if state != "normal":
            up.told("host", "on", host)
    (before,) = up.told("vm", "list")["vms"]
    destination = "b1" if before["cluster"] == "a" else "a1"
    order = ("vm", "migrate", "db", "--to", destination)
    once_it_works(up, *order, "--dry-run")
    task = up.told(*order, "--no-wait")["tasks"][0]["id"]
    becomes(lambda: step_of(up, task), step)

    if victim in ("vrm", "array"):
        targets = ["san-1"] if victim == "array" else []
        up.told("chaos", "inject", f"{victim}_crash", *targets, "--for", "1s")
    else:
        up.kill(host := before["host"] if victim == "source" else destination)
        becomes(lambda: up.told("host", "show", host)["state"], "faulty")

    eventually("the migration ends", lambda: step_of(up, task) in ("moved", "stayed"), every_s=0.3)
    has_moved = step_of(up, task) == "moved"
    assert has_moved or step != "moved"
    eventually("a host has the VM", lambda: before["id"] in up.held(), every_s=0.3)
    becomes(up.vm_states, ["running"], every_s=0.3)
    (after,) = up.told("vm", "list")["vms"]
    assert after["cluster"] == after["host"][0] == (destination if has_moved else before["host"])[0]
    if victim == "vrm":
        file = up.home.parent / f"{step}.yaml"
        up.told("state", "export", str(file))
        assert [vm.spec.cluster for vm in load(str(file)).vms] == [after["cluster"]]
    assert up.held()[after["id"]][0] == after["host"]
    clients = once_it_works(up, "client", "list", "--verify")["clients"]
    assert {it["lost_durable"] for it in clients} == {0}
