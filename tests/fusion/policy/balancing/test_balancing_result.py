"""Results of plans: whether a cluster is balanced, and whether any move helps."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.result import PlanResult, result_of
from fusion.settings.balancing import Automation, BalancingSettings
from tests.support.placement.balancing_states import Host, Scene, Vm

FIXED = [Vm(0, 4.0, movable=False) for _ in range(3)]  # 75 % of the first of two hosts
LOOSE = [Vm(0, 4.0) for _ in range(3)]
EVEN = [Vm(0, 4.0), Vm(1, 4.0)]


@pytest.mark.parametrize(
    ("vms", "settings", "expected"),
    [
        (LOOSE, {}, PlanResult.RECOMMENDS),
        (EVEN, {}, PlanResult.BALANCED),
        (FIXED, {}, PlanResult.NO_MOVE_HELPS),
        (FIXED, {"level": 1}, PlanResult.IGNORES_LOADS),
        (FIXED, {"level": 0}, PlanResult.IGNORES_LOADS),
        (FIXED, {"packs": True}, PlanResult.IGNORES_LOADS),
        (FIXED, {"balancing": BalancingSettings(Automation.OFF)}, PlanResult.IGNORES_LOADS),
        ([], {}, PlanResult.BALANCED),
    ],
)
def test_a_plan_without_moves_has_one_of_three_reasons(
    vms: list[Vm], settings: dict[str, Any], expected: PlanResult
) -> None:
    state = Scene([Host(), Host()], vms, settings=settings).state()
    assert result_of(state, plan(state)) is expected


def test_a_cluster_without_open_hosts_is_not_unbalanced() -> None:
    state = Scene([Host(state="off"), Host(state="closed")], FIXED[:0]).state()
    assert result_of(state, plan(state)) is PlanResult.BALANCED


def test_the_result_names_vms_that_cannot_migrate() -> None:
    state = Scene([Host(), Host()], [*FIXED, Vm(1, 0.1)]).state()
    kept = ("uses its host's a40 GPU", "is pinned to h0", "has no volumes", "")
    state = replace(state, vms=replace(state.vms, kept=kept))
    names = state.vms.names
    why = plan(state).why
    assert f"but VM {names[0]} uses its host's a40 GPU, VM {names[1]} is pinned to h0" in why
    assert "gain" not in why, "no move was considered"
    some = replace(state, vms=replace(state.vms, kept=("uses its host's a40 GPU", "", "", "")))
    assert "can't migrate; other VMs would lose more" in plan(some).why
    none = replace(state, vms=replace(state.vms, kept=("",) * 4))
    assert "but VMs would lose more" in plan(none).why
