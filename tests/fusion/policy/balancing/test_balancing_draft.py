"""A plan in the making: the hosts that can take VMs, and the worth of a move."""

from __future__ import annotations

from dataclasses import replace
from math import exp

import numpy as np
import pytest

from fusion.policy.balancing.draft import Draft
from fusion.policy.balancing.headroom import unserved
from fusion.policy.balancing.returns import Visit, returns
from fusion.policy.balancing.state import Reason
from fusion.settings.balancing import BalancingSettings, Criterion, Rule, RuleKind, Strength
from tests.support.placement.balancing_states import CORE_MHZ, Host, Scene, Vm


def draft_of(vms: list[Vm], *rules: Rule, **settings: object) -> Draft:
    return Draft(Scene([Host()] * 3, vms, rules, settings).state())


def lack(cores: float) -> float:
    """Return the cores that surges lack on average on a host of 16."""
    return 3.2 * exp(-(16 - cores) / 3.2)


@pytest.mark.parametrize(
    ("demand", "variance", "expected"),
    [(60, 0, 20 * exp(-2)), (75, 225, 25 * exp(-1)), (150, 0, 20 + 50 * 1.05)],
)
def test_unserved_demand_grows_with_load_and_variance(
    demand: int, variance: int, expected: float
) -> None:
    assert unserved(np.array([demand]), np.array([100.0]), variance) == pytest.approx([expected])


def test_a_lack_of_memory_counts_like_that_share_of_the_processors() -> None:
    draft = draft_of([Vm(0, 4, 48)], balancing=BalancingSettings(criterion=Criterion.BOTH))
    assert draft.loads().tolist() == [0.75, 0.0, 0.0]
    assert draft.costs.unserved_mhz(draft.held[None])[0, 0] / CORE_MHZ == pytest.approx(
        lack(4) + lack(12)
    )


@pytest.mark.parametrize(("interval_s", "rest_s"), [(600.0, 597.0), (2.0, 0.0)])
def test_a_move_gains_for_the_rest_of_the_interval_and_costs_threads_and_a_pause(
    interval_s: float, rest_s: float
) -> None:
    draft = draft_of([Vm(0, 4), Vm(1, 2), Vm(0, 8)], interval_s=interval_s)
    gained_s = (lack(12) + lack(2) - lack(8) - lack(6)) * rest_s
    lost_s = (lack(14) + lack(4) - lack(12) - lack(2)) * 3.0 + 0.2 * 4
    assert draft.effect((0, 1), 1) == pytest.approx((gained_s, lost_s))


def test_vms_of_several_hosts_all_arrive_at_the_target() -> None:
    gained_s, _ = draft_of([Vm(0, 4), Vm(1, 2), Vm(1, 8)]).effect((0, 1), 2)
    assert gained_s == pytest.approx((lack(4) + lack(10) - lack(8) - lack(6)) * 594.0)


def test_an_open_host_is_crowded_above_its_limit_with_several_vms() -> None:
    vms = [Vm(0, 4), Vm(0, 5), Vm(1, 4), Vm(1, 4), Vm(2, 9), Vm(3, 4), Vm(3, 5)]
    draft = Draft(Scene([Host(), Host(), Host(), Host(state="closed")], vms).state())
    assert draft.crowded(np.full(4, 0.5)).tolist() == [True, False, False, False]


@pytest.mark.parametrize(
    ("strength", "unit", "company"),
    [(Strength.MUST, (0, 1, 2), (0, 1, 2, 3)), (Strength.SHOULD, (0, 1), ())],
)
def test_only_a_must_rule_ties_a_vm_to_those_that_cannot_move(
    strength: Strength, unit: tuple[int, ...], company: tuple[int, ...]
) -> None:
    rule = Rule("all", RuleKind.TOGETHER, ("*",), strength=strength)
    draft = draft_of([Vm(0, 1), Vm(0, 1), Vm(0, 1, movable=False), Vm(1, 1)], rule)
    assert (draft.unit(0), draft.company((0,))) == (unit, company)


def test_a_host_needs_room_only_for_the_vms_that_it_lacks() -> None:
    draft = draft_of([Vm(0, 1, 20), Vm(1, 1, 20), Vm(0, 1, 25), Vm(1, 1, 24)])
    assert draft.takers((0, 1)).tolist() == [False, True, True]
    assert draft.takers((1, 0)).tolist() == [False, True, True]


def test_a_must_rule_holds_whatever_should_rules_say() -> None:
    never = Rule("never", RuleKind.HOSTS, ("*",), ("cna-2",), Strength.MUST_NOT)
    draft = draft_of(
        [Vm(0, 1)], never, replace(never, hosts=("cna-3",), strength=Strength.SHOULD_NOT)
    )
    assert draft.lawful((0,)).tolist() == [True, False, False]
    assert draft.lawful((0,), yielding=True).tolist() == [True, False, True]


@pytest.mark.parametrize("strength", [Strength.MUST, Strength.SHOULD])
def test_vms_that_are_kept_apart_break_their_rule_on_any_common_host(strength: Strength) -> None:
    draft = draft_of([Vm(0, 1), Vm(1, 1)], Rule("apart", RuleKind.APART, ("*",), strength=strength))
    forbidden, conceded = draft.broken_rules((0, 1))
    assert (set(forbidden), set(conceded)) == ({strength.strict}, {int(not strength.strict)})


def test_a_move_counts_for_rules_and_for_the_limit_until_it_is_undone() -> None:
    draft = draft_of([Vm(0, 1), Vm(1, 1)], Rule("apart", RuleKind.APART, ("*",)), moves=5)
    mark = draft.mark()
    draft.move((0,), 2, Reason.BALANCE)
    assert (draft.takers((1,)).tolist(), draft.left, draft.can_leave((0,))) == ([1, 0, 0], 4, False)
    draft.undo(mark)
    assert (draft.takers((1,)).tolist(), draft.left, draft.can_leave((0,))) == ([0, 0, 1], 5, True)


@pytest.mark.parametrize(("at_s", "count"), [(99.0, 0), (100.0, 1), (159.0, 1), (160.0, 0)])
def test_a_move_is_a_return_for_six_intervals(at_s: float, count: int) -> None:
    sent = [Visit("web", "cna-1", incarnation, at_s) for incarnation in (1, 2)]
    assert returns(sent, [Visit("web", "cna-1", 1, 100.0)], 10.0) == count
