"""Many migrations: steps that are measured together have the result of those measured singly."""

from dataclasses import asdict, replace

import numpy as np
import pytest

from fusion.settings.migration import MigrationSettings
from fusion.spec import ClusterSpec
from fusion.studies import engine, joined_migrations
from fusion.studies.decisions.runs import decisions_of
from fusion.studies.load import Load
from fusion.studies.migrations import Migrations
from fusion.studies.state import Plan, Static
from tests.fusion.studies.estates import HOUR_S, estate, host, vm
from tests.fusion.studies.random_estates import KINDS, UNTIL_S, Shuffling, random_estate


def columns(seed, kind, policy):
    day = random_estate(seed, kind)
    decisions = Shuffling(day) if policy == "random" else decisions_of(policy, {}, day)
    found = asdict(engine.run(day, UNTIL_S, decisions, utilisation=True))
    return {f"steps.{name}": column for name, column in found.pop("steps").items()} | found


def counting(monkeypatch, owner, name):
    """Return a list that gets an entry for each call of a function."""
    calls, function = [], getattr(owner, name)
    monkeypatch.setattr(owner, name, lambda *given: calls.append(name) or function(*given))
    return calls


@pytest.mark.seeds(0)
@pytest.mark.parametrize(
    ("policy", "most_steps"),
    [("random", 512), ("random", 5), ("vrm", 512), ("thr-mmt", 5), ("lr-mmt", 512)],
)
def test_every_step_and_measure_is_the_same(monkeypatch, policy, most_steps, seed):
    calls = counting(monkeypatch, joined_migrations, "carry_out")
    monkeypatch.setattr(joined_migrations, "MOST_STEPS", most_steps)
    monkeypatch.setattr(engine, "MANY_ENDS", 1)
    joined = [columns(seed, kind, policy) for kind in KINDS]
    assert calls
    monkeypatch.setattr(Migrations, "end_often", lambda *_: False)
    for kind, found in zip(KINDS, joined, strict=True):
        for name, single in columns(seed, kind, policy).items():
            if isinstance(single, np.ndarray) and single.dtype.kind == "f":
                rounding = 1e4 * np.finfo(np.float64).eps if single.itemsize == 8 else 1e-6
                np.testing.assert_allclose(found[name], single, rounding, 1e-9, err_msg=name)
            else:
                assert np.array_equal(found[name], single), (kind, name)


@pytest.mark.parametrize("kind", ["measured", "turnover"])
@pytest.mark.seeds(0, 1, 2, 3)
def test_migrations_begin_in_their_order_as_soon_as_they_have_slots(seed, kind):
    day, rng = random_estate(seed, kind), np.random.default_rng(seed)
    limits = day.clusters[0].migration
    study, migrations = engine.Study(day, Static()), Migrations(day)
    study.advance(1.0)
    state, waiting, moving = study.state, [], []

    def has_slots(one):
        ends = [*state.vm_host[moving], *state.vm_target[moving]]
        busiest = max(ends.count(state.vm_host[one]), ends.count(state.vm_target[one]))
        return busiest < limits.per_host and len(moving) < (limits.per_cluster or day.vms)

    for turn in range(150):
        if turn % 20 == 0:
            vms = rng.permutation(np.flatnonzero((state.vm_host >= 0) & (state.vm_target < 0)))
            targets = (state.vm_host[vms] + rng.integers(1, 3, len(vms))) % day.hosts
            migrations.request(state, Plan(vms=vms, targets=targets))
            waiting += vms.tolist()
        elif turn % 20 == 5:
            gone = np.array([*moving[:1], *waiting[:1]], dtype=np.int64)
            state.vm_host[gone] = state.vm_target[gone] = -1
            migrations.forget(state, gone)
        elif moving:
            state.now_s = migrations.next_s
            migrations.end(state)
        moving[:] = [one for one in moving if state.vm_target[one] >= 0]
        for one in waiting:
            if state.vm_target[one] >= 0 and has_slots(one):
                moving.append(one)
        waiting = [one for one in waiting if one not in moving and state.vm_target[one] >= 0]
        assert migrations.moving.tolist() == moving


class Evacuation(Static):
    """Moves all VMs to host 1 at ``at_s``."""

    def __init__(self, at_s):
        self._at_s = at_s

    def next_plan(self, after_s):
        return self._at_s if after_s < self._at_s else np.inf

    def plan(self, state):
        return Plan(vms=np.arange(state.estate.vms), targets=np.ones(state.estate.vms, np.int64))


def test_migrations_evaluate_loads_once_and_measure_all_vms_a_few_times(monkeypatch):
    one_by_one = ClusterSpec("c", migration=MigrationSettings(per_host=1))
    day = estate([host()] * 2, [vm()] * 50, [[1] * 50], first=[0] * 50, clusters=(one_by_one,))
    evaluated, measured = (counting(monkeypatch, Load, name) for name in ("demand_mhz", "until"))
    found = engine.run(day, HOUR_S, Evacuation(60.0))
    assert found.steps.migrations.tolist() == [0, *[1] * 50, 0]
    assert (len(evaluated), len(measured)) == (1, 2)


def test_a_vm_can_leave_a_host_that_is_booting():
    late = replace(host(), start=False, boot_s=HOUR_S)
    found = engine.run(estate([late, host()], [vm()], [[50]]), HOUR_S, Evacuation(60.0))
    assert found.vm_host.tolist() == [1]
    assert found.pdm.tolist() == [0]
