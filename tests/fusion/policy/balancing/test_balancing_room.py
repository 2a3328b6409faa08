"""Room on hosts: for VMs that wait after a failure, and beside VMs that migrate."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.state import Reason, WaitingVm
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    Rule,
    RuleKind,
    VmException,
)
from tests.support.placement.balancing_states import GIB, Host, Scene, Vm


@pytest.mark.parametrize(
    ("others", "moved"),
    [
        ([Vm(0, 1, 30), Vm(1, 1, 10), Vm(2, 1, 40)], {1: 1}),  # the other VM leaves their host
        ([Vm(0, 1, 30, movable=False), Vm(1, 1, 10), Vm(2, 1, 40)], {0: 1}),  # they meet elsewhere
        ([Vm(0, 1, 30, movable=False), Vm(1, 1, 40), Vm(2, 1, 40)], {}),
    ],
)
def test_a_waiting_vm_gets_room_beside_those_that_it_has_to_join(
    others: list[Vm], moved: dict[int, int]
) -> None:
    rule = Rule("pair", RuleKind.TOGETHER, ("pair-*",))
    waiting = {"waiting": (WaitingVm(20 * GIB, rules=(0,)),)}
    vms = [Vm(0, 1, 20, name="pair-1"), *others]
    found = plan(Scene([Host(), Host(), Host()], vms, [rule], waiting).state())
    assert {move.vm: move.destination for move in found.moves} == moved
    assert {move.reason for move in found.moves} <= {Reason.ROOM}
    assert ("no move would make room" in found.why) == (not moved)


def test_a_waiting_vm_gets_room_only_on_hosts_that_it_may_have() -> None:
    rule = Rule("licence", RuleKind.HOSTS, ("db-*",), ("cna-1", "cna-3"))
    allowed = np.array([True, True, False])
    waiting = {"waiting": (WaitingVm(20 * GIB, allowed, (0,)),)}
    vms = [Vm(0, 1, 50), Vm(1, 1, 4), Vm(2, 1, 4)]
    found = plan(Scene([Host(), Host(), Host()], vms, [rule], waiting).state())
    assert [move.source for move in found.moves] == [0]


def test_memory_of_vms_that_migrate_is_taken_on_their_sources() -> None:
    state = Scene([Host(), Host()], [Vm(0, 3, 20) for _ in range(4)]).state()
    assert plan(state).moves
    leaving = np.array([0, 50 * GIB])  # a VM that has begun to leave the second host
    busy = replace(state, hosts=replace(state.hosts, leaving_bytes=leaving))
    assert plan(busy).moves == ()


@pytest.mark.parametrize(
    ("gib", "allowed", "woken"),
    [
        ([8, 16], [0, 1, 2, 3], []),
        ([8, 8, 8, 8], [0, 1, 2, 3], [2]),
        ([32], [0, 1, 2, 3], [2]),
        ([20, 33], [0, 1, 2, 3], [3]),
        ([65, 17], [0, 1, 2, 3], [2]),
        ([8], [3], [3]),
        ([8], [0, 3], []),
    ],
)
def test_a_host_is_woken_if_it_fits_and_no_other_will(
    gib: list[int], allowed: list[int], woken: list[int]
) -> None:
    hosts = [
        Host(16, 8),
        Host(16, 16, "booting"),
        Host(16, 32, "standby", 60),
        Host(state="standby"),
    ]
    waiting = tuple(WaitingVm(each * GIB, np.isin(range(4), allowed)) for each in gib)
    found = plan(Scene(hosts, [], settings={"waiting": waiting}).state())
    assert [switch.host for switch in found.switches] == woken


@pytest.mark.parametrize(
    ("partner", "most", "allowed", "targets"),
    [
        ({"former": 1}, 1, [0, 1, 2], [1]),
        ({}, 0, [0, 1, 2], []),
        ({}, 1, [0, 2], []),
        ({"movable": False}, 1, [0, 1, 2], []),
    ],
)
def test_a_partner_moves_for_a_waiting_vm_even_if_it_is_exempt_from_balancing(
    partner: dict[str, int], most: int, allowed: list[int], targets: list[int]
) -> None:
    settings = {
        "waiting": (WaitingVm(20 * GIB, np.isin(range(3), allowed), (0,)),),
        "balancing": BalancingSettings(exceptions=(VmException("*", Automation.OFF),)),
        "moves": most,
    }
    hosts, rule = (
        [Host(16, 8), Host(), Host(state="standby")],
        Rule("pair", RuleKind.TOGETHER, ("*",)),
    )
    found = plan(Scene(hosts, [Vm(0, 1, **partner)], [rule], settings).state())
    assert ([move.destination for move in found.moves], found.switches) == (targets, ())


@pytest.mark.parametrize(("gib", "most", "moved"), [(44, 1, [1]), (56, 2, [2, 0]), (56, 1, [])])
def test_the_fewest_and_smallest_vms_leave_the_emptiest_host(
    gib: int, most: int, moved: list[int]
) -> None:
    vms = [*(Vm(0, 1, each, former=1) for each in (4, 8, 16)), Vm(1, 1, 28)]
    settings = {"waiting": (WaitingVm(gib * GIB),), "moves": most}
    found = plan(Scene([Host(), Host(memory=50)], vms, settings=settings).state())
    assert [move.vm for move in found.moves] == moved


def test_a_waiting_vm_takes_a_host_that_it_fills_exactly() -> None:
    hosts = [Host(memory=10), Host(memory=12), Host(state="standby")]
    waiting = tuple(WaitingVm(gib * GIB) for gib in (10, 6, 6))
    assert plan(Scene(hosts, [], settings={"waiting": waiting}).state()).switches == ()


def test_a_plan_names_the_largest_vm_that_gets_no_room() -> None:
    waiting = tuple(WaitingVm(gib * GIB) for gib in (70, 80))
    assert "a VM of 80 GiB" in plan(Scene([Host()], [], settings={"waiting": waiting}).state()).why
