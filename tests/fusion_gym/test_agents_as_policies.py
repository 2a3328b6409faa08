"""An agent chooses the same hosts in steps, and as the policy of a study."""

from __future__ import annotations

from pathlib import Path

import gymnasium
import numpy as np

import fusion_gym  # noqa: F401 - registers the environments
from cluster.runtime.policies import loading as policy
from cluster.studies.policies import PolicyRunner
from fusion.studies.variants import Variant
from tests.fusion_gym.test_decisions_as_actions import assert_same

DAY_S = 86_400.0

AGENTS = """
import numpy as np
from fusion.agents import ConsolidationAgent, PlacementAgent

class Fullest(PlacementAgent):
    def choose(self, observation, mask):
        return np.where(mask, np.append(observation["hosts"][:, 4], [0]), -1).argmax()

class Packs(ConsolidationAgent):
    def choose(self, observation, mask):
        hosts, vms, where = observation["hosts"], observation["vms"], observation["vm_host"]
        load = hosts[:, 3]
        for vm in np.flatnonzero(mask[: len(vms)]):
            fits = mask[len(vms) + 3 :] & (load + vms[vm, 3] < 0.7) & (load > load[where[vm]])
            if fits.any():
                return vm, np.where(fits, load, -1).argmax()
        return len(vms), 0
"""


def in_steps(environment, agent):
    """Let ``agent`` choose for a day; return the result."""
    observation, _ = environment.reset(seed=0)
    is_over = False
    while not is_over:
        action = agent.choose(observation, environment.action_masks())
        observation, _, _, is_over, _ = environment.step(action)
    return environment.result()


def as_policy(folder: Path, name: str, estate):
    """Return the agent ``name``, and the result of a study with it as the policy."""
    file = folder / "agents.py"
    file.write_text(AGENTS, encoding="utf-8")
    reference = f"{file}:{name}"
    study = PolicyRunner()(Variant(reference), estate, DAY_S, pue=1.0, utilisation=False)
    assert study.failures == {}
    return policy.read(reference).make_object(), study


def test_placement(tmp_path):
    environment = gymnasium.make("fusion/Placement-v1", file="nights").unwrapped
    agent, study = as_policy(tmp_path, "Fullest", environment.estate)
    steps = in_steps(environment, agent)
    assert study.migrations.sum() > 20  # by the planner
    assert_same(steps, study)


def test_consolidation(tmp_path):
    """Loads are means over slightly different times."""
    environment = gymnasium.make(
        "fusion/Consolidation-v1", file="consolidation", interval_s=None
    ).unwrapped
    agent, study = as_policy(tmp_path, "Packs", environment.estate)
    steps = in_steps(environment, agent)
    assert steps.migrations.sum() == study.migrations.sum() > 20
    assert np.array_equal(steps.vm_host, study.vm_host)
