"""Hosts on standby that "must" rules need: switched on, explained, and not switched off again."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.state import ClusterState, Reason
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    PowerSettings,
    Rule,
    RuleKind,
    Strength,
)
from tests.support.placement.balancing_states import Host, Scene, Vm, applied

ON = {"power": PowerSettings(Automation.AUTOMATIC)}
APART = Rule("spread", RuleKind.APART, ("db-*",))
TOGETHER = Rule("pair", RuleKind.TOGETHER, ("db-*",))
AWAY = Rule("old", RuleKind.HOSTS, ("db-*",), ("cna-1",), Strength.MUST_NOT)
THERE = Rule("licence", RuleKind.HOSTS, ("db-*",), ("cna-2", "cna-4"))

OPEN, ASLEEP, BOOTING, OFF = (Host(state=state) for state in ("open", "standby", "booting", "off"))
FULL = Vm(1, 1.0, 62, movable=False)


def db(*hosts: int, memory: int = 4) -> list[Vm]:
    return [Vm(host, 1.0, memory, name=f"db-{n}") for n, host in enumerate(hosts)]


@pytest.mark.parametrize(
    ("rule", "hosts", "vms", "expected"),
    [
        (AWAY, [OPEN, OPEN, ASLEEP], [*db(0), FULL], [2]),
        (AWAY, [OPEN, OPEN, ASLEEP], db(0), []),  # cna-2 has room
        (AWAY, [OPEN, OPEN, replace(ASLEEP, boot_s=300.0), ASLEEP], [*db(0), FULL], [3]),
        (AWAY, [OPEN, OPEN, Host(memory=2, state="standby"), ASLEEP], [*db(0), FULL], [3]),
        (THERE, [OPEN, ASLEEP, ASLEEP, ASLEEP], db(0, 0), [1]),  # one for both
        (THERE, [OPEN, ASLEEP, ASLEEP, ASLEEP], db(0, 0, memory=31), [1]),
        (THERE, [OPEN, ASLEEP, ASLEEP, ASLEEP], db(0, 0, memory=33), [1, 3]),
        (THERE, [OPEN, BOOTING, ASLEEP, ASLEEP], db(0), []),
        (THERE, [OPEN, OPEN, ASLEEP, OFF], [*db(0), Vm(1, 1.0, 62), Vm(0, 1.0, 58)], [2]),
        (APART, [OPEN, OPEN, ASLEEP, ASLEEP, ASLEEP], db(0, 0, 0, 1), [2, 3]),
        (APART, [OPEN, OPEN, BOOTING, ASLEEP, ASLEEP], db(0, 0, 0, 1), [3]),
        (APART, [OPEN, OPEN, OFF, OFF], db(0, 0, 0), []),
        (TOGETHER, [Host(memory=32), Host(memory=32), Host(memory=32, state="standby"), ASLEEP],
         db(0, 1, memory=20), [3]),
    ],
)  # fmt: skip
def test_hosts_that_a_must_rule_needs_are_switched_on(
    rule: Rule, hosts: list[Host], vms: list[Vm], expected: list[int]
) -> None:
    state = Scene(hosts, vms, [rule], ON).state()
    found = plan(state)
    assert [each.host for each in found.switches if each.on] == expected
    if expected:
        assert {(each.reason, each.rule) for each in found.switches} == {(Reason.RULE, rule.name)}
        assert "to power on to fix rule violations" in found.why
        assert "to be powered on" in dict(found.blocking)[rule.name]


@pytest.mark.parametrize(
    ("rule", "hosts", "vms"),
    [
        (AWAY, [OPEN, OPEN, ASLEEP], [*db(0), FULL]),
        (THERE, [OPEN, ASLEEP, ASLEEP, ASLEEP], db(0, 0, memory=33)),
        (APART, [OPEN, OPEN, ASLEEP, ASLEEP, ASLEEP], db(0, 0, 0, 1)),
        (TOGETHER, [OPEN, OPEN, ASLEEP], [*db(0, 1, memory=30), Vm(0, 1.0, 30), Vm(1, 1.0, 30)]),
    ],
)
def test_hosts_that_were_switched_on_for_a_rule_stay_on(
    rule: Rule, hosts: list[Host], vms: list[Vm]
) -> None:
    state, on = Scene(hosts, vms, [rule], ON).state(), set[int]()
    for _ in range(5):
        found = plan(state)
        on |= {each.host for each in found.switches if each.on}
        assert not on & {each.host for each in found.switches if not each.on}
        state = applied(state, found)
    assert on
    assert plan(state).switches == ()
    assert plan(state).blocking == ()


@pytest.mark.parametrize(
    ("host", "power", "why"),
    [
        (ASLEEP, Automation.OFF, "db-0 needs host cna-3, which is on standby, but power"),
        (OFF, Automation.AUTOMATIC, "db-0 needs host cna-3, which an operator has powered off"),
        (OFF, Automation.OFF, "db-0 needs host cna-3, which an operator has powered off"),
        (BOOTING, Automation.AUTOMATIC, "db-0 is waiting for host cna-3 to boot"),
    ],
)
def test_a_blocked_rule_names_the_host_that_is_off(host: Host, power: Automation, why: str) -> None:
    settings = {"power": PowerSettings(power)}
    found = plan(Scene([OPEN, OPEN, host], [*db(0), FULL], [AWAY], settings).state())
    assert found.switches == ()
    assert why in dict(found.blocking)["old"]
    assert why in found.why


def unbalanced(state: ClusterState) -> ClusterState:
    """Return ``state`` for a plan that only switches hosts, since others have the moves."""
    return replace(state, balancing=BalancingSettings(Automation.OFF), enforced=True)


def test_a_plan_without_moves_switches_hosts_on_for_rules() -> None:
    asleep = Scene([OPEN, OPEN, ASLEEP], [*db(0), FULL], [AWAY], ON).state()
    found = plan(unbalanced(asleep))
    assert [(each.host, each.reason) for each in found.switches] == [(2, Reason.RULE)]
    assert found.moves == ()
    assert plan(replace(unbalanced(asleep), enforced=False)).switches == ()


def test_a_host_stays_on_until_the_vm_that_needs_it_has_moved() -> None:
    """An operator has yet to apply the move."""
    state = Scene([OPEN, OPEN, OPEN], [*db(0), FULL], [AWAY], ON).state()
    assert [move.destination for move in plan(state).moves] == [2]
    assert [each.host for each in plan(unbalanced(state)).switches] == [0]


def test_no_host_is_switched_on_for_should_rules_and_vms_that_cannot_move() -> None:
    soft = replace(AWAY, strength=Strength.SHOULD_NOT)
    assert plan(Scene([OPEN, OPEN, ASLEEP], [*db(0), FULL], [soft], ON).state()).switches == ()
    fixed = [replace(vm, movable=False) for vm in db(0)]
    found = plan(Scene([OPEN, OPEN, ASLEEP], [*fixed, FULL], [AWAY], ON).state())
    assert found.switches == ()
    assert "no possible move" in dict(found.blocking)["old"]


def test_vms_that_have_left_need_no_other_host() -> None:
    """A migration under way counts on both hosts for placements."""
    state = Scene([OPEN, OPEN, ASLEEP], db(0, 1), [APART], ON).state()
    state.tenancy.add([0], 0)  # db-1 is still on its way
    found = plan(state)
    assert (found.moves, found.switches, found.blocking) == ((), (), ())
