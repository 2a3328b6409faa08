"""One launched datacenter, from its start through faults to its end. The tests run in order."""

from __future__ import annotations

import json
import os
import shutil
import signal
import socket
import ssl
import time
import urllib.request
from collections.abc import Iterator
from email.message import Message
from pathlib import Path
from urllib.request import HTTPCookieProcessor

import pytest

from cluster.live.run import ports
from cluster.live.run.process_table import identify
from cluster.live.run.processes import alive, processes_of
from cluster.live.run.progress import LaunchStep
from cluster.live.servers import login
from cluster.system.processes import listed
from tests.support.launches.live_launch import (
    Launched,
    assert_nothing_is_left,
    becomes,
    brought_up,
    datacenter_file,
    eventually,
    ports_of,
    power,
)

pytestmark = [pytest.mark.live, pytest.mark.gate, pytest.mark.both_worlds]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Path:
    return tmp_path_factory.mktemp("launch")


#: A home folder that cannot be written, and a machine without free memory according to Ray.
_ADVERSE = {"HOME": "/nonexistent", "RAY_memory_usage_threshold": "0.02"}


@pytest.fixture(scope="module")
def up(folder: Path) -> Iterator[Launched]:
    file = datacenter_file(folder, "small", "starts_at: now")
    with brought_up(folder, file, "--api", share_ray=False, **_ADVERSE) as launched:
        yield launched


@pytest.mark.processes
def test_everything_comes_up_in_its_order(up: Launched) -> None:
    steps = list(dict.fromkeys(progress.step for progress in up.progress))
    assert steps == [
        LaunchStep.RAY,
        LaunchStep.VRM,
        LaunchStep.HOSTS,
        LaunchStep.VMS,
        LaunchStep.UP,
    ]
    assert up.state.phase == "up"
    assert up.host_states() == ["normal"] * 3
    assert up.vm_states() == ["running"] * 3
    assert {host.pid for host in up.hosts().values()} == {
        up.pid_of(name) for name in ("cna-01", "cna-02", "cna-03")
    }


@pytest.mark.skipif(not Path("/proc").exists(), reason="only Linux tells what a process has loaded")
@pytest.mark.processes
def test_hosts_are_not_burdened_with_libraries_that_only_others_need(up: Launched) -> None:
    for name in ("cna-01", "vrm"):
        loaded = Path(f"/proc/{up.pid_of(name)}/maps").read_text(encoding="utf-8")
        assert "_multiarray_umath" in loaded
        assert "pydantic" not in loaded


@pytest.mark.processes
def test_every_process_is_recorded(up: Launched) -> None:
    recorded = {process.pid for process in up.state.processes}
    idle = {p.pid for p in processes_of(up.state) if p.what.startswith("ray::IDLE")}
    assert {process.pid for process in processes_of(up.state)} - idle <= recorded
    assert {"raylet", "gcs_server", "vrm"} <= {process.what for process in up.state.processes}


@pytest.mark.skipif(shutil.which("ss") is None, reason="needs ss to see who listens where")
def test_nothing_listens_beyond_loopback(up: Launched) -> None:
    addresses = ports_of([*processes_of(up.state), up.state.launcher])
    assert len(addresses) > 10
    assert [one for one in addresses if "127.0.0.1" not in one and "[::1]" not in one] == []


@pytest.mark.skipif(not Path("/proc").exists(), reason="only Linux tells a process's environment")
@pytest.mark.processes
def test_rays_token_is_nowhere_but_in_environments(up: Launched) -> None:
    environment = Path(f"/proc/{up.pid_of('raylet')}/environ").read_bytes().split(b"\0")
    (token,) = (each[15:] for each in environment if each.startswith(b"RAY_AUTH_TOKEN="))
    assert len(token) == 64
    folders = (up.home, Path(up.state.ray_folder))
    files = [file for folder in folders for file in folder.rglob("*") if file.is_file()]
    assert [file for file in files if token in file.read_bytes()] == []
    assert [each for each in listed() if token.decode() in each.command] == []


