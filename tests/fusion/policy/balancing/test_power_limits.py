"""Loads and conditions at which power management switches a host."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from fusion.policy.balancing.choice import Choice
from fusion.policy.balancing.draft import Draft
from fusion.policy.balancing.packaged import chosen
from fusion.policy.balancing.power import expected_mhz, switch_off, switch_on
from fusion.policy.balancing.power_thresholds import lacks_hosts
from fusion.policy.balancing.state import Reason, Switch
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    PowerSettings,
    VmException,
)
from tests.support.placement.balancing_states import CORE_MHZ, Host, Scene, Vm


def draft_of(states: str, *vms: Vm, **settings: Any) -> Draft:
    """Return hosts of 100 cores. They go off below 45 % and on above 81 %, to reach 72 %."""
    hosts = [Host(100, state=state) for state in states.split()]
    return Draft(Scene(hosts, list(vms), settings=settings).state())


def switched(step: Any, draft: Draft) -> list[int]:
    step(draft, Choice(draft, chosen(draft.state.balancing, {})))
    return [switch.host for switch in draft.switches]


@pytest.mark.parametrize(
    ("samples", "expected"),
    [
        ([90], 10),
        ([40, 30], 30),
        ([1, 2, 3, 4, 5], 10),
        ([1, 2, 3, 4, 6, 8], 12),
        ([9, 1, 2, 3, 4, 5, 6], 12),
        ([6, 5, 4, 3, 2, 1], 10),
        ([90, 0, 0, 50, 90, *[0] * 21], 50),
        ([0] * 25, 10),
        ([90, *[0] * 23], 10),
    ],
)
def test_demand_is_expected_by_last_samples_trend_and_yesterday(
    samples: list[int], expected: int
) -> None:
    state = draft_of("open", Vm(0, 10), sample_s=3600.0, coming_mhz=7.0).state
    state = replace(state, hosts=replace(state.hosts, history=np.array(samples)[:, None] / 100))
    assert expected_mhz(state, 7200.0) == pytest.approx(expected * CORE_MHZ + 7.0)


def test_hosts_lack_after_two_samples_above_the_threshold() -> None:
    assert [lacks_hosts(np.array([first, 99.0]), 100.0, 5) for first in (81, 82)] == [False, True]


@pytest.mark.parametrize(("cores", "woken"), [(162, []), (163, [2]), (216, [2]), (217, [2, 3])])
def test_hosts_go_on_above_the_threshold_until_the_aim_is_reached(
    cores: int, woken: list[int]
) -> None:
    draft = draft_of("open booting standby standby", Vm(0, cores))
    assert switched(switch_on, draft) == woken
    loads = [(cores / (100 * row), cores / (100 * row + 100)) for row in woken]
    assert [(each.on, each.loads) for each in draft.switches] == [(True, each) for each in loads]
    assert switched(switch_on, draft) == woken, "those that are planned count"


def test_a_host_that_goes_on_for_a_rule_is_not_switched_again() -> None:
    for step, cores, hosts in ((switch_on, 300, [2, 3]), (switch_off, 1, [2])):
        draft = draft_of("open open standby standby", Vm(0, cores))
        draft.switches.append(Switch(2, True, Reason.RULE, (0.0, 0.0)))
        assert switched(step, draft) == hosts


@pytest.mark.parametrize(("other", "woken"), [(44, []), (45, [2])])
def test_a_crowded_host_wakes_another_above_the_aim(other: int, woken: list[int]) -> None:
    assert (
        switched(switch_on, draft_of("open open standby", Vm(0, 50), Vm(0, 50), Vm(1, other)))
        == woken
    )


@pytest.mark.parametrize(
    ("states", "vms", "off"),
    [
        ("open open open", [Vm(0, 70), Vm(1, 64)], [2]),
        ("open open open", [Vm(0, 70), Vm(1, 65)], []),
        ("open open open", [Vm(0, 72)], [2, 1]),
        ("open open open", [Vm(0, 73)], [2]),
        ("open open open", [Vm(0, 46), Vm(0, 46)], []),
        ("open open booting", [Vm(0, 1)], []),
        ("open open closed", [Vm(0, 1)], [1]),
        ("open open", [Vm(0, 1), Vm(1, 1, movable=False)], [0]),
        ("open open", [Vm(0, 1), Vm(1, 1, name="exempt")], [0]),
        ("open open", [Vm(0, 1), Vm(1, 1, allowed=(1,))], [0]),
        ("open open", [Vm(0, 1, 33), Vm(1, 1, 32)], []),
        ("open open", [Vm(0, 30, deviation=15), Vm(1, 26, deviation=20)], [1]),
        ("open open", [Vm(0, 30, deviation=15), Vm(1, 27, deviation=20)], []),
    ],
)
def test_hosts_go_off_below_the_threshold_if_the_others_bear_their_vms(
    states: str, vms: list[Vm], off: list[int]
) -> None:
    settings = BalancingSettings(exceptions=(VmException("exempt", Automation.OFF),))
    assert switched(switch_off, draft_of(states, *vms, balancing=settings)) == off


@pytest.mark.parametrize(("most_vcpus", "off"), [(4.0, [1]), (3.9, [])])
def test_a_host_stays_on_if_its_vms_would_exceed_the_vcpu_limit_elsewhere(most_vcpus, off):
    state = draft_of("open open", Vm(0, 1), Vm(1, 1)).state
    hosts = replace(state.hosts, most_vcpus=np.full(2, most_vcpus))
    assert switched(switch_off, Draft(replace(state, hosts=hosts))) == off


@pytest.mark.parametrize(
    "limit", [{"spares": 1}, {"moves": 1}, {"power": PowerSettings(least_hosts=2)}]
)
def test_each_limit_keeps_hosts_on(limit: dict[str, Any]) -> None:
    draft = draft_of("open open open", Vm(0, 10), Vm(1, 10), Vm(2, 10), **limit)
    switched(switch_off, draft)
    assert draft.switches == [Switch(2, False, Reason.UNDERLOAD, (0.1, 0.15), (0,))]


@pytest.mark.parametrize("settings", [{"sample_s": 599.0}, {"coming_mhz": 90 * CORE_MHZ}])
def test_hosts_stay_on_with_a_short_history_or_coming_demand(settings: dict[str, Any]) -> None:
    assert switched(switch_off, draft_of("open open", Vm(0, 1), **settings)) == []


def test_a_host_that_a_rule_needs_stays_on() -> None:
    draft = draft_of("open open", Vm(0, 1))
    draft.needed[1] = True
    assert switched(switch_off, draft) == [0]


def test_a_trend_has_to_last_twice_as_long_as_the_time_ahead() -> None:
    state = draft_of("open", Vm(0, 10)).state
    history = np.array([0] * 6 + [1, 2, 3, 4, 5, 6])[:, None] / 100
    state = replace(state, hosts=replace(state.hosts, history=history))
    assert expected_mhz(state, 3600.0) == 10 * CORE_MHZ


def test_a_host_goes_on_if_none_takes_vms() -> None:
    assert switched(switch_on, draft_of("closed standby", Vm(0, 10))) == [1]


@pytest.mark.parametrize("limit", [{"movable": False}, {"name": "exempt"}])
def test_a_host_whose_vm_has_to_stay_takes_those_of_others(limit: dict[str, Any]) -> None:
    settings = BalancingSettings(exceptions=(VmException("exempt", Automation.OFF),))
    draft = draft_of("open open open", Vm(0, 1), Vm(1, 1, **limit), Vm(2, 1), balancing=settings)
    assert switched(switch_off, draft) == [2, 0]


def test_the_busiest_vm_leaves_a_host_first() -> None:
    draft = draft_of("open open", Vm(0, 1), Vm(0, 2), Vm(1, 1, movable=False))
    switched(switch_off, draft)
    assert [move.vm for move in draft.moves] == [1, 0]


def test_an_odd_number_of_samples_shows_a_trend() -> None:
    state = draft_of("open", Vm(0, 10)).state
    state = replace(state, hosts=replace(state.hosts, history=np.arange(7)[:, None] / 100))
    assert expected_mhz(state, 3600.0) == pytest.approx(16 * CORE_MHZ)
