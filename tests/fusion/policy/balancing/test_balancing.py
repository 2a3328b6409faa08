"""Balance of clusters: few moves, each with a gain, and none where none helps."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.state import Reason
from fusion.settings.balancing import Automation, BalancingSettings, Criterion
from tests.support.placement.balancing_optimum import fewest_moves_exactly
from tests.support.placement.balancing_states import (
    Host,
    Scene,
    Vm,
    applied,
    distance,
    loads,
    random_scene,
)


@pytest.mark.parametrize(("criterion", "cases"), [(Criterion.CPU, 50), (Criterion.MEMORY, 20)])
def test_moves_are_few_compared_with_an_exact_solver(criterion: Criterion, cases: int) -> None:
    """The solver ignores the order of moves, so it may need fewer than any live migration."""
    settings = {"balancing": BalancingSettings(Automation.AUTOMATIC, criterion), "moves": 60}
    moves = fewest = 0
    for seed in range(cases):
        state = random_scene(seed, **settings).state()
        optimum = fewest_moves_exactly(state, tolerance=0.1)
        if optimum is None:
            continue
        found = plan(state)
        assert distance(applied(state, found), criterion) <= 0.1 + 1e-9, seed
        moves, fewest = moves + len(found.moves), fewest + optimum
    assert fewest > cases
    assert moves <= 1.1 * fewest


@pytest.mark.parametrize("demand", [0.2, 0.6, 0.75, 1.5])
def test_forty_vms_on_two_of_eight_hosts(demand: float) -> None:
    state = Scene([Host(memory=128)] * 8, [Vm(row % 2, demand) for row in range(40)]).state()
    for _ in range(2):
        found = plan(state)
        assert len(found.moves) <= state.moves
        assert all(move.gain_s > move.cost_s for move in found.moves)
        state = applied(state, found)
    assert distance(state) <= 0.1
    assert plan(state).moves == ()


def test_the_effect_of_a_move_is_reported() -> None:
    state = Scene([Host(), Host()], [Vm(0, 4.0), Vm(0, 4.0)]).state()
    (move,) = plan(state).moves
    assert (move.source, move.destination, move.reason) == (0, 1, Reason.BALANCE)
    assert move.source_loads == pytest.approx((0.5, 0.25))
    assert move.destination_loads == pytest.approx((0.0, 0.25))
    assert move.deviations == pytest.approx((0.25, 0.0))
    assert move.gain_s > move.cost_s > 0


def test_moves_off_overloaded_hosts_say_so() -> None:
    state = Scene([Host(), Host()], [Vm(0, 4.0)] * 4).state()
    assert {move.reason for move in plan(state).moves} == {Reason.OVERLOAD}


@pytest.mark.parametrize(
    ("scene", "why"),
    [
        (Scene([Host(), Host()], [Vm(0, 4), Vm(1, 4)]), "within 10 points of the mean"),
        (Scene([Host(), Host()], [Vm(0, 8)]), "no move would help"),
        (Scene([Host(), Host()], [Vm(0, 4, movable=False)] * 2), "no move would help"),
        (Scene([Host(), Host()], [Vm(0, 4, former=1)] * 2), "no move would help"),
        (Scene([Host(), Host(memory=2)], [Vm(0, 4)] * 2), "no move would help"),
        (Scene([Host(), Host(cores=1)], [Vm(0, 4)] * 2), "no move would help"),
        (Scene([Host(), Host()], [Vm(0, 4, allowed=(0,))] * 2), "no move would help"),
        (Scene([Host(), Host(state="closed")], [Vm(0, 4)] * 2), "fewer than two hosts"),
        (Scene([Host(), Host()], [Vm(0, 4)] * 2, settings={"level": 0}), "off"),
        (Scene([Host(), Host()], [Vm(0, 4)] * 2, settings={"level": 1}), "no rule is violated"),
        (Scene([Host(), Host()], [Vm(0, 4)] * 2, settings={"packs": True}), "no host is overload"),
        (
            Scene([Host(), Host()], [Vm(0, 4)] * 2, settings={"interval_s": 3.0}),
            "no move would help",
        ),
    ],
)
def test_no_move_is_a_result_with_a_reason(scene: Scene, why: str) -> None:
    found = plan(scene.state())
    assert found.moves == ()
    assert why in found.why


def test_vms_return_to_none_of_the_hosts_that_they_left() -> None:
    state = Scene([Host()] * 3, [Vm(0, 4)] * 3).state()
    assert {move.destination for move in plan(state).moves} == {1, 2}
    vms = replace(state.vms, former=np.array([[2, 1]] * 3))
    assert plan(replace(state, vms=vms)).moves == ()


def test_higher_levels_tolerate_less() -> None:
    found = []
    for level in (3, 5, 7, 9):
        state = Scene(
            [Host()] * 3, [Vm(row % 2, 0.8, 1) for row in range(24)], settings={"level": level}
        ).state()
        found.append(distance(applied(state, plan(state))))
    assert found == sorted(found, reverse=True)
    assert all(np.less_equal(found, [0.2, 0.1, 0.07, 0.05 + 1e-9]))


def test_vms_exchange_their_hosts_where_neither_fits_alone() -> None:
    scene = Scene(
        [Host(memory=32), Host(memory=32)],
        [Vm(0, 8, 16), Vm(0, 6, 8), Vm(1, 0.5, 24), Vm(1, 0.5, 8)],
    )
    found = plan(scene.state())
    state = applied(scene.state(), found)
    assert distance(state) <= 0.1
    assert found.moves[-1].after == (0,)


@pytest.mark.parametrize("criterion", list(Criterion))
def test_each_criterion_balances_its_own_load(criterion: Criterion) -> None:
    settings = {"balancing": BalancingSettings(Automation.AUTOMATIC, criterion), "moves": 40}
    vms = [Vm(row % 2, 0.3, 4) for row in range(30)]
    state = Scene([Host(memory=64)] * 4, vms, settings=settings).state()
    after = applied(state, plan(state))
    assert distance(after) <= 0.1
    memory = [sum(after.vms.memory_bytes[after.vms.host == host]) for host in range(4)]
    if criterion is not Criterion.CPU:
        assert max(memory) - min(memory) <= 0.2 * state.hosts.memory_bytes[0]


def test_hosts_of_different_sizes_get_loads_by_their_size() -> None:
    state = Scene([Host(32), Host(8), Host(8)], [Vm(0, 1.0, 1)] * 24).state()
    after = loads(applied(state, plan(state)))
    assert after == pytest.approx([0.5, 0.5, 0.5], abs=0.15)


@pytest.mark.parametrize(("hosts", "loaded", "each"), [(30, 10, 10), (200, 63, 10), (120, 100, 5)])
def test_large_clusters_are_balanced_by_one_plan(hosts: int, loaded: int, each: int) -> None:
    draw = np.random.default_rng(1)
    vms = [
        Vm(int(host), float(demand), 2, deviation=float(demand) / 10)
        for host, demand in zip(
            draw.integers(loaded, size=hosts * each),
            draw.uniform(0.1, 0.5, hosts * each),
            strict=True,
        )
    ]
    state = Scene([Host(memory=1024)] * hosts, vms, settings={"moves": 10_000}).state()
    found = plan(state)
    after = applied(state, found)
    assert distance(after) <= 0.1
    assert plan(after).moves == ()
