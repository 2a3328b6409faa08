"""Conditions of every move, in each of the ways in which the planner finds moves."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any
from unittest.mock import Mock, patch

import numpy as np
import pytest

from fusion.policy.balancing import balance as balancing
from fusion.policy.balancing.choice import Choice
from fusion.policy.balancing.draft import Draft
from fusion.policy.balancing.greedy import greedy_moves
from fusion.policy.balancing.packaged import chosen
from fusion.policy.balancing.relief import relieve
from fusion.policy.balancing.search import distance_cost, fewest_moves
from fusion.policy.balancing.state import ClusterState, Reason
from fusion.settings.balancing import (
    Across,
    Automation,
    BalancingSettings,
    Criterion,
    Rule,
    RuleKind,
    Strength,
    VmException,
)
from tests.support.placement.balancing_states import GIB, Host, Scene, Vm

#: New hosts by the rows of VMs.
Moves = dict[int, int]
Way = Callable[[ClusterState], Moves]


def moves_of(draft: Draft) -> Moves:
    moves = {move.vm: move.target for move in draft.moves}
    assert len(moves) == len(draft.moves), "a VM moves once in a plan"
    return moves


def balanced(state: ClusterState) -> Moves:
    draft = Draft(state)
    balancing.balance(draft, 0.1, np.ones(len(draft.open)))
    return moves_of(draft)


def greedy(state: ClusterState) -> Moves:
    """Balance as in a large cluster."""
    with patch.object(balancing, "_SEARCHED", 0):
        return balanced(state)


def relieved(state: ClusterState) -> Moves:
    """Relieve hosts of which more than 12 of 16 cores are busy."""
    draft = Draft(state)
    choice = Choice(draft, chosen(state.balancing, {}))
    relieve(draft, choice, np.full(len(draft.open), 0.75), Reason.OVERLOAD)
    return moves_of(draft)


every_way = pytest.mark.parametrize("way", [balanced, greedy, relieved])
both_balances = pytest.mark.parametrize("way", [balanced, greedy])


def fixed(host: int, cores: float, **more: Any) -> Vm:
    return Vm(host, cores, movable=False, **more)


def cluster(
    *vms: Vm, hosts: int = 2, rules: tuple[Rule, ...] = (), **settings: Any
) -> ClusterState:
    return Scene([Host()] * hosts, list(vms), rules, settings).state()


def with_columns(state: ClusterState, table: str, **columns: Any) -> ClusterState:
    arrays = {name: np.array(column) for name, column in columns.items()}
    return replace(state, **{table: replace(getattr(state, table), **arrays)})


@every_way
@pytest.mark.parametrize(
    ("column", "enough", "too_little"),
    [
        ("memory_bytes", 4 * GIB, 4 * GIB - 4096),
        ("leaving_bytes", 60 * GIB, 60 * GIB + 4096),
        ("leaving_mhz", 31_000.0, 31_001.0),
        ("frames_bytes", GIB, GIB - 4096),
        ("cores", 8, 7),
        ("open", True, False),
        ("on", True, False),
    ],
)
def test_the_target_has_room(way: Way, column: str, enough: float, too_little: float) -> None:
    state = cluster(Vm(0, 6, vcpus=8, reservation_mhz=1000.0), fixed(0, 8))
    state = with_columns(state, "vms", reserved_bytes=[GIB, 0])
    source = getattr(state.hosts, column)[0]
    assert way(with_columns(state, "hosts", **{column: [source, enough]})) == {0: 1}
    assert way(with_columns(state, "hosts", **{column: [source, too_little]})) == {}


@every_way
def test_room_is_given_away_once(way: Way) -> None:
    assert len(way(cluster(Vm(0, 2), Vm(0, 2), fixed(0, 12), fixed(1, 0, memory=57)))) == 1


@every_way
@pytest.mark.parametrize(
    "limit",
    [{"former": 0}, {"allowed": (1,)}, {"movable": False}, {"name": "exempt"}, {"name": "bound"}],
)
def test_a_vm_that_may_not_move_leaves_it_to_another(way: Way, limit: dict[str, Any]) -> None:
    rule = Rule("licence", RuleKind.HOSTS, ("bound",), ("cna-2",))
    settings = BalancingSettings(exceptions=(VmException("exempt", Automation.OFF),))
    vms = Vm(1, 2, 8), Vm(1, 6, **limit), fixed(1, 6)
    assert way(cluster(*vms, rules=(rule,), balancing=settings)) == {0: 0}


@every_way
@pytest.mark.parametrize("most", [0, 1, 2, 3])
def test_a_plan_has_at_most_the_moves_that_can_finish(way: Way, most: int) -> None:
    vms = [Vm(row % 2, 2) for row in range(6)]
    assert len(way(cluster(*vms, fixed(0, 12), fixed(1, 12), hosts=4, moves=most))) == most


@every_way
@pytest.mark.parametrize(
    ("strength", "movable", "most", "moves"),
    [
        (Strength.MUST, True, 2, {0: 1, 1: 1}),
        (Strength.SHOULD, True, 2, {0: 1, 1: 1}),
        (Strength.MUST, True, 1, {}),
        (Strength.MUST, False, 2, {}),
    ],
)
def test_vms_that_are_kept_together_move_all_or_none(
    way: Way, strength: Strength, movable: bool, most: int, moves: Moves
) -> None:
    rule = Rule("pair", RuleKind.TOGETHER, ("vm-1", "vm-2"), strength=strength)
    vms = Vm(0, 3), Vm(0, 3, movable=movable), fixed(0, 8)
    assert way(cluster(*vms, rules=(rule,), moves=most)) == moves


@every_way
@pytest.mark.parametrize("across", Across)
def test_vms_that_are_kept_apart_do_not_meet_at_their_target(way: Way, across: Across) -> None:
    rule = Rule("apart", RuleKind.APART, ("vm-1", "vm-2"), across=across)
    state = cluster(Vm(0, 4), Vm(1, 4), fixed(0, 10), fixed(1, 10), hosts=3, rules=(rule,))
    moves = way(with_columns(state, "tenancy", rack=[0, 1, 1]))
    assert moves == {1: 2} or (across is Across.HOSTS and moves == {0: 2})


@both_balances
def test_balance_keeps_vms_that_are_spread_over_racks_in_theirs(way: Way) -> None:
    rule = Rule("apart", RuleKind.APART, ("vm-1",), across=Across.RACKS)
    assert way(cluster(Vm(0, 6), fixed(0, 8), rules=(rule,))) == {}


@every_way
@pytest.mark.parametrize(("factor", "moves"), [(0.999, {0: 1}), (1.001, {})])
def test_a_move_gains_more_than_it_costs(way: Way, factor: float, moves: Moves) -> None:
    state = with_columns(
        cluster(Vm(0, 6), fixed(0, 8)), "vms", duration_s=[90.0, 0], pause_s=[0, 0]
    )
    gained_s, lost_s = Draft(state).effect((0,), 1)
    even_s = (gained_s - lost_s) / 6
    assert way(with_columns(state, "vms", pause_s=[factor * even_s, 0])) == moves


@every_way
def test_a_move_that_outlasts_the_interval_yields_to_another(way: Way) -> None:
    state = cluster(Vm(0, 6), Vm(0, 2), fixed(0, 7))
    assert way(with_columns(state, "vms", duration_s=[700.0, 3.0, 0])) == {1: 1}


@both_balances
@pytest.mark.parametrize(("cores", "moves"), [(10.2, {}), (10.3, {0: 1})])
def test_balance_begins_beyond_the_tolerance(way: Way, cores: float, moves: Moves) -> None:
    assert way(cluster(Vm(0, 1), fixed(0, cores), fixed(1, 8))) == moves


@both_balances
def test_a_balance_of_memory_overloads_no_processors(way: Way) -> None:
    settings = BalancingSettings(criterion=Criterion.MEMORY)
    for cores, moves in ((15.5, {0: 1}), (15.6, {})):
        vms = Vm(0, 0.5, 24), fixed(0, 15, memory=36), fixed(1, cores)
        assert way(cluster(*vms, balancing=settings)) == moves


@both_balances
def test_a_lack_of_processors_is_shared_evenly(way: Way) -> None:
    assert way(cluster(Vm(0, 6), fixed(0, 22), fixed(1, 16))) == {0: 1}


@both_balances
def test_hosts_that_are_compared_in_parts_reach_the_mean_of_all(
    way: Way, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(balancing, "_HOSTS", 2)
    vms = *[Vm(0, 1)] * 4, fixed(0, 8), fixed(1, 4), Vm(2, 8), Vm(3, 1), fixed(3, 7)
    moves = way(cluster(*vms, hosts=4))
    assert (list(moves.values()), max(moves) < 4) == ([1, 1, 1], True)


@pytest.mark.parametrize(("count", "step"), [(48, 2), (72, 3)])
def test_many_vms_of_a_host_are_sampled_evenly_from_the_largest_on(count: int, step: int) -> None:
    vms = [Vm(0, 1), *(Vm(1, row / 100, 1) for row in range(1, count + 1)), Vm(2, 1)]
    units = balancing._units(Draft(cluster(*vms, hosts=3)), np.arange(2))
    assert sorted(units) == [(row,) for row in range(0, count + 1, step)]


def test_a_large_cluster_is_not_searched(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(balancing, "fewest_moves")
    assert len(balanced(cluster(*(Vm(row % 9, 2) for row in range(54)), hosts=40, moves=2))) == 2


def test_a_round_of_greedy_moves_has_those_of_similar_effect_on_different_hosts() -> None:
    vms = Vm(0, 4), Vm(0, 3.9), Vm(1, 3.5, allowed=(4,)), Vm(2, 3), Vm(3, 0.5)
    state = cluster(*vms, *(fixed(row, 12) for row in range(4)), hosts=8, moves=3)
    assert list(greedy(state)) == [0, 3, 1]


def test_a_greedy_move_of_little_effect_waits_for_a_better_host_in_the_next_round() -> None:
    staying = (fixed(row, cores) for row, cores in enumerate((14, 4, 11, 11)))
    assert greedy(cluster(Vm(2, 7), Vm(0, 4), *staying, hosts=4)) == {0: 1, 1: 1}


def test_greedy_balance_moves_a_vm_once_even_if_a_better_host_turns_up() -> None:
    staying = (fixed(row, cores) for row, cores in enumerate((5, 12, 3)))
    assert greedy(cluster(Vm(1, 1), Vm(0, 3), *staying, hosts=3)) == {0: 2, 1: 2}


@pytest.mark.parametrize(
    ("source", "target", "count"),
    [(6, 0, 0), (8, 0, 1), (8.5, 0, 2), (12, 10, 1), (12, 10.5, 0), (12, 8, 2)],
)
def test_relief_ends_at_the_limit_of_either_host(source: float, target: float, count: int) -> None:
    assert len(relieved(cluster(*[Vm(0, 2)] * 3, fixed(0, source), fixed(1, target)))) == count


def test_relief_passes_over_vms_that_are_too_busy_alone_or_together() -> None:
    rule = Rule("pair", RuleKind.TOGETHER, ("vm-1", "vm-2"))
    vms = Vm(0, 2, 1), Vm(0, 2, 1), Vm(0, 4, 1), Vm(0, 1, 16), fixed(0, 9), fixed(1, 9)
    assert relieved(cluster(*vms, rules=(rule,))) == {3: 1}


@pytest.mark.parametrize(
    ("wanted", "other", "moves"), [(8, 0, {0: 1}), (11, 0, {0: 2}), (11, 11, {})]
)
def test_relief_breaks_a_should_rule_only_if_it_has_to(
    wanted: int, other: int, moves: Moves
) -> None:
    rule = Rule("near", RuleKind.HOSTS, ("vm-1",), ("cna-1", "cna-2"), Strength.SHOULD)
    vms = Vm(0, 2, allowed=(1, 2)), fixed(0, 16), fixed(1, wanted), fixed(2, other)
    assert relieved(cluster(*vms, hosts=4, rules=(rule,))) == moves


def test_relief_tries_no_forbidden_host_after_a_move_without_gain() -> None:
    state = cluster(Vm(0, 2, allowed=(1,)), fixed(0, 10.01), fixed(1, 10), hosts=3)
    assert relieved(state) == {}


def test_relief_moves_a_vm_once_even_if_another_host_would_gain_more() -> None:
    assert relieved(cluster(Vm(0, 2), fixed(0, 12), fixed(1, 8), hosts=3, packs=True)) == {0: 1}


def exchange(
    first: dict[str, Any], second: dict[str, Any], gib: tuple[int, int] = (4, 4)
) -> ClusterState:
    """Return two hosts that only an exchange balances; ``gib`` is the memory that stays on them."""
    return cluster(
        Vm(0, 8, **first),
        Vm(1, 5, **second),
        fixed(0, 7, memory=gib[0]),
        fixed(1, 4, memory=gib[1]),
    )


@pytest.mark.parametrize(
    ("first", "second", "gib", "order"),
    [
        ({}, {}, (60, 56), [0, 1]),
        ({}, {}, (56, 60), [1, 0]),
        ({}, {}, (57, 57), []),
        ({}, {"memory": 5}, (60, 4), []),
        ({"memory": 5}, {}, (4, 60), []),
        ({"former": 1}, {}, (4, 4), []),
        ({}, {"former": 0}, (4, 4), []),
    ],
)
def test_vms_change_places_in_an_order_in_which_both_have_room(
    first: dict[str, Any], second: dict[str, Any], gib: tuple[int, int], order: list[int]
) -> None:
    assert list(balanced(exchange(first, second, gib))) == order


@pytest.mark.parametrize(("factor", "moves"), [(0.999, {0: 1, 1: 0}), (1.001, {})])
def test_an_exchange_gains_more_than_both_moves_cost(factor: float, moves: Moves) -> None:
    difference = cluster(Vm(0, 3), fixed(0, 12), fixed(1, 9))
    difference = with_columns(difference, "vms", duration_s=[90.0] * 3, pause_s=[0] * 3)
    gained_s, lost_s = Draft(difference).effect((0,), 1)
    pause_s = factor * (gained_s - lost_s) / (8 + 5)
    state = with_columns(exchange({}, {}), "vms", duration_s=[45.0] * 4, pause_s=[pause_s] * 4)
    assert balanced(state) == moves


@pytest.mark.parametrize(
    ("units", "hosts", "moves", "excess", "widths"),
    [
        (10, 2, 1, 0.005, [64]),
        (10, 2, 1, 0.006, [64, 64, 256]),
        (10, 2, 2, 0.006, [64]),
        (64, 10, 1, 0.006, [46, 7, 29]),
        (100, 20, 1, 0.006, [15]),
    ],
)
def test_the_effort_of_searches_is_bounded_and_rises_only_while_it_can_help(
    units: int, hosts: int, moves: int, excess: float, widths: list[int]
) -> None:
    puzzle, first = Mock(may=np.ones((units, hosts)), tolerance=0.1), [((0, 1),)] * moves
    found = [(first, excess), ([], excess), ([], excess)]
    with patch.object(balancing, "fewest_moves", side_effect=found) as search:
        assert balancing._steps(puzzle, most=2) == first
    assert [call.kwargs["width"] for call in search.call_args_list] == widths


def test_a_puzzle_of_some_hosts_has_the_mean_of_all() -> None:
    draft = Draft(cluster(Vm(0, 12), Vm(1, 8), Vm(2, 4), hosts=3))
    puzzle = balancing._puzzle(draft, np.arange(2), [(0,)], 0.1)
    assert puzzle.centre(puzzle.shares(puzzle.held[None])).item() == puzzle.aim.item() == 0.5


@pytest.mark.parametrize("most", [1, 3])
def test_the_last_round_of_greedy_moves_ends_at_their_limit(most: int) -> None:
    draft = Draft(cluster(*(Vm(row % 2, 2) for row in range(14)), hosts=4))
    puzzle = balancing._puzzle(draft, np.arange(4), [(row,) for row in range(14)], 0.1)
    assert len(greedy_moves(puzzle, most=most)) == most


def test_the_host_that_is_furthest_above_its_own_limit_is_relieved_first() -> None:
    draft = Draft(cluster(Vm(0, 2), Vm(1, 2), fixed(0, 13), fixed(1, 10), hosts=3, moves=1))
    choice = Choice(draft, chosen(draft.state.balancing, {}))
    relieve(draft, choice, np.array([0.9, 0.5, 0.9]), Reason.OVERLOAD)
    assert moves_of(draft) == {1: 2}


def test_distance_costs_its_part_beyond_the_tolerance_and_a_tenth_of_its_square() -> None:
    puzzle = balancing._puzzle(Draft(cluster(Vm(0, 12), Vm(1, 4))), np.arange(2), [(0,)], 0.2)
    cost = 0.25 - puzzle.tolerance + 0.25**2 / 10
    assert distance_cost(puzzle, puzzle.held[None])[0] == pytest.approx([cost, cost])


@pytest.mark.parametrize(
    ("cores", "exchanges", "steps"),
    [
        ((1, 3, 5, 1), False, (((1, 1),),)),
        ((8, 7, 10, 5), False, ()),
        ((10, 8, 7, 5), True, (((1, 1), (3, 0)),)),
    ],
)
def test_the_narrowest_search_takes_the_best_step(
    cores: tuple[int, ...], exchanges: bool, steps: tuple[Any, ...]
) -> None:
    vms = [Vm(row // 3, each) for row, each in enumerate(cores)]
    draft = Draft(cluster(*vms, fixed(1, sum(cores[:3]) - cores[3] - 6)))
    puzzle = balancing._puzzle(draft, np.arange(2), [(row,) for row in range(4)], 0.01)
    assert fewest_moves(puzzle, width=1, most=2, exchanges=exchanges)[0] == steps


@pytest.mark.parametrize("order", [1, -1])
def test_a_vm_takes_part_in_one_exchange(order: int) -> None:
    vms = [Vm(0, 8), Vm(1, 7, allowed=(0, 1)), Vm(2, 7, allowed=(0, 2))][::order]
    assert len(balanced(cluster(*vms, fixed(0, 7), fixed(1, 2), fixed(2, 2), hosts=3))) == 2


@pytest.mark.parametrize(("pause_s", "partner"), [([0, 0, 0.5, 0], 1), ([0, 0.5, 0, 0], 2)])
def test_of_exchanges_that_reach_the_tolerance_the_cheapest_is_made(
    pause_s: list[float], partner: int
) -> None:
    state = cluster(Vm(0, 8), Vm(1, 4.49), Vm(1, 4.51), fixed(0, 7))
    assert balanced(with_columns(state, "vms", pause_s=pause_s)) == {0: 1, partner: 0}


@both_balances
def test_vms_that_share_a_rack_despite_a_rule_may_share_a_host(way: Way) -> None:
    rule = Rule("apart", RuleKind.APART, ("vm-1", "vm-2"), (), Strength.SHOULD, across=Across.RACKS)
    state = cluster(Vm(0, 6), fixed(1, 1), fixed(0, 8), rules=(rule,))
    assert way(with_columns(state, "tenancy", rack=[0, 0])) == {0: 1}


def test_no_vm_is_left_out_while_hosts_have_a_dozen_on_average() -> None:
    draft = Draft(cluster(*[Vm(0, 0.1, 1)] * 36, hosts=3))
    assert len(balancing._units(draft, np.arange(3))) == 36
