"""Policies of users in processes of their own: the VRM gets decisions, whatever they do."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cluster.files.datacenter import load
from cluster.live.policies import decider, process
from cluster.live.policies.policies import LivePolicies, _setups, check
from cluster.system.processes import listed
from fusion.errors import FusionError, InvalidInput
from fusion.policy.balancing.state import Plan
from fusion.policy.launch import empty
from fusion.policy.placement import Decision, PlacementRequest
from fusion.settings.balancing import Automation, BalancingSettings
from fusion.spec import Datacenter
from tests.support.launches.live_launch import eventually
from tests.support.placement.balancing_states import Host, Scene, Vm

pytestmark = pytest.mark.live

AGENTS = """
import os, sys, time
import numpy as np
from pathlib import Path
from fusion.agents import ConsolidationAgent, PlacementAgent
from fusion.policy.placement import Decision

class Last(PlacementAgent):
    def choose(self, observation, mask):
        self.misbehave()
        return int(np.flatnonzero(mask)[-1])
    def misbehave(self): pass

class Raises(Last):
    def misbehave(self): raise IndexError("no idea")

class Leaves(Last):
    def misbehave(self): sys.exit("enough")

class Ends(Last):
    def misbehave(self): os._exit(3)

class Hangs(Last):
    def misbehave(self):
        while True: pass

class HangsOnce(Last):
    def misbehave(self):
        mark = Path(__file__).with_suffix(".hung")
        while not mark.exists():
            mark.touch()
            time.sleep(600)

