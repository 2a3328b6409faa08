"""Agents that hang in a live datacenter delay no heartbeat, even while the VRM crashes."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from cluster.system.processes import listed
from tests.support.launches.live_launch import Launched, becomes, brought_up, eventually

pytestmark = pytest.mark.live

AGENTS = """
import time
from pathlib import Path
from fusion.agents import PlacementAgent

class Last(PlacementAgent):
    def choose(self, observation, mask):
        return max(row for row, possible in enumerate(mask) if possible)

class Hangs(Last):
    def choose(self, observation, mask):
        while Path(__file__).with_name("hang").exists(): time.sleep(0.01)
        return super().choose(observation, mask)
"""

FILE = """
datacenter: agents
heartbeat: {interval: 500ms, misses: 6}
tick: 500ms
hosts_per_actor: 3
clusters:
  - {name: hanging, policy: "agents.py:Hangs"}
  - {name: working, policy: "agents.py:Last"}
  - {name: empty, policy: "agents.py:Last"}
hosts:
  - {name: "h-{}", cluster: hanging, count: 2, cores: 4, mhz: 2000, memory: 32GiB}
  - {name: "w-{}", cluster: working, count: 2, cores: 4, mhz: 2000, memory: 32GiB}
  - {name: "e-{}", cluster: empty, count: 2, cores: 4, mhz: 2000, memory: 32GiB, start: false}
vms:
  - {name: "hv-{}", cluster: hanging, count: 2, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 500ms}
  - {name: "wv-{}", cluster: working, count: 2, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 500ms}
"""


ROOT = Path(__file__).parents[2]
PLANTED = Path(__file__).parent / "planted_policies"


@contextmanager
def datacenter(folder: Path, **variables: str) -> Iterator[Launched]:
    (folder / "agents.py").write_text(AGENTS, encoding="utf-8")
    (folder / "agents.yaml").write_text(FILE, encoding="utf-8")
    # Processes of an existing Ray keep the variables with which it was started.
    share_ray, file = not variables, str(folder / "agents.yaml")
    with brought_up(folder, file, share_ray=share_ray, **variables) as launched:
        yield launched


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Launched]:
    with datacenter(tmp_path_factory.mktemp("agents")) as launched:
        yield launched


def answers(up: Launched) -> bool:
    """Return whether the VRM answers an operator."""
    return up.fusion("status").returncode == 0


def hosts_of(up: Launched) -> dict[str, str]:
    return {vm["name"]: vm["host"] for vm in up.told("vm", "list")["vms"]}


def events(up: Launched, kind: str) -> list[dict[str, Any]]:
    return [each for each in up.told("events", "--last", "0")["events"] if each["kind"] == kind]


def workers() -> set[int]:
    return {each.pid for each in listed() if "live.policies.worker" in each.command}


def test_the_vrm_goes_on_while_an_agent_hangs(up: Launched) -> None:
    hang = up.home.parent / "hang"
    assert hosts_of(up) == {"hv-1": "h-2", "hv-2": "h-2", "wv-1": "w-2", "wv-2": "w-2"}
    hang.touch()
    up.told("vm", "migrate", "hv-1")
    assert hosts_of(up)["hv-1"] == "h-1"
    (event,) = events(up, "cluster.policy")
    assert event["message"] == "policy agents.py:Hangs did not respond in time"
    up.told("vm", "stop", "wv-1")
    up.told("vm", "start", "wv-1")
    assert hosts_of(up)["wv-1"] == "w-2"  # the other agent decides
    assert answers(up)
    assert events(up, "host.disconnected") == []


def test_a_vrm_that_calls_agents_itself_hangs_with_them(tmp_path: Path) -> None:
    path = os.pathsep.join([str(PLANTED), str(ROOT)])
    with datacenter(tmp_path, PYTHONPATH=path) as planted:
        hang = tmp_path / "hang"
        hang.touch()
        try:
            planted.fusion("vm", "migrate", "hv-1", "--no-wait")
            eventually("the VRM hangs", lambda: not answers(planted))
        finally:
            hang.unlink()


def test_a_vm_starts_although_the_vrm_crashes_while_its_agent_hangs(up: Launched) -> None:
    hang = up.home.parent / "hang"
    hang.touch()
    up.told("vm", "stop", "hv-2")
    up.told("vm", "start", "hv-2", "--no-wait")
    before, pid = workers(), up.pid_of("vrm")
    os.kill(pid, signal.SIGKILL)
    eventually("another VRM", lambda: answers(up))
    becomes(lambda: hosts_of(up)["hv-2"] != "" and up.vm_states(), ["running"] * 4)
    eventually("the end of former processes", lambda: before.isdisjoint(workers()))
    hang.unlink()
    up.told("vm", "stop", "hv-1")
    up.told("vm", "start", "hv-1")


def test_a_vm_without_a_host_has_the_usual_reason(up: Launched) -> None:
    made = ("vm", "create", "ev-1", "--cluster", "empty", "--vcpus", "1", "--memory", "1GiB")
    up.told(*made)
    done = up.fusion("vm", "start", "ev-1")
    assert done.returncode != 0
    assert "no suitable host in cluster empty: 2 are powered-off" in done.stderr
