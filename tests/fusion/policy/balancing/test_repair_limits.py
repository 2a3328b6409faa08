"""Means that the repair of a "must" rule has, and that of a "should" rule has not."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from fusion.policy.balancing.choice import Choice
from fusion.policy.balancing.draft import Draft
from fusion.policy.balancing.packaged import chosen
from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.repair import breaks_must_rule, repair
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    Rule,
    RuleKind,
    Strength,
    VmException,
)
from tests.support.placement.balancing_states import Host, Scene, Vm

ON_SECOND = Rule("licence", RuleKind.HOSTS, ("db*",), ("cna-2",))
NOT_ON_SECOND = Rule("away", RuleKind.HOSTS, ("db*",), ("cna-2",), Strength.SHOULD_NOT)
SETTINGS = BalancingSettings(
    Automation.AUTOMATIC, exceptions=(VmException("*-exempt", Automation.OFF),)
)


def moves(
    vms: list[Vm], *rules: Rule, most: int = 20, second: str = "open"
) -> list[tuple[int, int]]:
    settings = {"level": 1, "moves": most, "balancing": SETTINGS}
    found = plan(Scene([Host(), Host(state=second), Host()], vms, rules, settings).state())
    return [(move.vm, move.destination) for move in found.moves]


@pytest.mark.parametrize(
    ("vm", "other", "for_should"),
    [
        (Vm(0, 2, name="db", former=1), Vm(1, 12.4), [(0, 1)]),
        (Vm(0, 2, name="db"), Vm(1, 12.5), []),
        (Vm(0, 2, name="db-exempt"), Vm(1, 1), []),
    ],
)
def test_only_a_must_rule_overloads_hosts_or_moves_exempt_vms(
    vm: Vm, other: Vm, for_should: list[Any]
) -> None:
    assert moves([vm, other], ON_SECOND) == [(0, 1)]
    assert moves([vm, other], replace(ON_SECOND, strength=Strength.SHOULD)) == for_should


def test_room_is_made_only_for_a_must_rule_and_a_move_that_can_follow() -> None:
    vm, other = Vm(0, 1, 8, vcpus=16, name="db-exempt"), Vm(1, 1, 60)
    assert moves([vm, other], ON_SECOND, most=2) == [(1, 2), (0, 1)]
    assert moves([vm, other], ON_SECOND, most=1) == []
    assert moves([vm, other], ON_SECOND, second="closed") == []
    assert moves([vm, other], replace(ON_SECOND, strength=Strength.SHOULD)) == []
    for obstacle in ({"vcpus": 17}, {"allowed": (0, 2)}, {"movable": False}):
        assert moves([replace(vm, **obstacle), other], ON_SECOND) == []


def test_a_repair_breaks_the_fewest_should_rules() -> None:
    vms = [Vm(0, 1, name="db"), Vm(2, 8)]
    assert moves(vms, replace(ON_SECOND, hosts=("cna-2", "cna-3")), NOT_ON_SECOND) == [(0, 2)]
    assert moves(vms, ON_SECOND, NOT_ON_SECOND) == [(0, 1)]
    assert moves(vms, replace(ON_SECOND, strength=Strength.SHOULD), NOT_ON_SECOND) == []


def test_must_rules_get_the_first_moves() -> None:
    wish = Rule("wish", RuleKind.HOSTS, ("vm-1",), ("cna-3",), Strength.SHOULD)
    assert moves([Vm(0, 1), Vm(0, 1, name="db")], wish, ON_SECOND, most=1) == [(1, 1)]


@pytest.mark.parametrize("strength", [Strength.MUST, Strength.SHOULD])
@pytest.mark.parametrize(
    ("movable", "most", "expected"),
    [(True, 1, [(0, 1)]), (False, 2, [(1, 0), (2, 0)]), (False, 1, [])],
)
def test_vms_meet_with_the_fewest_moves_that_are_possible(
    strength: Strength, movable: bool, most: int, expected: list[Any]
) -> None:
    rule = Rule("all", RuleKind.TOGETHER, ("*",), strength=strength)
    assert moves([Vm(0, 1, movable=movable), Vm(1, 1), Vm(1, 1)], rule, most=most) == expected


def repaired(vms: list[Vm], *rules: Rule, asleep: tuple[int, ...] = (), most: int = 20) -> Draft:
    hosts = [Host(state="standby" if row in asleep else "open") for row in range(3)]
    draft = Draft(Scene(hosts, vms, rules, {"moves": most}).state())
    draft.asleep = (asleep,)
    repair(draft, Choice(draft, chosen(SETTINGS, {})))
    return draft


@pytest.mark.parametrize(
    ("strength", "gib", "is_open", "broken"),
    [
        (Strength.MUST, 4, True, False),
        (Strength.SHOULD, 4, False, False),
        (Strength.MUST, 65, False, True),
    ],
)
def test_a_host_is_opened_only_if_that_satisfies_a_must_rule(
    strength: Strength, gib: int, is_open: bool, broken: bool
) -> None:
    rules = [replace(ON_SECOND, strength=strength), *[NOT_ON_SECOND] * strength.strict]
    draft = repaired([Vm(0, 1, gib, name="db", former=1)], *rules, asleep=(1, 2))
    assert (draft.open.tolist(), breaks_must_rule(draft)) == ([True, is_open, False], broken)


@pytest.mark.parametrize(("most", "is_open"), [(1, [True, True, False]), (2, [True] * 3)])
def test_a_host_is_opened_for_each_vm_that_can_move_and_stays_open(
    most: int, is_open: list[bool]
) -> None:
    rule = replace(ON_SECOND, hosts=("cna-2", "cna-3"))
    vms = [Vm(0, 1, 33, name="db-1"), Vm(0, 1, 33, name="db-2")]
    assert repaired(vms, rule, asleep=(1, 2), most=most).open.tolist() == is_open


@pytest.mark.parametrize(("former", "wishes"), [(2, []), (-1, [NOT_ON_SECOND])])
def test_a_must_rule_opens_the_host_that_fits_even_if_the_vm_should_avoid_it(
    former: int, wishes: list[Rule]
) -> None:
    rules = [replace(rule, hosts=("cna-3",)) for rule in (ON_SECOND, *wishes)]
    draft = repaired([Vm(0, 1, name="db", former=former)], *rules, asleep=(1, 2))
    assert draft.open.tolist() == [True, False, True]


@pytest.mark.parametrize(("most", "opened"), [(0, False), (2, True)])
def test_no_host_is_opened_for_vms_that_cannot_meet_before_the_next_plan(
    most: int, opened: bool
) -> None:
    vms = [Vm(row, 1, 20, name=f"db-{row}") for row in range(2)]
    vms += [Vm(row, 1, 40, movable=False) for row in range(2)]
    draft = repaired(vms, Rule("pair", RuleKind.TOGETHER, ("db*",)), asleep=(2,), most=most)
    assert draft.open[2] == opened


def test_a_rule_that_another_vm_satisfies_blocks_nothing() -> None:
    draft = repaired([Vm(0, 1, movable=False), Vm(0, 1)], Rule("apart", RuleKind.APART, ("*",)))
    assert (len(draft.moves), draft.blocking) == (1, {})


def test_vms_that_are_together_stay() -> None:
    assert moves([Vm(0, 1), Vm(0, 1)], Rule("all", RuleKind.TOGETHER, ("*",))) == []


@pytest.mark.parametrize(("stuck", "moved"), [(7, 2), (8, 0)])
def test_a_rule_is_given_up_after_eight_vms_that_cannot_move(stuck: int, moved: int) -> None:
    vms = [Vm(0, 1, name=f"db-{row}", movable=row >= stuck) for row in range(stuck + 2)]
    assert len(moves(vms, ON_SECOND)) == moved


def test_room_is_made_on_the_emptiest_host_for_the_vms_that_arrive() -> None:
    vms = [Vm(0, 1, 16, name="db-1"), Vm(1, 1, 16, name="db-2"), Vm(0, 1, 4), Vm(1, 1, 8)]
    vms += [Vm(row, 1, gib, movable=False) for row, gib in enumerate((32, 32, 40))]
    assert moves(vms, Rule("pair", RuleKind.TOGETHER, ("db*",))) == [(2, 2), (1, 0)]
