"""The chart's own programs on a real Ray cluster of three nodes, started as its pods start them."""

from __future__ import annotations

import shutil
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from subprocess import Popen
from urllib.request import urlopen

import pytest
from prometheus_client.parser import text_string_to_metric_families

from cluster.live.run.ports import is_free
from cluster.live.run.run_state import RunState, read
from tests.helm.chart import RELEASE, rendered
from tests.support.launches.live_launch import LAUNCH_S, eventually
from tests.support.launches.local_pods import LocalPods, free_ports

pytestmark = pytest.mark.live

#: Launchers that choose ports themselves take the lowest from 17000 on.
FIRST_PORTS = range(28000, 32000, 50)
DATACENTER = {
    "heartbeat": {"interval": "500ms", "misses": 6},
    "tick": "500ms",
    "hosts": [{"name": "h-{}", "count": 3, "cores": 8, "mhz": 2600, "memory": "64GiB"}],
    "vms": [{"name": "v-{}", "count": 3, "vcpus": 1, "mhz": 2000, "memory": "1GiB", "boot": "1s"}],
}


@pytest.fixture(scope="module")
def folder() -> Iterator[Path]:
    """Return a folder with a path short enough for Ray's sockets."""
    made = Path(tempfile.mkdtemp(prefix="pods-", dir="/tmp"))
    yield made
    shutil.rmtree(made, ignore_errors=True)


@pytest.fixture(scope="module")
def pods(folder: Path) -> Iterator[LocalPods]:
    first_port = next(port for port in FIRST_PORTS if all(map(is_free, range(port, port + 20))))
    manifests = rendered({"datacenter": {**DATACENTER, "first_port": first_port}})
    gcs = free_ports("gcs")["gcs"]
    replaced = {
        f"{RELEASE}-gcs/6379": f"127.0.0.1/{gcs}",
        f"{RELEASE}-gcs:6379": f"127.0.0.1:{gcs}",
        "127.0.0.1:6379": f"127.0.0.1:{gcs}",
        "--port=6379": f"--port={gcs}",
    }
    here = LocalPods(folder, manifests, replaced)
    try:
        start_ray(here, "head", 0)
        start_ray(here, "worker", 1)
        yield here
    finally:
        here.close()


def start_ray(pods: LocalPods, pod: str, number: int) -> None:
    ports = free_ports("node_manager_port", "object_manager_port")
    first_worker = 10100 + 250 * number
    ports |= {"min_worker_port": first_worker, "max_worker_port": first_worker + 249}
    pods.start_ray(pod, **ports)


@pytest.fixture(scope="module")
def launcher(pods: LocalPods) -> Popen[bytes]:
    """Start the launcher before the last of its nodes."""
    process = pods.start("head", "launcher")
    eventually("nodes", lambda: "2 of 3 Ray nodes have joined" in pods.log("head", "launcher"))
    start_ray(pods, "worker", 2)
    wait_until_ready(pods, process)
    return process


def wait_until_ready(pods: LocalPods, process: Popen[bytes]) -> None:
    """Wait until Kubernetes would call the launcher ready."""

    def ready() -> bool:
        assert process.poll() is None, pods.log("head", "launcher")
        return pods.is_ready("head", "launcher")

    eventually("a launcher that is ready", ready, LAUNCH_S, every_s=1.0)


def run_of(folder: Path) -> RunState:
    def found() -> RunState | None:
        with suppress(FileNotFoundError):  # between two launches
            return next(map(read, folder.glob("volumes/state/*/run.json")), None)
        return None

    return eventually("the state of a run", found, LAUNCH_S)


def up(pods: LocalPods, folder: Path) -> RunState:
    eventually("a datacenter that is up", lambda: run_of(folder).phase == "up", LAUNCH_S)
    return run_of(folder)


def test_the_datacenter_runs_once_all_nodes_have_joined(
    pods: LocalPods, launcher: Popen[bytes], folder: Path
) -> None:
    run = up(pods, folder)
    assert "all 3 Ray nodes have joined" in pods.log("head", "launcher")
    assert {process.what for process in run.processes} >= {"vrm", "h-1", "h-2", "h-3"}


def test_its_metrics_are_on_one_page(pods: LocalPods, launcher: Popen[bytes], folder: Path) -> None:
    run = up(pods, folder)
    address = f"127.0.0.1:{free_ports('page')['page']}"
    relay = pods.start("head", "metrics", listen=address)

    def responding() -> set[str]:
        try:
            with urlopen(f"http://{address}/metrics", timeout=10) as answer:
                families = text_string_to_metric_families(answer.read().decode())
                return {
                    one.labels["process"]
                    for family in families
                    for one in family.samples
                    if one.name == "up" and one.value == 1
                }
        except OSError:
            return set()

    eventually("metrics of all processes", lambda: responding() >= set(run.metrics_urls))
    pods.kill(relay)


def test_a_killed_launcher_that_is_started_again_launches_again(
    pods: LocalPods, launcher: Popen[bytes], folder: Path
) -> None:
    before = up(pods, folder)
    pods.kill(launcher)
    restarted = pods.start("head", "launcher")

    def has_another_run() -> bool:
        assert restarted.poll() is None, pods.log("head", "launcher")
        return run_of(folder).folder != before.folder

    eventually("another run", has_another_run, LAUNCH_S)
    wait_until_ready(pods, restarted)
    after = up(pods, folder)
    assert {process.what for process in after.processes} >= {"vrm", "h-1", "h-2", "h-3"}
    assert not {p.pid for p in before.processes} & {p.pid for p in after.processes}
