"""An interrupted launch leaves nothing behind; remains of a killed one are removed later."""

from __future__ import annotations

import os
import signal
import socket
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from cluster.live.run.processes import alive, processes_of, shut_down
from cluster.live.run.progress import LaunchStep
from cluster.live.run.run_state import read
from tests.support.launches.live_launch import (
    SHUTDOWN_S,
    Launched,
    assert_nothing_is_left,
    datacenter_file,
    eventually,
)

pytestmark = pytest.mark.live

Launch = Callable[..., Launched]


@pytest.fixture
def stale(tmp_path: Path) -> Path:
    """Return a folder with the stale address file of another Ray."""
    file = tmp_path / "ray" / "ray_current_cluster"
    file.parent.mkdir()
    file.write_text("127.0.0.1:1")
    return file


@pytest.fixture
def launch(tmp_path: Path, stale: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Launch]:
    """Launch with its own Ray, which neither uses nor changes a stale address file."""
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    all_launched: list[Launched] = []

    def start(*options: str, name: str = "short", **variables: str) -> Launched:
        file = datacenter_file(tmp_path, name, hosts=2)
        variables = {"RAY_TMPDIR": str(tmp_path), **variables}
        all_launched.append(Launched(tmp_path / "home", file, *options, **variables))
        return all_launched[-1]

    yield start
    for launched in all_launched:
        launched.close()
    assert stale.read_text() == "127.0.0.1:1"


@pytest.mark.parametrize(
    ("step", "numbers"),
    [
        pytest.param(LaunchStep.RAY, [signal.SIGTERM], id="while Ray starts"),
        pytest.param(LaunchStep.VRM, [signal.SIGINT], id="while the VRM starts"),
        pytest.param(
            LaunchStep.HOSTS, [signal.SIGTERM] * 3 + [signal.SIGINT], id="again and again"
        ),
    ],
)
def test_signals_in_mid_launch_leave_nothing(
    launch: Launch, step: LaunchStep, numbers: list[signal.Signals]
) -> None:
    launched = launch()
    launched.until(step)
    last = launched.state
    for number in numbers[:-1]:
        launched.process.send_signal(number)
    assert launched.stop(numbers[-1]) == 0
    assert_nothing_is_left(launched, last)


def test_a_signal_while_rays_processes_are_being_born_leaves_nothing(launch: Launch) -> None:
    launched = launch()
    launched.until(LaunchStep.RAY)
    state = launched.state
    eventually("one of them is there", lambda: processes_of(state), every_s=0.01)
    assert launched.stop() == 0
    assert_nothing_is_left(launched, state)


def test_leftovers_of_a_killed_launcher_are_removed_by_the_next_and_by_order(
    launch: Launch,
) -> None:
    killed = launch()
    killed.until(LaunchStep.HOSTS, done=1)
    state = killed.state
    kill(killed)
    again = launch()
    again.until(LaunchStep.UP)
    assert processes_of(state) == []
    assert not Path(state.ray_folder).exists()
    assert again.host_states() == ["normal"] * 2
    assert again.state.folder != state.folder
    last = again.state
    kill(again)
    assert not alive(last.launcher)
    shut_down(read(last.file))
    assert_nothing_is_left(again, last)
    assert_nothing_is_left(killed, None)


def kill(launched: Launched) -> None:
    launched.process.kill()
    launched.process.wait()


def test_detached_it_outlives_its_parent_and_goes_down_when_told(launch: Launch) -> None:
    launched = launch("--detach", name="detached")
    assert launched.process.stdin is not None
    launched.process.stdin.close()
    launched.until(LaunchStep.UP)
    assert launched.process.stdout is not None
    assert launched.process.stdout.read() == b""  # it has closed its output
    last = launched.state
    assert launched.host_states() == ["normal"] * 2
    shut_down(last)
    assert launched.process.wait(SHUTDOWN_S) == 0
    assert_nothing_is_left(launched, last)


def test_a_dead_ray_address_is_refused_and_says_where_it_came_from(
    launch: Launch, stale: Path
) -> None:
    failure = launch(RAY_ADDRESS="127.0.0.1:1").failure()
    assert failure.refused
    assert "127.0.0.1:1" in failure.text
    assert "RAY_ADDRESS" in failure.text
    failure = launch("--ray-address", "auto").failure()
    assert failure.refused
    assert str(stale) in failure.text


def test_the_death_of_ray_takes_everything_down(launch: Launch) -> None:
    launched = launch()
    launched.until(LaunchStep.HOSTS)
    last = launched.state
    os.kill(launched.pid_of("gcs_server"), signal.SIGKILL)
    failure = launched.failure()
    assert not failure.refused
    assert "the Ray process gcs_server died" in failure.text
    assert_nothing_is_left(launched, last)


def test_hosts_that_cannot_start_fail_the_whole_launch(launch: Launch) -> None:
    """Another process takes a host's port after the ports were chosen."""
    launched = launch()
    launched.until(LaunchStep.RAY)
    last = launched.state
    port = int(last.addresses["cna-02"].rpartition(":")[2])
    with socket.create_server(("127.0.0.1", port)):
        failure = launched.failure()
    assert not failure.refused
    assert "cna-02" in failure.text
    assert f"{port}: the port is in use" in failure.text
    assert launched.process.returncode == 1
    assert_nothing_is_left(launched, last)
