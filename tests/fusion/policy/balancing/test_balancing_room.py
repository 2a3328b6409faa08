"""Room on hosts: for VMs that wait after a failure, and beside VMs that migrate."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.settings import Rule, RuleKind
from fusion.policy.balancing.state import Reason, WaitingVm
from tests.support.balancing_states import GIB, Host, Scene, Vm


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
    assert ("no move makes room" in found.why) == (not moved)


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
