"""Columns of a cluster's state, such as possible hosts, and plans that are made one by one."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from fusion.policy.balancing.columns import former_hosts, possible_hosts, with_taken
from fusion.policy.balancing.estimates import planned_automations
from fusion.policy.balancing.standbys import confined, with_hosts_for_pairs
from fusion.policy.balancing.state import Plan, Reason, Switch, joined
from fusion.policy.rules import NOWHERE
from fusion.settings.balancing import Automation, BalancingSettings, PowerSettings
from fusion.settings.fault_tolerance import PairSettings
from fusion.spec import ClusterSpec
from tests.support.placement.balancing_states import GIB, Host, Scene, Vm
from tests.support.worlds.vrm_world import vm


def test_vms_of_equal_bounds_share_a_mask_of_the_hosts_in_their_cluster() -> None:
    first_two = np.array([True, True, False, False])
    bounds = [(None, ""), (first_two, ""), (None, ""), (first_two, "haswell")]
    masks, rows = possible_hosts(bounds, np.array([1, 2, 3]), ["broadwell", "haswell", "skylake"])
    assert rows.tolist() == [0, 1, 0, 2]
    assert masks.tolist() == [[True] * 3, [True, False, False], [True, False, False]]


def test_a_cluster_without_vms_has_no_masks() -> None:
    masks, rows = possible_hosts([], np.arange(3), [""] * 3)
    assert (masks.shape, len(rows)) == ((0, 3), 0)


def test_former_hosts_are_listed_for_each_vm() -> None:
    assert former_hosts([7, 8], {}).tolist() == [[NOWHERE], [NOWHERE]]
    assert former_hosts([7, 8, 9], {9: [2, 0], 7: [1]}).tolist() == [
        [1, NOWHERE],
        [NOWHERE, NOWHERE],
        [2, 0],
    ]


def test_vms_take_memory_and_reservations_on_their_other_hosts() -> None:
    state = Scene([Host(), Host()], [Vm(0, 1, 4, reservation_mhz=500.0), Vm(1, 1, 8)]).state()
    others = np.array([1, 0])
    none = np.zeros(2, dtype=np.bool_)
    assert with_taken(state.hosts, state.vms, others, none) is state.hosts
    once = with_taken(state.hosts, state.vms, others, ~none)
    assert once.leaving_bytes.tolist() == [8 * GIB, 4 * GIB]
    twice = with_taken(once, state.vms, others, np.array([True, False]))
    assert twice.leaving_bytes.tolist() == [8 * GIB, 8 * GIB]
    assert twice.leaving_mhz.tolist() == [0.0, 1000.0]


def test_protected_vms_can_only_be_on_their_host_and_on_that_of_their_standby() -> None:
    allowed = np.array([[True, True, True], [True, True, False]])
    rows, hosts, standby = np.array([0, 1, 0]), np.array([0, 1, 2]), np.array([NOWHERE, 0, 0])
    masks, after = confined(allowed, rows, hosts, standby)
    assert masks[after].tolist() == [[True] * 3, [True, True, False], [True, False, True]]


def test_power_management_leaves_enough_hosts_on_for_pairs() -> None:
    cluster = ClusterSpec("production", power=PowerSettings(least_hosts=1))
    assert with_hosts_for_pairs(cluster, [vm("web")]).least_hosts == 1
    protected = [replace(vm("web", vcpus=2), fault_tolerance=PairSettings())] * 5
    few = replace(cluster, protected_vms_per_host=4, protected_vcpus_per_host=6)
    assert with_hosts_for_pairs(few, protected).least_hosts == 4  # three VMs on each


def test_what_needs_no_operator_is_planned_first() -> None:
    manual, automatic = Automation.MANUAL, Automation.AUTOMATIC
    cluster = ClusterSpec("production")
    assert planned_automations(cluster) == [manual]
    balanced = replace(cluster, balancing=BalancingSettings(manual))
    assert planned_automations(replace(balanced, power=PowerSettings(automatic))) == [
        automatic,
        manual,
    ]


def test_plans_of_a_cluster_are_joined_with_the_reason_of_the_one_that_acts() -> None:
    switch = Switch(0, on=False, reason=Reason.UNDERLOAD, loads=(0.1, 0.2))
    plans = [Plan(why="nothing"), Plan(switches=(switch,), why="to power off"), Plan(why="no")]
    assert joined(plans) == Plan(switches=(switch,), why="to power off")
    assert joined([Plan(why="nothing"), Plan(why="no")]) == Plan(why="no")
