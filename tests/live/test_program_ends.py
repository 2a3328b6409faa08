"""Launches with real programs by the command line: refusals, users, and that nothing is left."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
from contextlib import closing

import pytest

from cluster import Datacenter, SimulationFailed
from cluster.live.run.process_table import alive
from cluster.live.run.processes import processes_of
from cluster.live.run.run_state import find, running
from tests.support.launches import shared_ray
from tests.support.launches.live_launch import becomes
from tests.support.programs.witnesses import (
    PORT,
    Conversation,
    Witness,
    processes_with,
    skip_without_namespaces,
    witness_vm,
)

pytestmark = pytest.mark.live

FILE = {
    "datacenter": "ends",
    "hosts_per_process": 2,
    "hosts": [{"name": "cna-{}", "count": 2, "cores": 8, "mhz": 2400, "memory": "64GiB"}],
    "vms": [
        witness_vm(name, initial_host=host, ha=False)
        for name, host in (("a", "cna-1"), ("b", "cna-1"), ("c", "cna-2"))
    ],
}
PUBLISH = [f"0={vm}:{PORT}" for vm in "abc"]
UP = ("--detach", "--run-programs", *(f"--publish={each}" for each in PUBLISH))

#: Both have a user namespace of their own, so the settings of the machine stay as they are.
AS_A_USER = ("unshare", "--user", "--map-user=1234", "--map-group=1234")
WITHOUT_NAMESPACES = (
    *("unshare", "--user", "--map-root-user", "sh", "-c"),
    *('echo 0 > /proc/sys/user/max_user_namespaces && exec "$@"', "-"),
)


@pytest.fixture(autouse=True)
def file(tmp_path, monkeypatch):
    skip_without_namespaces()
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    path = tmp_path / "ends.yaml"
    path.write_text(json.dumps(FILE))
    yield str(path)
    if running():
        fusion("down")


def fusion(*words, within=()):
    command = [*within, sys.executable, "-c", "from cluster.cli.entry import main; main()", *words]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def supervisor_of(folder):
    (pid,) = processes_with("cluster.programs.main").keys() & processes_with(str(folder)).keys()
    return pid


def family_of(pid):
    """Return a process and all its descendants."""
    with open(f"/proc/{pid}/task/{pid}/children") as children:  # noqa: PTH123
        return [pid, *(each for child in children.read().split() for each in family_of(int(child)))]


def living(pids):
    words = ("cluster.programs.main", "cluster.programs.init", "-S")
    return [pid for word in words for pid in processes_with(word) if pid in pids]


@pytest.mark.parametrize("victim", ["supervisor", "launcher"])
@pytest.mark.parametrize("world", ["simulated", "live"])
def test_nothing_is_left_after_a_kill(file, monkeypatch, world, victim):
    for name, value in (shared_ray.variables() if world == "live" else {}).items():
        monkeypatch.setenv(name, value)
    up = fusion("up", file, "--world", world, *UP)
    assert up.returncode == 0, up.stderr
    run = find("ends")
    with Datacenter.connect("ends") as dc:
        a, b, c = (Witness(dc, vm) for vm in "abc")
        token = a.ask()["token"]
        dc.fault("host_crash", "cna-2")  # its process has the other host, too
        c.wait_until_gone()
        assert a.ask()["token"] == token
        b.vm.pause()
        b.wait_until_stopped()
    family = family_of(supervisor_of(run.folder))
    assert len(living(family)) == 11  # with two helpers for each machine, and two witnesses
    os.kill(family[0] if victim == "supervisor" else run.launcher.pid, signal.SIGKILL)
    becomes(lambda: living(family), [])
    if victim == "supervisor":
        becomes(lambda: (alive(run.launcher), processes_of(run), running()), (False, [], []))


def test_a_simulation_fails_without_its_supervisor():
    with closing(Datacenter.simulate(FILE, run_programs=True, publish=PUBLISH)) as dc:
        a = Witness(dc, "a")
        dc.serve_commands()
        with Datacenter.connect("ends") as connected:
            assert connected.published == dc.published
            connected.run("100ms")
        os.kill(supervisor_of(a.client.places.run_folder), signal.SIGKILL)
        a.wait_until_gone()
        with pytest.raises(SimulationFailed, match=r"supervisor exited \(signal 9\)"):
            dc.run("1m")


def test_a_user_without_privileges_runs_programs(file):
    up = fusion("up", file, "--world", "simulated", "--json", *UP, within=AS_A_USER)
    assert up.returncode == 0, up.stderr
    with closing(Conversation(json.loads(up.stdout)["published"][f"a:{PORT}"])) as conversation:
        assert conversation.ask()["user"] == 1234


@pytest.mark.parametrize("world", ["simulated", "live"])
def test_a_system_without_user_namespaces_is_refused(file, tmp_path, world):
    up = fusion("up", file, "--world", world, *UP, within=WITHOUT_NAMESPACES)
    assert up.returncode == 2
    assert "user namespaces, which this system forbids" in up.stderr
    assert "apparmor_restrict_unprivileged_userns=0" in up.stderr
    assert not (tmp_path / "home" / "ends").exists()


def test_a_taken_port_is_refused(file, tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        up = fusion("up", file, "--run-programs", "--publish", f"{port}=a:{PORT}")
    assert up.returncode == 2
    assert f"port {port} cannot be published for a:{PORT}: address already in use" in up.stderr
    assert not (tmp_path / "home" / "ends").exists()


@pytest.mark.datacenter(FILE, run_programs=True, publish={0: f"c:{PORT}"})
def test_the_fixture_has_programs_that_are_ready(datacenter):
    with closing(Conversation(datacenter.published[f"c:{PORT}"])) as conversation:
        assert conversation.ask()["name"] == "c"
