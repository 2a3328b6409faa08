"""Agents in simulated datacenters: the choices of studies, carried out, and replaced on failure."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cluster.cli.sim.summary import outcome_lines
from cluster.files.datacenter import load
from cluster.simulated.runs.run import RunRequest, run
from cluster.studies.columns import estate_of
from cluster.studies.policies import PolicyRunner
from fusion.settings.balancing import Automation
from fusion.spec import Datacenter
from fusion.studies.variants import Variant
from tests.support.monitoring.raised_alarms import RaisedAlarms, raised_alarms
from tests.support.placement.balancing_world import CROWDED, INTERVAL_S, balanced, crowded
from tests.support.worlds.site import site

AGENTS = """
import random, threading, time
import numpy as np
from fusion.agents import ConsolidationAgent, PlacementAgent

class Fullest(PlacementAgent):
    def __init__(self):
        random.seed(1)  # as libraries do when they load a model
        threading.Thread(target=time.time).start()

    def choose(self, observation, mask):
        return int(np.where(mask, np.append(observation["hosts"][:, 4], [0]), -1).argmax())

class FailsAtFirst(Fullest):
    def __init__(self): self.asked = 0

    def choose(self, observation, mask):
        self.asked += 1
        if self.asked < 4: raise KeyError(f"question {self.asked}")
        return super().choose(observation, mask)

class Spreads(ConsolidationAgent):
    def choose(self, observation, mask):
        vms = len(observation["vms"])
        held = np.bincount(observation["vm_host"], minlength=len(observation["hosts"]))
        movable = mask[:vms] & (observation["vm_host"] == held.argmax())
        if held.max() - held.min() < 2 or not movable.any(): return vms, 0
        return movable.argmax(), held.argmin()

class Fails(ConsolidationAgent):
    def choose(self, observation, mask): return "spread them"
"""

FILE = """
datacenter: agents
clusters: [{{name: c, policy: "agents.py:{agent}"}}]
hosts: [{{name: "h-{{}}", count: 4, cores: 8, mhz: [2000, 2600], memory: 48GiB}}]
vms:
  - {{name: "a-{{}}", count: 7, vcpus: 2, mhz: 2000, memory: 8GiB, boot: 1s}}
  - {{name: "b-{{}}", count: 9, vcpus: 1, mhz: 2000, memory: 5GiB, boot: 1s, created_at: 1m}}
"""


def with_planner(
    folder: Path, agent: str, automation: Automation = Automation.AUTOMATIC
) -> Datacenter:
    """Return a cluster that ``agent`` plans, with all VMs on one host."""
    (folder / "agents.py").write_text(AGENTS, encoding="utf-8")
    facts = crowded(automation)
    cluster = replace(facts.clusters[0], policy=f"{folder / 'agents.py'}:{agent}")
    return replace(facts, clusters=(cluster,))


@pytest.fixture
def alarms() -> Iterator[RaisedAlarms]:
    with raised_alarms() as found:
        yield found


def written(folder: Path, agent: str) -> str:
    """Write a datacenter whose cluster has ``agent``; return its path."""
    (folder / "agents.py").write_text(AGENTS, encoding="utf-8")
    file = folder / "agents.yaml"
    file.write_text(FILE.format(agent=agent), encoding="utf-8")
    return str(file)


def test_an_agent_chooses_the_same_hosts_in_studies_and_simulations(tmp_path: Path) -> None:
    datacenter = load(written(tmp_path, "Fullest"))
    plain = replace(datacenter, clusters=(replace(datacenter.clusters[0], policy=""),))
    variant = Variant(f"{tmp_path / 'agents.py'}:Fullest")
    estate = estate_of(plain)
    study = PolicyRunner()(variant, estate, 120.0, pue=1.0, utilisation=False)
    studied = {estate.vm_names[row]: int(host) for row, host in enumerate(study.vm_host)}
    assert study.failures == {}
    with site(datacenter) as place:
        place.wait(120.0)
        simulated = {name: vm.host for name, vm in place.vms().items()}
    assert simulated == {name: estate.host_names[row] for name, row in studied.items()}
    assert len(set(simulated.values())) < 4  # the packaged policy uses all hosts


def test_a_restarted_vrm_loads_its_agent_again(tmp_path: Path) -> None:
    with site(load(written(tmp_path, "Fullest"))) as place:
        place.world.kill_vrm()
        place.world.run(place.world.start_vrm())
        place.wait(120.0)
        assert len(place.vms()) == 16
        assert all(vm.host for vm in place.vms().values())


def test_an_agent_that_fails_raises_an_alarm_until_it_decides_again(
    tmp_path: Path, alarms: RaisedAlarms
) -> None:
    with site(load(written(tmp_path, "FailsAtFirst"))) as place:
        assert all(vm.host for vm in place.vms().values())
        assert alarms.active == {"cluster.policy"}
        place.wait(120.0)
        assert alarms.active == set()
        assert [each.message for each in place.events() if each.kind == "cluster.policy"] == [
            "policy agents.py:FailsAtFirst failed: KeyError: 'question 1' (line 19)",
            "the policy for cluster c is working again",
        ]


def test_a_run_counts_the_failures_of_agents(tmp_path: Path) -> None:
    outcome = run(RunRequest(load(written(tmp_path, "FailsAtFirst")), 30.0))
    assert [each.times for each in outcome.policy_failures] == [1, 1, 1]
    lines = [line for line in outcome_lines(outcome) if line.startswith("policies")]
    assert len(lines) == 3
    assert "fell back to a built-in policy once: policy agents.py:FailsAtFirst" in lines[0]


def test_an_agent_plans_the_cluster(tmp_path: Path) -> None:
    datacenter = with_planner(tmp_path, "Spreads")
    with balanced(datacenter) as cluster:
        assert set(cluster.hosts().values()) == {CROWDED}
        cluster.place.until(lambda: len(set(cluster.hosts().values())) == 4, "moves")
        cluster.place.until(cluster.settled, "their end")
        held = np.unique(list(cluster.hosts().values()), return_counts=True)[1]
        assert held.tolist() == [3, 3, 3, 3]
        assert {each.reason for each in cluster.recommendations()} == {"agent"}


def test_an_operator_applies_the_choices_of_an_agent(tmp_path: Path) -> None:
    datacenter = with_planner(tmp_path, "Spreads", Automation.MANUAL)
    with balanced(datacenter) as cluster:
        cluster.place.wait(3 * INTERVAL_S)
        assert set(cluster.hosts().values()) == {CROWDED}
        found = cluster.recommendations(open_only=True)
        assert len(found) == 9
        assert found[0].why.endswith("the trained agent chose it")


def test_the_planner_replaces_an_agent_that_fails(tmp_path: Path, alarms: RaisedAlarms) -> None:
    with balanced(with_planner(tmp_path, "Fails")) as cluster:
        cluster.place.until(lambda: len(set(cluster.hosts().values())) > 1, "moves")
        assert cluster.state().result.startswith("policy agents.py:Fails failed: TypeError: ")
        assert alarms.active == {"cluster.policy"}