@pytest.mark.processes
def test_metrics_are_where_the_run_state_says(up: Launched) -> None:
    for name, url in up.state.metrics_urls.items():
        with urllib.request.urlopen(url, timeout=30) as answer:
            text = answer.read().decode()
        assert "process_resident_memory_bytes" in text
        own = {
            "vrm": "fusion_vrm_generation",
            "san-1": "fusion_datastore_capacity_bytes",
            "launcher": "# TYPE fusion_experiment_running gauge",
        }
        assert own.get(name, "fusion_host_cpu_used_mhz") in text


def test_prometheus_is_told_where_to_ask(up: Launched) -> None:
    configuration = (Path(up.state.folder) / "prometheus.yml").read_text()
    url = up.state.metrics_urls["vrm"].removesuffix("/metrics") + "/discovery"
    assert url in configuration
    with urllib.request.urlopen(url, timeout=30) as answer:
        told = answer.read()
    assert b"cna-03" in told
    assert b"san-1" in told


def ask_rest(up: Launched, method: str, path: str, **headers: str) -> tuple[Message, bytes]:
    """Return the headers and the body of an answer of the REST interface."""
    trusted = ssl.create_default_context(cafile=Path(up.state.folder) / "api" / "certificate.pem")
    url = f"{up.state.api_url}{path}"
    request = urllib.request.Request(url, headers=headers, method=method)
    with urllib.request.urlopen(request, timeout=30, context=trusted) as answer:
        return answer.headers, answer.read()


def begin_session(up: Launched) -> str:
    """Return the token of a new session, or "" while the interface does not answer."""
    first = login.read(Path(up.state.folder))
    credentials = {"X-Auth-User": first.user, "X-Auth-Key": first.password}
    try:
        return str(ask_rest(up, "POST", "/service/session", **credentials)[0]["X-Auth-Token"])
    except OSError:
        return ""


def test_the_clock_of_the_datacenter_is_that_of_its_clients(up: Launched) -> None:
    token = {"X-Auth-Token": begin_session(up)}
    (site,) = json.loads(ask_rest(up, "GET", "/service/sites", **token)[1])["sites"]
    path = f"{site['uri']}/monitors/getSysCurrentTime"

    def agrees() -> bool:
        began_s = time.time()
        emulated_s = int(json.loads(ask_rest(up, "GET", path, **token)[1])["currentUtcTime"]) / 1000
        assert emulated_s <= time.time() + 0.5
        return began_s - 0.5 <= emulated_s

    becomes(agrees, True)  # on a busy machine, time first makes up for its waits


@pytest.mark.processes
def test_the_rest_interface_has_a_login_and_is_started_again(up: Launched) -> None:
    assert begin_session(up)
    os.kill(up.pid_of("api"), signal.SIGKILL)
    eventually("a session after the restart", lambda: begin_session(up))


def test_the_console_is_started_again_at_the_same_address(up: Launched) -> None:
    url = up.state.console_url
    assert up.told("status")["console_url"] == url

    def page() -> bytes:
        try:
            with urllib.request.build_opener(HTTPCookieProcessor()).open(url, timeout=30) as answer:
                return bytes(answer.read())
        except OSError:
            return b""

    assert b"main.js" in page()
    os.kill(up.pid_of("console"), signal.SIGKILL)
    eventually("the page after the restart", page)
    assert up.state.console_url == url


def test_nobody_else_can_read_the_files_of_the_run(up: Launched) -> None:
    files = [file for file in Path(up.state.folder).rglob("*") if file.is_file()]
    assert [file for file in files if file.stat().st_mode & 0o077] == []


@pytest.mark.processes
def test_each_process_logs_under_its_name(up: Launched) -> None:
    names = {file.stem for file in (Path(up.state.folder) / "logs").iterdir()}
    servers = {"api", "api-audit", "console"}
    assert names == {"launcher", "vrm", "san-1", "cna-01", "cna-02", "cna-03", *servers}


def test_a_second_launch_of_the_name_is_refused(up: Launched, folder: Path) -> None:
    failure = Launched(folder / "home", datacenter_file(folder, "small")).failure()
    assert failure.refused
    assert "small is already running" in failure.text
    assert up.host_states() == ["normal"] * 3


