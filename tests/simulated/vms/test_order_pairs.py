"""Orders about one VM that reach the VRM in one step, and the loss of its host meanwhile."""

from __future__ import annotations

from itertools import product

import pytest

from cluster.roles.vrm.availability.high_availability import HighAvailability
from tests.simulated.bugs import keeps_holds
from tests.simulated.bugs.replacing import replaced
from tests.support.vms.order_pairs import ORDERS, Pair, ordered_together

#: Pairs of which the second order has to be refused at once, since the first has the VM.
EXCLUDED = {
    "running": [("hibernate", "migrate"), ("restore memory", "hibernate"), ("migrate", "migrate")],
    "stopped": [("restore", "start"), ("snapshot", "detach"), ("grow", "grow")],
    "hibernated": [("wake", "delete"), ("export", "wake")],
    "linked": [("detach first", "start"), ("detach", "start"), ("detach first", "delete")],
}


def pairs(state: str) -> tuple[list[Pair], list[Pair]]:
    """Return a third of all pairs, in which each order is first and second, and the others."""
    every = [*product(ORDERS[state], repeat=2)]
    some = {*every[::3], *EXCLUDED[state]}
    return [pair for pair in every if pair in some], [pair for pair in every if pair not in some]


@pytest.mark.parametrize("state", ORDERS)
def test_no_pair_of_orders_leaves_a_vm_or_a_task_behind(state: str) -> None:
    answers, found = ordered_together(state, pairs(state)[0])
    assert found == []
    for pair in EXCLUDED[state]:
        assert answers[pair][1], f"{pair[1]} was accepted beside {pair[0]}"


@pytest.mark.parametrize("state", ORDERS)
def test_nor_does_any_other_pair(state: str) -> None:
    _, found = ordered_together(state, pairs(state)[1])
    assert found == []


@pytest.mark.planted
def test_the_invariant_detects_a_vm_that_is_never_restarted() -> None:
    with replaced(HighAvailability, "fail_over", lambda true: lambda *_: None):
        _, found = ordered_together("running", [("clone", "clone")])
    assert "lost VMs are restarted" in {each.invariant for each in found}


@pytest.mark.planted
def test_the_invariant_detects_a_vm_that_stays_held() -> None:
    with keeps_holds.planted():
        _, found = ordered_together("stopped", EXCLUDED["stopped"])
    assert "ended tasks hold no VM" in {each.invariant for each in found}
