"""Time of a launched datacenter: stalls are no failures, and operators can pause it."""

import os
import signal
import subprocess
import sys
import time
import urllib.request
from contextlib import contextmanager

import pytest

from cluster.live.timing.shared_clock import clock_of
from cluster.runtime.parties import LAUNCHER
from tests.support.launches.live_launch import becomes, brought_up

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

#: A stall is longer than the detection of a silent host, a lease, and the timeout of the pair.
STALL_S = 5.0

FILE = """
datacenter: timed
heartbeat: {interval: 1s, misses: 3}
storage: {lease: 4s, renewal: 1s}
vrm: {standby: true}
hosts:
  - {name: "cna-{:02d}", count: 2, sockets: 2, cores: 4, mhz: 2600, memory: 64GiB}
vms:
  - &vm {name: web, vcpus: 1, mhz: 2000, memory: 512MiB, boot: 1s}
  - {<<: *vm, name: safe, fault_tolerance: {interval: 200ms, timeout: 1s}}
clients:
  - {vms: [web, safe], every: 500ms}
"""


@pytest.fixture(scope="module")
def up(tmp_path_factory, launch_world):
    folder = tmp_path_factory.mktemp("timed")
    (folder / "timed.yaml").write_text(FILE, encoding="utf-8")
    with brought_up(folder, str(folder / "timed.yaml")) as launched:
        becomes(lambda: {"vrm.standby", "vm.protected"} <= set(kinds(launched)), True)
        yield launched


def kinds(up, severities=("info", "warning", "error")):
    events = up.told("events", "--last", "0")["events"]
    return [each["kind"] for each in events if each["severity"] in severities]


@contextmanager
def without_complaints(up):
    """Check that the block, and the next seconds of the datacenter, add no warning or error."""
    before, clock = kinds(up, ("warning", "error")), clock_of(up.state)
    yield
    until_s = clock.now() + 4.0
    becomes(lambda: clock.now() > until_s, True)
    assert kinds(up, ("warning", "error")) == before


@pytest.mark.gate
@pytest.mark.processes
@pytest.mark.timeout(360)
def test_a_speed_that_no_machine_reaches_invents_no_outage(tmp_path):
    services = "services: [{name: shop, needs: [{all: [web, safe]}]}]\n"
    (file := tmp_path / "busy.yaml").write_text(FILE.partition("clients:")[0] + services, "utf-8")
    with brought_up(tmp_path, str(file)) as busy:
        becomes(lambda: busy.told("service", "list")["services"][0]["state"], "up")
        clock = clock_of(busy.state)
        until_s = clock.now() + 30.0
        busy.told("time", "speed", "1000")
        becomes(lambda: clock.now() > until_s, True, within_s=240.0)  # a busy machine holds time
        assert busy.told("service", "list")["services"][0]["lost_s"] == 0


def test_a_stall_of_all_processes_during_a_migration_is_no_failure(up):
    state, clock = up.state, clock_of(up.state)
    pids = [state.launcher.pid, *(each.pid for each in state.processes)]
    with without_complaints(up):
        up.told("vm", "migrate", "web", "--no-wait")
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        try:
            began_s = clock.now()
            time.sleep(STALL_S)
            assert clock.now() - began_s <= 0.35
            assert "this machine can't keep up" in up.fusion("time").stdout
        finally:
            for pid in pids:
                os.kill(pid, signal.SIGCONT)
    becomes(lambda: [it["status"] for it in up.told("task", "list")["tasks"]][-1], "succeeded")
    assert up.told("time")["stalled_s"] >= STALL_S - 0.35
    assert [each["failed"] for each in up.told("client", "list")["clients"]] == [0, 0]


def test_a_paused_datacenter_answers_and_no_time_passes(up):
    with without_complaints(up):
        paused_s = up.told("time", "pause")["now_s"]
        assert up.told("status")["time"]["paused"]
        assert ", paused" in up.fusion("status").stdout
        for words in ("vm list", "host list", "client list", "vrm status", "chaos status"):
            up.told(*words.split())
        assert up.fusion("client", "list", "--verify").returncode == 2
        with urllib.request.urlopen(up.state.metrics_urls[LAUNCHER]) as page:
            assert b'fusion_time_speed{datacenter="timed"} 0.0' in page.read()
        assert up.told("time", "speed", "4")["now_s"] == paused_s
        assert not up.told("time", "resume")["paused"]
    assert up.told("status")["speed"] == 4


def test_a_command_that_waits_during_a_pause_says_so(up, tmp_path):
    up.told("time", "pause")
    main = "from cluster.cli.entry import main; main()"
    with subprocess.Popen(
        [sys.executable, "-c", main, "vm", "export", "web", str(tmp_path / "web.vm")],
        stderr=subprocess.PIPE,
        text=True,
        env={**os.environ, "FUSION_HOME": str(up.home)},
    ) as export:
        try:
            assert "fusion time resume" in export.stderr.readline()
        finally:
            up.told("time", "resume")
        assert export.wait() == 0


@pytest.mark.processes
def test_a_host_that_a_signal_has_stopped_is_still_found_dead(up):
    host = up.told("vm", "show", "web")["host"]
    pid = up.pid_of(host)
    os.kill(pid, signal.SIGSTOP)
    try:
        up.told("time", "pause")
        assert up.told("vm", "show", "web")["host"] == host  # for which the VRM asks that host
        up.told("time", "resume")
        becomes(lambda: up.told("vm", "show", "web")["host"] not in (host, None, ""), True)
    finally:
        os.kill(pid, signal.SIGCONT)
    becomes(up.vm_states, ["running", "running"])
    assert [each["lost"] for each in up.told("client", "list", "--verify")["clients"]] == [0, 0]