def test_ports_of_another_datacenter_are_taken(up: Launched, folder: Path) -> None:
    port = up.state.addresses["vrm"].rpartition(":")[2]
    file = datacenter_file(folder, "neighbour", f"first_port: {port}")
    failure = Launched(folder / "home", file).failure()
    assert failure.refused
    assert f"port {port}, needed for vrm, is in use" in failure.text


@pytest.mark.processes
def test_a_killed_host_is_faulty_and_no_other(up: Launched) -> None:
    victim = up.pid_of("cna-02")
    os.kill(victim, signal.SIGKILL)
    becomes(up.host_states, ["normal", "faulty", "normal"])
    eventually("its pid is forgotten", lambda: victim not in {p.pid for p in up.state.processes})
    # The VM of the lost host is unknown at first, and soon on its way to another one.
    assert list(up.vm_states()).count("running") >= 2


@pytest.mark.processes
def test_a_dead_host_can_be_switched_on_again(up: Launched) -> None:
    assert power(up, lambda bmc: bmc.on("cna-02")) == 2
    becomes(up.host_states, ["normal"] * 3)
    assert up.hosts()["cna-02"].pid == up.pid_of("cna-02")


@pytest.mark.processes
def test_power_on_of_a_running_host_changes_nothing(up: Launched) -> None:
    before = up.pid_of("cna-01")
    assert power(up, lambda bmc: bmc.on("cna-01")) == 1
    assert up.pid_of("cna-01") == before


@pytest.mark.processes
def test_a_hung_host_can_be_reset(up: Launched) -> None:
    hung = identify(up.pid_of("cna-03"), "cna-03")
    os.kill(hung.pid, signal.SIGSTOP)
    becomes(up.host_states, ["normal", "normal", "faulty"])
    assert power(up, lambda bmc: bmc.reset("cna-03")) == 2
    assert not alive(hung)
    becomes(up.host_states, ["normal"] * 3)
    assert up.hosts()["cna-03"].incarnation == 2


@pytest.mark.processes
def test_power_off_ends_the_process(up: Launched) -> None:
    process = identify(up.pid_of("cna-02"), "cna-02")
    assert power(up, lambda bmc: bmc.off("cna-02")) == 2
    assert not alive(process)
    becomes(up.host_states, ["normal", "faulty", "normal"])
    assert power(up, lambda bmc: bmc.on("cna-02")) == 3
    becomes(up.host_states, ["normal"] * 3)


@pytest.mark.processes
def test_a_killed_vrm_comes_back_and_hosts_run_on(up: Launched) -> None:
    before = up.pid_of("vrm")
    address = up.state.vrm_address
    os.kill(before, signal.SIGKILL)
    eventually(
        "another process is the VRM",
        lambda: any(p.what == "vrm" and p.pid != before for p in up.state.processes),
    )
    assert up.state.vrm_address == address
    becomes(up.host_states, ["normal"] * 3)
    assert [up.hosts()[name].incarnation for name in ("cna-01", "cna-02", "cna-03")] == [1, 3, 2]


def test_the_lifelines_end_takes_everything_down(up: Launched) -> None:
    last = up.state
    assert up.process.stdin is not None
    up.process.stdin.close()
    assert up.process.wait(60) == 0
    assert_nothing_is_left(up, last)
    assert (Path(last.folder) / "logs" / "vrm.jsonl").exists()


def test_a_taken_port_is_named_and_nothing_started(folder: Path) -> None:
    first = next(port for port in range(30000, 32000) if ports.is_free(port))
    with socket.create_server(("127.0.0.1", first)):
        file = datacenter_file(folder, "taken", f"first_port: {first}")
        launched = Launched(folder / "home", file)
        failure = launched.failure()
    assert failure.refused
    assert f"port {first}, needed for vrm, is in use" in failure.text
    assert launched.process.returncode == 2
    assert_nothing_is_left(launched, None)


def test_mistakes_in_the_file_are_told(folder: Path) -> None:
    file = datacenter_file(folder, "wrong", "hots: 1")
    failure = Launched(folder / "home", file).failure()
    assert failure.refused
    assert "hots" in failure.text
