"""A datacenter on three machines outlives Ray's head, which is set up as the manual says."""

from __future__ import annotations

import re
from collections.abc import Iterator
from importlib.metadata import version

import pytest

from cluster.live.launch.detached.head_loss import too_old
from tests.live.test_lost_machines import (
    FILE,
    wait_until_clients_are_answered,
    wait_until_whole,
)
from tests.support.launches.live_launch import becomes, eventually
from tests.support.launches.machines import DISK, FUSION, ROOT, Machine, ray_machines
from tests.support.launches.spread import PATIENCE_S, column, state_on

pytestmark = [
    pytest.mark.live,
    pytest.mark.timeout(600),
    pytest.mark.skipif(bool(too_old(version("ray"))), reason=too_old(version("ray"))),
]

UP = ("up", f"{DISK}/spread.yaml", "--detach", "--ray-address=auto")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Machine]]:
    manual = (ROOT / "docs" / "guides/ray-clusters.md").read_text(encoding="utf-8")
    variables = dict(re.findall(r"export (RAY_\w+)=(\S+)", manual))
    variables["RAY_gcs_storage_path"] = f"{DISK}/ray-tables"
    with ray_machines(tmp_path_factory.mktemp("machines"), **variables) as machines:
        (machines[0].folder / "spread.yaml").write_text(FILE)
        yield machines


@pytest.fixture(scope="module")
def launch_output(cluster: list[Machine]) -> str:
    """Launch the datacenter of the tests that keep it running."""
    launched = cluster[0].fusion(*UP)
    assert launched.returncode == 0, launched.stderr
    return launched.stderr


def return_of(head: Machine) -> None:
    head.switch_on()
    head.start_ray(head)


def actors_on(machine: Machine) -> str:
    return machine.run("pgrep", "-af", "ray::.*Actor").stdout


def test_a_launch_that_loses_the_head_is_shut_down_at_its_return(cluster):
    head = cluster[0]
    with head.start(*FUSION, *UP):
        eventually(
            "a node of a pair runs", lambda: "NodeActor" in actors_on(cluster[1]), PATIENCE_S
        )
        head.lose()
    return_of(head)
    for machine in cluster:
        becomes(lambda machine=machine: actors_on(machine), "", PATIENCE_S)


def test_the_datacenter_goes_on_without_the_head_and_is_whole_after_its_return(
    cluster, launch_output
):
    head, other = cluster[0], cluster[1]
    assert "won't survive losing the Ray head node" not in launch_output
    wait_until_whole(other)
    wait_until_clients_are_answered(head)
    run = state_on(head)["folder"]
    head.lose()
    becomes(lambda: column(other, "state", "host", "list").count("faulty"), 1, PATIENCE_S)
    becomes(lambda: column(other, "state", "vm", "list"), ["running"] * 3, PATIENCE_S)
    rebooted = other.fusion("vm", "reboot", "db-01")
    assert rebooted.returncode == 0, rebooted.stderr

    return_of(head)
    wait_until_whole(head)
    assert state_on(head)["folder"] == run
    becomes(lambda: column(head, "lost", "client", "list", "--verify"), [0] * 3, PATIENCE_S)
    switched = head.fusion("vrm", "switch")
    assert switched.returncode == 0, switched.stderr


@pytest.mark.usefixtures("launch_output")
def test_nodes_of_pairs_leave_the_witness_when_a_third_machine_is_there(cluster):
    head, lost = cluster[0], cluster[2]

    def with_witness() -> int:
        return actors_on(head).count("NodeActor")

    wait_until_whole(head)  # a standby that still copies could not take over
    lost.lose()
    becomes(with_witness, 2, PATIENCE_S)
    lost.switch_on()
    lost.start_ray(head)
    becomes(with_witness, 0, PATIENCE_S)
    wait_until_whole(head)
    becomes(lambda: column(head, "lost", "client", "list", "--verify"), [0] * 3, PATIENCE_S)
