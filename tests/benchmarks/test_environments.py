"""Speed of steps, beside the engine of studies with the same decisions."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from statistics import median

import gymnasium
import numpy as np
import pytest

import fusion_gym  # noqa: F401 - registers the environments
from cluster.studies.estates import load_estate
from cluster.studies.policies import decisions_for
from fusion.studies.engine import run
from fusion.studies.estate import Estate
from fusion.studies.initial import InitialPlacement
from fusion.studies.state import Decisions, Plan, State
from tests.benchmarks.own_files import own_planetlab

DAY_S = 86_400.0
ROUNDS = 30


class Recorded(InitialPlacement):
    """Gives recorded plans, every five minutes, at no cost of its own."""

    def __init__(self, estate: Estate, plans: list[Plan]) -> None:
        super().__init__(estate)
        self._plans = iter(plans)

    def next_plan(self, after_s: float) -> float:
        return (after_s // 300 + 1) * 300

    def plan(self, state: State) -> Plan:
        return next(self._plans)


class Recorder:
    """Keeps the plans of ``decisions``."""

    def __init__(self, decisions: Decisions) -> None:
        self._decisions, self.plans = decisions, list[Plan]()
        self.place, self.why_none = decisions.place, decisions.why_none
        self.next_plan = decisions.next_plan

    def plan(self, state: State) -> Plan:
        self.plans.append(self._decisions.plan(state))
        return self.plans[-1]


def process_s(work: Callable[[], object]) -> float:
    begin_s = time.process_time()
    work()
    return time.process_time() - begin_s


@pytest.mark.parametrize("policy", ["", "thr-mmt"], ids=["no moves", "thr-mmt"])
@pytest.mark.parametrize("file", ["consolidation", "planetlab"])
def test_steps(file: str, policy: str, tmp_path: Path) -> None:
    """Rounds of both alternate, so that other work on the machine slows both down."""
    estate = load_estate(own_planetlab(tmp_path) if file == "planetlab" else file)
    plans = [Plan()] * 288
    if policy:
        recorder = Recorder(decisions_for(policy, estate))
        run(estate, DAY_S, recorder)
        plans = recorder.plans
    environment = gymnasium.make(
        "fusion/Consolidation-v1", file=estate, policy=partial(Recorded, plans=[])
    ).unwrapped
    actions: list[tuple[int, int]] = []
    for plan in plans:
        actions += [(environment.switch_on, host) for host in plan.on.tolist()]
        actions += zip(plan.vms.tolist(), plan.targets.tolist(), strict=True)
        actions += [(environment.switch_off, host) for host in plan.off.tolist()]
        actions.append((environment.wait, 0))

    def engine() -> None:
        run(estate, DAY_S, Recorded(estate, plans))

    def steps() -> None:
        environment.reset(seed=0)
        for action in np.array(actions):
            environment.step(action)

    engine(), steps()
    taken = np.array([(process_s(engine), process_s(steps)) for _ in range(ROUNDS)])
    engine_s, steps_s = taken.min(axis=0)
    print(
        f"\n{file}, {estate.hosts} hosts, {policy or 'no moves'}: {len(actions) / steps_s:,.0f} "
        f"steps/s; {median(taken[:, 0] / taken[:, 1]):.2f} of the engine's speed "
        f"({engine_s / steps_s:.2f} by the fastest rounds)"
    )


def test_processes() -> None:
    """Steps per second of wall time with one process, and with two."""
    wait = np.array([load_estate("consolidation").vms, 0])
    for count in (1, 2):
        environments = gymnasium.make_vec(
            "fusion/Consolidation-v1", num_envs=count, vectorization_mode="async"
        )
        environments.reset(seed=1)
        began_s = time.perf_counter()
        for _ in range(2000):
            environments.step(np.tile(wait, (count, 1)))
        print(f"\n{count}: {2000 * count / (time.perf_counter() - began_s):,.0f} steps/s")
        environments.close()
