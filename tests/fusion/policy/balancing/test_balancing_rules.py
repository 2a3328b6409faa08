"""Rules in plans: violated ones are repaired first, and no plan breaks one."""

from __future__ import annotations

import pytest

from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.state import ClusterState, Reason
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    Rule,
    RuleKind,
    Strength,
    VmException,
)
from tests.support.placement.balancing_states import Host, Scene, Vm, applied, distance

APART = Rule("spread", RuleKind.APART, ("db-*",))
TOGETHER = Rule("pair", RuleKind.TOGETHER, ("app-*",))


def to_hosts(strength: Strength, *hosts: str) -> Rule:
    return Rule("licence", RuleKind.HOSTS, ("db-*",), hosts, strength)


def db(number: int, host: int, **settings: object) -> Vm:
    return Vm(host, 1.0, name=f"db-{number}", **settings)


def hosts_of(state: ClusterState, prefix: str) -> list[int]:
    return [
        host
        for name, host in zip(state.vms.names, state.vms.host.tolist(), strict=True)
        if name.startswith(prefix)
    ]


def test_vms_that_must_be_apart_are_separated() -> None:
    state = Scene([Host()] * 3, [db(1, 0), db(2, 0), db(3, 0)], [APART]).state()
    found = plan(state)
    assert len(found.moves) == 2
    assert {(move.reason, move.rule) for move in found.moves} == {(Reason.RULE, "spread")}
    assert sorted(hosts_of(applied(state, found), "db")) == [0, 1, 2]


def test_vms_that_must_be_together_gather_where_most_of_them_are() -> None:
    vms = [Vm(host, 0.5, name=f"app-{n}") for n, host in enumerate([1, 1, 2, 0])]
    state = Scene([Host()] * 3, vms, [TOGETHER]).state()
    found = plan(state)
    assert len(found.moves) == 2
    assert hosts_of(applied(state, found), "app") == [1, 1, 1, 1]


def test_vms_go_to_the_hosts_of_their_rule_even_to_their_former_one() -> None:
    rule = to_hosts(Strength.MUST, "cna-2")
    state = Scene([Host()] * 3, [db(1, 0, former=1)], [rule]).state()
    (move,) = plan(state).moves
    assert (move.destination, move.rule) == (1, "licence")


def test_another_vm_makes_room_for_one_that_a_rule_demands() -> None:
    rule = to_hosts(Strength.MUST, "cna-2")
    vms = [db(1, 0, memory=8), Vm(1, 1, 56), Vm(1, 1, 8)]
    state = Scene([Host()] * 3, vms, [rule]).state()
    found = plan(state)
    assert [(move.vm, move.reason) for move in found.moves] == [(2, Reason.RULE), (0, Reason.RULE)]
    assert found.moves[1].after == (0,)


@pytest.mark.parametrize(
    "vm", [db(1, 0, movable=False), db(1, 0, memory=100), db(1, 0, allowed=(0, 2))]
)
def test_a_rule_that_no_move_satisfies_is_named(vm: Vm) -> None:
    rule = to_hosts(Strength.MUST, "cna-2")
    found = plan(Scene([Host(memory=128), Host(), Host()], [vm], [rule]).state())
    assert found.moves == ()
    assert found.blocking[0][0] == "licence"
    assert "db-* must be on cna-2" in found.why


def test_should_rules_yield_to_room_and_exceptions() -> None:
    rule = to_hosts(Strength.SHOULD, "cna-2")
    free = Scene([Host()] * 3, [db(1, 0)], [rule])
    assert [move.destination for move in plan(free.state()).moves] == [1]
    full = Scene([Host()] * 3, [db(1, 0), Vm(1, 1, 62)], [rule])
    assert plan(full.state()).moves == ()
    exempt = BalancingSettings(
        Automation.AUTOMATIC, exceptions=(VmException("db-*", Automation.OFF),)
    )
    free.settings["balancing"] = exempt
    assert plan(free.state()).moves == ()
    free.rules = [to_hosts(Strength.MUST, "cna-2")]
    assert len(plan(free.state()).moves) == 1


@pytest.mark.parametrize("strength", [Strength.MUST, Strength.SHOULD])
def test_balance_keeps_rules(strength: Strength) -> None:
    apart = Rule("spread", RuleKind.APART, ("db-*",), strength=strength)
    here = Rule("here", RuleKind.HOSTS, ("web-*",), ("cna-1", "cna-2"), strength)
    vms = [db(n, n) for n in range(4)] + [Vm(0, 1.5, 2, name=f"web-{n}") for n in range(8)]
    state = Scene([Host()] * 4, vms, [apart, here]).state()
    found = plan(state)
    after = applied(state, found)
    assert found.moves
    assert sorted(hosts_of(after, "db")) == [0, 1, 2, 3]
    assert set(hosts_of(after, "web")) <= {0, 1}


def test_companions_are_balanced_as_one() -> None:
    vms = [Vm(0, 1.0, name=f"app-{n}") for n in range(4)] + [Vm(0, 4.0, movable=False)]
    state = Scene([Host()] * 2, vms, [TOGETHER]).state()
    found = plan(state)
    after = applied(state, found)
    assert hosts_of(after, "app") == [1] * 4
    assert distance(after) <= 0.1


def test_rules_are_enforced_at_level_1_and_when_packing() -> None:
    for settings in ({"level": 1}, {"packs": True}):
        state = Scene([Host()] * 2, [db(1, 0), db(2, 0)], [APART], settings).state()
        assert len(plan(state).moves) == 1


def test_disabled_rules_have_no_effect() -> None:
    off = Rule("spread", RuleKind.APART, ("db-*",), enabled=False)
    state = Scene([Host()] * 2, [db(1, 0), db(2, 0)], [off]).state()
    assert plan(state).moves == ()


def test_a_repair_breaks_no_should_rule_without_need() -> None:
    away = Rule("quiet", RuleKind.HOSTS, ("db-*",), ("cna-2",), Strength.SHOULD_NOT)
    vms = [db(1, 0), db(2, 0), Vm(2, 9.0, 4)]
    found = plan(Scene([Host()] * 3, vms, [APART, away]).state())
    assert [move.destination for move in found.moves if move.rule == "spread"] == [2]


def test_many_vms_that_no_move_helps_are_not_tried_in_vain_for_long() -> None:
    rule = to_hosts(Strength.MUST, "cna-2")
    vms = [db(number, 0, memory=1) for number in range(40)] + [Vm(1, 1, 64, movable=False)]
    found = plan(Scene([Host()] * 2, vms, [rule]).state())
    assert found.moves == ()
    assert [name for name, _ in found.blocking] == ["licence"]
