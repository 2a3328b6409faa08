"""Steps that the planner takes under each setting, with and without an agent."""

from __future__ import annotations

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from fusion.policy.balancing.agents import PlanningAgent
from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.state import ClusterState, Plan, Reason, Switch, WaitingVm, joined
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    PowerSettings,
    Rule,
    RuleKind,
)
from tests.support.placement.balancing_states import GIB, Host, Scene, Vm

OFF = {"balancing": BalancingSettings()}
POWERS = {"power": PowerSettings(Automation.AUTOMATIC), "spares": 0}
RANDOM = {"balancing": BalancingSettings(Automation.AUTOMATIC, selection="random")}
APART = Rule("apart", RuleKind.APART, ("*",))


def uneven(cores: float, *rules: Rule, other: str = "open", **settings: Any) -> ClusterState:
    """Return two hosts, of which the first has two VMs that demand ``cores`` together."""
    return Scene([Host(), Host(state=other)], [Vm(0, cores / 2)] * 2, rules, settings).state()


def reasons(found: Plan) -> list[Reason]:
    return [each.reason for each in (*found.moves, *found.switches)]


def agent(changes: object, *, only_switches: bool = False) -> PlanningAgent:
    planner = Mock(only_switches=only_switches, changes=Mock(side_effect=[changes]))
    return PlanningAgent("learner", planner, str)


@pytest.mark.parametrize(
    ("settings", "balances", "relieves"),
    [
        ({}, True, True),
        ({"level": 1}, False, False),
        ({"packs": True}, False, True),
        (OFF, False, False),
        (OFF | POWERS, False, True),
        (OFF | POWERS | {"power_level": 0}, False, False),
        (RANDOM, True, True),
    ],
)
def test_settings_decide_on_balance_and_relief(
    settings: dict[str, Any], balances: bool, relieves: bool
) -> None:
    assert reasons(plan(uneven(14.4, **settings))) == [Reason.BALANCE] * balances
    assert reasons(plan(uneven(14.5, **settings))) == [Reason.OVERLOAD] * relieves


def test_a_chosen_policy_also_selects_the_vms_for_balance() -> None:
    assert {plan(uneven(8, seed=seed, **RANDOM)).moves[0].vm for seed in range(8)} == {0, 1}


def test_waiting_vms_get_room_while_balancing_is_off() -> None:
    state = uneven(8, other="standby", waiting=(WaitingVm(60 * GIB),), **OFF)
    assert plan(state).switches == (Switch(1, True, Reason.ROOM, (0.5, 0.5)),)


@pytest.mark.parametrize("enforced", [False, True])
def test_power_management_alone_wakes_hosts_only_for_enforced_rules(enforced: bool) -> None:
    state = uneven(2, APART, other="standby", enforced=enforced, **OFF | POWERS)
    assert reasons(plan(state)) == [Reason.RULE] * enforced


def test_balance_waits_until_hosts_are_switched_off() -> None:
    vms = [Vm(0, 3), Vm(0, 3), Vm(1, 0.1, movable=False)]
    found = plan(Scene([Host()] * 3, vms, settings=POWERS | {"spares": 1}).state())
    assert reasons(found) == [Reason.UNDERLOAD]


def test_an_unknown_policy_fails_the_plan() -> None:
    found = plan(uneven(8, balancing=BalancingSettings(Automation.AUTOMATIC, selection="none")))
    assert (found.failed, found.moves) == (True, ())


@pytest.mark.parametrize("other", ["open", "standby"])
def test_violated_rules_come_before_an_agent(other: str) -> None:
    found = plan(uneven(2, APART, other=other, **POWERS), agent=agent(({}, {0: False})))
    assert reasons(found) == [Reason.RULE]


@pytest.mark.parametrize(("moves", "switches"), [({}, {}), ({0: 1}, {}), ({}, {1: False})])
def test_an_agent_plans_in_place_of_the_planner(
    moves: dict[int, int], switches: dict[int, bool]
) -> None:
    found = plan(uneven(8, **POWERS), agent=agent((moves, switches)))
    assert reasons(found) == [Reason.AGENT] * len(moves | switches)
    assert ("learner" in found.why) == (not reasons(found))


@pytest.mark.parametrize("settings", [{}, POWERS | {"spares": 1}])
def test_an_agent_that_only_switches_leaves_balance_to_the_planner(
    settings: dict[str, Any],
) -> None:
    found = plan(uneven(4, **settings), agent=agent(({}, {1: True}), only_switches=True))
    assert reasons(found) == [Reason.BALANCE, *[Reason.AGENT] * bool(settings)]


def test_the_planner_takes_over_from_an_agent_that_fails() -> None:
    found = plan(uneven(8), agent=agent(ValueError()))
    assert (reasons(found), bool(found.failure)) == ([Reason.BALANCE], True)


def test_joined_plans_have_the_first_sentence_with_moves_and_the_last_obstacles() -> None:
    moving, last = plan(uneven(8)), Plan(why="last", blocking=(("apart", "no host"),))
    assert joined([Plan(), moving, last]) == replace(moving, blocking=last.blocking)
    assert joined([Plan(), Plan(), last]) == last


@pytest.mark.parametrize(("cores", "named"), [((12, 7, 1, 1), [1]), ((8, 7, 5, 0), [1, 2])])
def test_a_plan_names_the_busy_vms_that_would_have_to_move(
    cores: tuple[int, ...], named: list[int]
) -> None:
    vms = [Vm(row % 4, each, movable=False) for row, each in enumerate((*cores, 0))]
    state = Scene([Host()] * 4, vms).state()
    why = plan(replace(state, vms=replace(state.vms, kept=("has a GPU",) * 5))).why
    assert [number for number in range(1, 6) if f"vm-{number}" in why] == named


def test_no_host_is_relieved_for_an_agent_that_only_switches_while_balancing_is_off() -> None:
    found = plan(uneven(15, **OFF | POWERS), agent=agent(({}, {}), only_switches=True))
    assert reasons(found) == []


@pytest.mark.parametrize(
    ("cores", "settings", "why"),
    [
        (8, {}, "1 move to balance the load"),
        (15, {}, "1 move off overloaded hosts"),
        (
            8,
            OFF | POWERS,
            "power management has nothing to do, and DRS is off; turn it on with "
            "'fusion drs set --automation automatic'",
        ),
        (3.2, {}, "every host's load is within 10 points of the mean"),
    ],
)
def test_a_plan_counts_its_moves_by_reason_or_says_why_it_has_none(
    cores: float, settings: dict[str, Any], why: str
) -> None:
    assert plan(uneven(cores, **settings)).why == why