class Eats(Last):
    def misbehave(self):
        np.empty(os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") // 2, np.int8)

class Prints(Last):
    def misbehave(self): print("hello " * 20_000, file=sys.stderr)

class Wonders(Last):
    def choose(self, observation, mask): return "the best one"

class Overshoots(Last):
    def choose(self, observation, mask): return 1000

class Refuses(Last):
    def __init__(self): raise OSError("no model")

class Garbles(Last):
    def misbehave(self): os.write(int(sys.argv[1]), bytes([0, 0, 0, 4]) + b"what")

def plain(request, hosts):
    while True: pass

class Moves(ConsolidationAgent):
    def choose(self, observation, mask):
        vms = len(observation["vms"])
        return (0, 2) if mask[0] else (vms, 0)

class MovesNothing(ConsolidationAgent):
    def choose(self, observation, mask):
        while True: pass

def limits(hosts):
    while True: pass
"""

FILE = """
datacenter: policed
clusters: [{{name: one, policy: "agents.py:{one}"}}, {{name: other, policy: "agents.py:{other}"}}]
hosts:
  - {{name: "one-{{}}", count: 3, cores: 8, mhz: 2000, memory: 64GiB, cluster: one}}
  - {{name: "other-{{}}", count: 3, cores: 8, mhz: 2000, memory: 64GiB, cluster: other}}
"""


class Asked:
    """Live policies for two clusters, with the failures that they report."""

    def __init__(self, folder: Path, one: str, other: str) -> None:
        self.datacenter = datacenter(folder, one, other)
        self.policies = LivePolicies(self.datacenter, folder)
        self.hosts = empty(self.datacenter.hosts, np.zeros(6, dtype=np.bool_))
        self.failures: list[str] = []
        self.policies.follow(lambda _, why: self.failures.extend([why] if why else []))

    async def start(self, cluster: int = 0) -> list[Decision]:
        """Return the decisions for two VMs that start."""
        spec, requests = self.datacenter.clusters[cluster], [self.request(cluster)] * 2
        return await self.policies.place(spec, requests, ["", ""], self.hosts)

    def now(self, cluster: int = 0) -> Decision:
        """Return a decision for which the VRM waits."""
        chooser = self.policies.placement_of(self.datacenter.clusters[cluster].name)
        assert chooser is not None
        return chooser.place(self.request(cluster), self.hosts)

    def request(self, cluster: int) -> PlacementRequest:
        return PlacementRequest("vm", self.datacenter.clusters[cluster].name, 1, 2**30, 1000.0, 0.0)

    @property
    def pids(self) -> list[int]:
        """Processes of the policies, in the order of their clusters."""
        children = [each for each in listed() if each.parent == os.getpid()]
        return [each.pid for each in children if "live.policies.worker" in each.command]


def datacenter(folder: Path, one: str, other: str) -> Datacenter:
    (folder / "agents.py").write_text(AGENTS, encoding="utf-8")
    file = folder / "policed.yaml"
    file.write_text(FILE.format(one=one, other=other), encoding="utf-8")
    return load(str(file))


@pytest.fixture
def ask(tmp_path: Path) -> Iterator[Callable[[str, str], Asked]]:
    """Start policies; their processes end with the test."""
    made: list[Asked] = []

    def start(one: str, other: str = "Last") -> Asked:
        made.append(Asked(tmp_path, one, other))
        return made[-1]

    yield start
    for asked in made:
        asked.policies.end()


#: Hosts by the packaged policy, which spreads VMs, and by an agent that works.
PACKAGED, BY_AGENT = ["one-1", "one-2"], ["one-3", "one-3"]


def names(decisions: list[Decision]) -> list[str | None]:
    return [decision.host for decision in decisions]


@pytest.mark.parametrize(
    ("one", "why"),
    [
        ("Raises", "failed: IndexError: no idea (line 15)"),
        ("Leaves", "failed: SystemExit: enough (line 18)"),
        ("Ends", "exited with code 3"),
        ("Garbles", "sent an unreadable response"),
        ("Eats", "failed: MemoryError"),
        (
            "Wonders",
            "failed: TypeError: 'the best one' is not a valid action; expected a whole number",
        ),
        ("Overshoots", "failed: ValueError: action 1000 is out of range (0 to 6)"),
        ("Refuses", ": OSError: no model (line"),
    ],
)
def test_packaged_policies_decide_where_an_agent_fails(
    ask: Callable[..., Asked], one: str, why: str
) -> None:
    async def run() -> None:
        asked = ask(one)
        assert names(await asked.start()) == PACKAGED
        assert asked.failures[0].startswith(f"policy agents.py:{one}")
        assert why in asked.failures[0]
        assert names(await asked.start(1)) == ["other-3", "other-3"]

    asyncio.run(run())


def test_an_agent_that_hangs_holds_up_nobody(
    ask: Callable[..., Asked], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(decider, "DECISION_S", 2.0)

    async def run() -> None:
        asked = ask("Hangs")
        assert names(await asked.start(1)) == ["other-3", "other-3"]
        hanging = asyncio.create_task(asked.start())
        await asyncio.sleep(0)
        assert asked.now().host == "one-1"  # by the packaged policy, since the agent is busy
        assert asked.now(1).host == "other-3"
        assert not hanging.done()
        assert names(await hanging) == PACKAGED
        assert asked.failures == ["policy agents.py:Hangs did not respond within 2 s"]

    asyncio.run(run())


def test_an_agent_decides_again_after_it_hung(
    ask: Callable[..., Asked], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(decider, "DECISION_S", 1.0)

    async def run() -> None:
        asked = ask("HangsOnce")
        assert names(await asked.start()) == PACKAGED
        assert names(await asked.start()) == BY_AGENT

    asyncio.run(run())


def kill(pid: int) -> None:
    """Return when a child has ended; lists of processes lose its command before that."""
    os.kill(pid, signal.SIGKILL)
    with suppress(ChildProcessError):
        os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)


def test_a_process_that_was_killed_is_replaced(ask: Callable[..., Asked]) -> None:
    async def run() -> None:
        asked = ask("Last")
        assert names(await asked.start()) == BY_AGENT
        for pid in asked.pids:
            kill(pid)
        assert names(await asked.start()) == BY_AGENT
        assert asked.failures == ["policy agents.py:Last was killed by signal 9 (SIGKILL)"]

    asyncio.run(run())


def test_a_process_rests_after_failures(
    ask: Callable[..., Asked], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(process, "PATIENCE", 1)

    async def run() -> None:
        asked = ask("Ends")
        await asked.start()
        assert names(await asked.start()) == PACKAGED
        assert "it is suspended for" in asked.failures[1]
        assert len(asked.pids) == 1  # that of the other cluster

    asyncio.run(run())


def test_what_agents_print_is_kept_in_part(ask: Callable[..., Asked], tmp_path: Path) -> None:
    async def run() -> None:
        asked = ask("Prints")
        for _ in range(7):  # the fifth has it shortened
            assert names(await asked.start()) == BY_AGENT
        assert 0 < (tmp_path / "policies-1.log").stat().st_size < 2**20

    asyncio.run(run())


def test_vms_do_not_start_by_a_plain_policy_that_hangs(
    ask: Callable[..., Asked], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(decider, "DECISION_S", 1.0)

    async def run() -> None:
        why = "policy agents.py:plain did not respond within 1 s"
        assert await ask("plain").start() == [Decision(None, why)] * 2

    asyncio.run(run())


def test_a_policy_that_is_ended_while_it_is_loaded_has_not_failed(tmp_path: Path) -> None:
    ((_, _, setup),) = _setups(datacenter(tmp_path, "Last", "Last"), None)
    began = tmp_path / "began"
    endless = f"\nPath({str(began)!r}).touch()\ntime.sleep(600)\n"
    (tmp_path / "agents.py").write_text(AGENTS + endless, encoding="utf-8")
    slow = process.PolicyProcess(setup, tmp_path / "policies.log")
    loading = slow.load()
    eventually("the loading begins", began.exists)
    slow.end()
    assert loading.exception().blameless


def test_a_policy_that_cannot_be_loaded_prevents_the_launch(tmp_path: Path) -> None:
    with pytest.raises(InvalidInput, match=r"policy agents.py:Refuses: OSError: no model \(line"):
        check(datacenter(tmp_path, "Refuses", "Last"))


#: The first host is overloaded.
CROWDED = Scene([Host(cores=4), Host(cores=4), Host(cores=4)], [Vm(0, 1.5)] * 3)


@pytest.mark.parametrize(
    ("agent", "why"),
    [
        ("Moves", "1 move chosen by the trained agent"),
        ("MovesNothing", "policy agents.py:MovesNothing did not respond within 1 s; planned wi"),
    ],
)
def test_an_agent_plans_or_the_planner_does(
    ask: Callable[..., Asked], monkeypatch: pytest.MonkeyPatch, agent: str, why: str
) -> None:
    monkeypatch.setattr(decider, "DECISION_S", 1.0)

    async def run() -> None:
        asked, state = ask(agent), replace(CROWDED.state(), name="one")
        cluster = asked.datacenter.clusters[0]
        eventually("the agent is loaded", lambda: asked.policies.plans(cluster))
        found = await asked.policies.plan(cluster, state)
        assert found.why.startswith(why)
        assert found.moves

    asyncio.run(run())


def test_nothing_is_moved_by_a_policy_of_balancing_that_hangs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(decider, "DECISION_S", 1.0)
    facts = datacenter(tmp_path, "Last", "Last")
    settings = BalancingSettings(Automation.AUTOMATIC, overload=f"{tmp_path / 'agents.py'}:limits")
    cluster = replace(facts.clusters[0], policy="", balancing=settings)
    policies = LivePolicies(replace(facts, clusters=(cluster,)), tmp_path)

    async def run() -> None:
        state = replace(CROWDED.state(), name="one", balancing=settings)
        found = await policies.plan(cluster, state)
        assert found == Plan(why="policy agents.py:limits did not respond within 1 s", failed=True)
        policies.check(BalancingSettings())
        with pytest.raises(FusionError):
            policies.check(BalancingSettings(overload="unknown.py:Mine"))

    asyncio.run(run())
    policies.end()


CRASHING_VRM = """
import asyncio, os, sys
from pathlib import Path
from cluster.live.policies import decider
from tests.live.test_policies import Asked

decider.DECISION_S = 3.0

async def run():
    asked = Asked(Path(sys.argv[1]), "Hangs", "Last")
    await asked.start(1)
    hanging = asyncio.create_task(asked.start())
    while not asked.policies.placement_of("one").process.loaded:
        await asyncio.sleep(0.1)
    await asyncio.sleep(0.5)
    print(*asked.pids, flush=True)
    os._exit(1)

asyncio.run(run())
"""


def test_no_process_outlives_a_vrm_that_crashes(tmp_path: Path) -> None:
    done = subprocess.run(
        [sys.executable, "-c", CRASHING_VRM, str(tmp_path)],
        capture_output=True,
        text=True,
        check=False,
    )
    pids = set(map(int, done.stdout.split()[-2:]))
    assert len(pids) == 2, done
    eventually("the processes end", lambda: pids.isdisjoint(each.pid for each in listed()))
