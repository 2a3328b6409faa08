"""Decisions of the product, given as actions, repeat its studies number for number."""

from __future__ import annotations

from dataclasses import fields

import gymnasium
import numpy as np
import pytest

import fusion_gym  # noqa: F401 - registers the environments
from cluster.studies.policies import decisions_for
from fusion.studies.engine import run
from tests.benchmarks.own_files import own_planetlab

HOUR_S = 3600.0


def choices(environment):
    """Yield the plans of the policy: hosts to switch on, migrations, hosts to switch off."""
    while True:
        plan = environment.decisions.plan(environment.state)
        yield from ((environment.switch_on, host) for host in plan.on.tolist())
        yield from zip(plan.vms.tolist(), plan.targets.tolist(), strict=True)
        yield from ((environment.switch_off, host) for host in plan.off.tolist())
        yield environment.wait, 0


def assert_same(one, other):
    for column in fields(one):
        found = getattr(one, column.name), getattr(other, column.name)
        if isinstance(found[0], np.ndarray):
            assert np.array_equal(*found, equal_nan=found[0].dtype.kind == "f"), column.name


@pytest.mark.parametrize(
    ("file", "policy", "hours"),
    [
        ("consolidation", "thr-mmt", 3),
        ("nights", "vrm", 3),
        ("nights", "vrm", 24),
        ("consolidation", "vrm", 24),
        ("planetlab", "thr-mmt", 24),
    ],
)
def test_plans(file, policy, hours, tmp_path):
    file = own_planetlab(tmp_path) if file == "planetlab" else file
    environment = gymnasium.make(
        "fusion/Consolidation-v1",
        file=file,
        policy=policy,
        interval_s=None,
        until_s=hours * HOUR_S,
    ).unwrapped
    environment.reset(seed=0)
    for action in choices(environment):
        *_, is_over, information = environment.step(action)
        assert information["possible"]
        if is_over:
            break
    study = run(environment.estate, hours * HOUR_S, decisions_for(policy, environment.estate))
    assert study.migrations.sum() > 10
    assert_same(environment.result(), study)


@pytest.mark.parametrize("file", ["hosting", "nights"])
def test_placements(file):
    environment = gymnasium.make("fusion/Placement-v1", file=file, until_s=3 * HOUR_S).unwrapped
    environment.reset(seed=0)
    vms = environment.asked
    hosts = environment.decisions.place(environment.state, vms)
    while environment.state.now_s == 0:
        assert environment.action_masks()[hosts[environment.place]]
        environment.step(hosts[environment.place])
    study = run(environment.estate, 3 * HOUR_S, decisions_for("vrm", environment.estate))
    assert_same(environment.result(), study)
