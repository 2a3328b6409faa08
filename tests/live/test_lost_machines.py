"""A datacenter on three machines serves after the loss of each of them but Ray's head."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.launches.live_launch import becomes, eventually
from tests.support.launches.machines import DISK, Machine, ray_machines
from tests.support.launches.spread import PATIENCE_S, column, state_on

pytestmark = [pytest.mark.live, pytest.mark.timeout(600)]

NODES = ("vrm-1", "vrm-2", "san-1-a", "san-1-b")

FILE = """
datacenter: spread
heartbeat: {interval: 1s, misses: 8}
vrm: {standby: true}
storage: {standby: true, lease: 15s}
hosts:
  - {name: "cna-{:02d}", count: 3, sockets: 2, cores: 8, mhz: 2600, memory: 64GiB}
vms:
  - {name: "db-{:02d}", count: 3, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 1s}
clients:
  - {vms: ["db-{:02d}"], every: 500ms, durability: disk}
"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Machine]]:
    """Return Ray's head, the machine from which the datacenter was launched, and another."""
    with ray_machines(tmp_path_factory.mktemp("machines")) as machines:
        launching = machines[1]
        (launching.folder / "spread.yaml").write_text(FILE)
        launched = launching.fusion("up", f"{DISK}/spread.yaml", "--detach", "--ray-address=auto")
        assert launched.returncode == 0, launched.stderr
        assert "the datacenter won't survive losing the Ray head node" in launched.stderr
        yield machines


def machines_of(head: Machine, *parties: str) -> list[str]:
    state = state_on(head)
    return [state["routes"][state["addresses"][name]].partition(":")[0] for name in parties]


def wait_until_whole(machine: Machine) -> None:
    becomes(lambda: column(machine, "state", "host", "list"), ["normal"] * 3, PATIENCE_S)
    for pair in ("vrm", "array"):
        becomes(
            lambda pair=pair: sorted(column(machine, "role", pair, "status")),
            ["active", "standby"],
            PATIENCE_S,
        )


def wait_until_clients_are_answered(machine: Machine) -> None:
    before = eventually(
        "the gateway answers", lambda: column(machine, "answered", "client", "list")
    )

    def answered() -> list[bool]:
        return list(map(int.__gt__, column(machine, "answered", "client", "list"), before))

    becomes(answered, [True] * 3, PATIENCE_S)


def test_the_nodes_of_each_pair_are_apart_from_each_other_and_their_witness(cluster) -> None:
    head, launching, other = cluster
    wait_until_whole(other)
    found = machines_of(head, "arbiter", *NODES)
    assert found == [each.address for each in (head, launching, other, other, launching)]


@pytest.mark.parametrize("number", [1, 2], ids=["launching", "other"])
def test_it_serves_without_a_machine_and_is_whole_after_its_return(cluster, number) -> None:
    head, lost, staying = cluster[0], cluster[number], cluster[3 - number]
    wait_until_clients_are_answered(staying)
    lost.lose()
    becomes(lambda: column(staying, "state", "host", "list").count("faulty"), 1, PATIENCE_S)
    becomes(lambda: column(staying, "state", "vm", "list"), ["running"] * 3, PATIENCE_S)
    wait_until_clients_are_answered(staying)
    rebooted = staying.fusion("vm", "reboot", "db-01")
    assert rebooted.returncode == 0, rebooted.stderr

    lost.switch_on()
    lost.start_ray(head)
    # Until Ray has noticed the loss, the routes still show the nodes where they were.
    wait_until_whole(lost)
    # A node that had to start beside the witness moves on, and its pair is not whole meanwhile.
    apart = [lost.address, staying.address] * 2
    becomes(lambda: sorted(machines_of(head, *NODES)), sorted(apart), PATIENCE_S)
    wait_until_whole(lost)
    becomes(lambda: column(lost, "lost", "client", "list", "--verify"), [0] * 3, PATIENCE_S)


def test_it_is_shut_down_from_a_machine_that_did_not_launch_it(cluster) -> None:
    ended = cluster[2].fusion("down")
    assert ended.returncode == 0, ended.stderr
    for machine in cluster:
        assert list(machine.folder.glob("fusion/*/run.json")) == []
        ours = "ray::.*Actor|cluster[.]console"
        becomes(lambda machine=machine, ours=ours: machine.run("pgrep", "-af", ours).stdout, "")
        assert machine.run("pgrep", "-x", "raylet").stdout
