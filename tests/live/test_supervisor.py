"""A datacenter with standbys on a Ray cluster outlives its launcher, supervisor and relay."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator

import pytest

from cluster.live.run.machines import RELAY, SUPERVISOR
from cluster.live.run.processes import alive
from tests.support.launches import shared_ray
from tests.support.launches.live_launch import (
    Launched,
    assert_nothing_is_left,
    becomes,
    brought_up,
    datacenter_file,
    eventually,
    power,
)

pytestmark = pytest.mark.live

LINES = ("vrm: {standby: true}", "storage: {standby: true, lease: 30s}")


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Launched]:
    folder = tmp_path_factory.mktemp("supervised")
    file = datacenter_file(folder, "kept", *LINES, hosts=2, misses=30)
    with brought_up(folder, file) as launched:
        yield launched
        launched.fusion("down", "--if-running")


def pids(up: Launched) -> dict[str, int]:
    return {process.what: process.pid for process in up.state.processes if alive(process)}


def wait_for_standby(up: Launched) -> None:
    def roles() -> list[str]:
        return sorted(node["role"] for node in up.told("vrm", "status")["nodes"])

    becomes(roles, ["active", "standby"])


def test_it_goes_on_without_its_launcher(up: Launched) -> None:
    assert up.stop(signal.SIGKILL) == -signal.SIGKILL
    assert up.fusion("host", "crash", "cna-02").returncode == 0
    assert power(up, lambda it: it.on("cna-02")) == 2


def test_its_name_stays_taken(up: Launched) -> None:
    again = up.fusion("up", "--detach", str(up.home.parent / "kept.yaml"))
    assert (again.returncode, "kept is already running" in again.stderr) == (2, True)


def test_a_new_supervisor_has_the_hosts_and_terms_of_the_one_before(up: Launched) -> None:
    wait_for_standby(up)
    for _ in range(2):
        before = pids(up)
        os.kill(before.pop(SUPERVISOR), signal.SIGKILL)
        becomes(lambda: SUPERVISOR in pids(up), True)
        assert before.items() <= pids(up).items()
    eventually(
        "power control answers", lambda: up.fusion("host", "crash", "cna-01").returncode == 0
    )
    becomes(lambda: "cna-01" in pids(up), False)
    assert [power(up, lambda it, h=host: it.on(h)) for host in ("cna-01", "cna-02")] == [2, 2]
    assert pids(up)["cna-02"] == before["cna-02"]
    wait_for_standby(up)
    former = up.state.active_vrm
    assert up.fusion("vrm", "switch").returncode == 0
    becomes(lambda: up.state.active_vrm != former, True)


def test_a_new_relay_serves_the_same_addresses(up: Launched) -> None:
    before = up.state
    assert before.launcher.what.startswith(RELAY)
    os.kill(before.launcher.pid, signal.SIGKILL)
    becomes(lambda: up.state.launcher != before.launcher, True)
    becomes(lambda: up.state.console_url, before.console_url)
    assert up.state.addresses == before.addresses
    assert not any(map(alive, before.programs))
    becomes(up.host_states, ["normal"] * 2)


def test_it_ends_from_a_home_without_its_record_while_its_supervisor_hangs(
    up: Launched, tmp_path
) -> None:
    last = up.state
    os.kill(pids(up)[SUPERVISOR], signal.SIGSTOP)
    options = ("down", "kept", "--ray-address", last.ray_address)
    variables = {**shared_ray.variables(), "FUSION_HOME": str(tmp_path)}
    ended = up.fusion(*options, **variables)
    assert ended.returncode == 0, ended.stderr
    becomes(lambda: alive(last.launcher), False)
    assert_nothing_is_left(up, last)
    again = up.fusion(*options, **variables)
    assert "datacenter kept is not running with a supervisor" in again.stderr
