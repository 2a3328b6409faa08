"""Power management: hosts are on before they are needed, and off while they are not."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from itertools import pairwise

import numpy as np
import pytest

from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.power import expected_mhz
from fusion.policy.balancing.state import ClusterState, Reason, WaitingVm
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    PowerSettings,
    Rule,
    RuleKind,
)
from tests.support.placement.balancing_day import Day, run_day
from tests.support.placement.balancing_states import CORE_MHZ, GIB, Host, Scene, Vm, applied, loads

ON = {"power": PowerSettings(Automation.AUTOMATIC)}


def cluster(load: float, hosts: int = 8, standby: int = 0, **settings: object) -> ClusterState:
    """Return a cluster of which ``hosts`` with four VMs each have the ``load``."""
    states = [Host()] * hosts + [Host(state="standby")] * standby
    vms = [Vm(row % hosts, 4 * load, 2) for row in range(4 * hosts)]
    return Scene(states, vms, settings={**ON, **settings}).state()


@pytest.mark.parametrize(("memory", "leaves"), [(4, True), (60, False)])
def test_standbys_leave_hosts_that_are_switched_off(memory: int, leaves: bool) -> None:
    """If they fit on a host that stays on, other than that of their VM."""
    vms = [Vm(0, 0.1, memory), *(Vm(host, 0.1, 8) for host in (1, 2))]
    power = PowerSettings(Automation.AUTOMATIC, least_hosts=2)
    state = Scene([Host()] * 4, vms, settings={"power": power}).state()
    standby = np.array([3, -1, -1])
    protected = replace(state.vms, standby=standby, standby_bounds=state.vms.bounds)
    state = replace(state, vms=protected)
    after = applied(state, plan(state)).hosts.on
    assert after[3] != leaves
    assert after.sum() == 2


def with_history(state: ClusterState, *shares: float) -> ClusterState:
    """Return ``state`` whose hosts that are on had the loads ``shares``, at each interval."""
    history = np.outer(shares, state.hosts.on)
    return replace(state, hosts=replace(state.hosts, history=history))


@pytest.mark.parametrize(
    ("level", "load", "left"),
    [
        (1, 0.05, 8),
        (3, 0.24, 8),
        (3, 0.2, 3),
        (5, 0.46, 8),
        (5, 0.4, 5),
        (5, 0.2, 3),
        (5, 0.05, 1),
        (7, 0.5, 5),
        (9, 0.6, 6),
    ],
)
def test_hosts_that_are_not_needed_are_switched_off(level: int, load: float, left: int) -> None:
    state = cluster(load, power_level=level, moves=40)
    found = plan(state)
    after = applied(state, found)
    assert after.hosts.on.sum() == left
    assert {move.reason for move in found.moves} <= {Reason.UNDERLOAD}
    assert plan(after).switches == ()


def test_limits_on_hosts_that_are_switched_off() -> None:
    assert len(plan(cluster(0.1, spares=2)).switches) == 2
    least = PowerSettings(Automation.AUTOMATIC, least_hosts=6)
    assert len(plan(cluster(0.1, power=least)).switches) == 2
    assert len(plan(cluster(0.1, moves=8)).switches) == 2
    assert plan(cluster(0.1, power=PowerSettings())).switches == ()
    apart = Rule("spread", RuleKind.APART, ("vm-*",))
    vms = [Vm(row, 0.1) for row in range(4)]
    assert plan(Scene([Host()] * 4, vms, [apart], ON).state()).switches == ()
    pinned = [Vm(row, 0.1, movable=False) for row in range(4)]
    assert plan(Scene([Host()] * 4, pinned, settings=ON).state()).switches == ()
    large = [Vm(row, 0.1, 40) for row in range(4)]
    assert plan(Scene([Host()] * 4, large, settings=ON).state()).switches == ()


@pytest.mark.parametrize("known", [0, 2, 3])
def test_no_host_is_switched_off_before_the_load_is_known_for_long_enough(known: int) -> None:
    """After a launch, and after a restart of the VRM, the history is short."""
    state = cluster(0.2)
    assert plan(with_history(state, *[0.2] * known)).switches == ()
    assert plan(with_history(state, *[0.2] * 4)).switches
    often = replace(state, sample_s=60.0)
    assert plan(with_history(often, *[0.2] * 39)).switches == ()
    assert plan(with_history(often, *[0.2] * 40)).switches


def test_a_host_stays_on_for_a_while_after_it_was_busy() -> None:
    state = cluster(0.2)
    assert plan(with_history(state, 0.6, 0.2, 0.2)).switches == ()
    assert plan(with_history(state, 0.6, 0.2, 0.2, 0.2, 0.2)).switches


def test_hosts_are_on_by_the_time_they_are_needed() -> None:
    steady = with_history(cluster(0.7, standby=4), *[0.7] * 6)
    assert plan(steady).switches == ()
    rising = with_history(cluster(0.7, standby=4), 0.45, 0.5, 0.55, 0.6, 0.65, 0.7)
    assert plan(rising).switches == ()  # 77 % are expected when a host is on
    slow = replace(rising, hosts=replace(rising.hosts, boot_s=np.full(12, 1800.0)))
    found = plan(slow)
    assert {(switch.on, switch.reason) for switch in found.switches} == {(True, Reason.DEMAND)}
    assert found.switches[0].loads[0] == pytest.approx(0.9)


@pytest.mark.parametrize("since", range(2, 20))
def test_a_step_is_no_trend(since: int) -> None:
    """The cluster gets the hosts that the new load needs, whenever it has risen."""
    state = cluster(0.9, standby=4, sample_s=60.0)
    step = with_history(state, *[0.3] * (40 - since), *[0.9] * since)
    assert expected_mhz(step, 1200.0) == pytest.approx(state.vms.demand_mhz.sum())
    assert len(plan(step).switches) == len(plan(with_history(state, *[0.9] * 40)).switches) == 2
    rising = with_history(state, *np.linspace(0.5, 0.9, 40))
    assert expected_mhz(rising, 1200.0) == pytest.approx(
        state.vms.demand_mhz.sum() * 1.1 / 0.9, 0.01
    )


def test_a_jump_counts_before_the_means_of_vms_show_it() -> None:
    state = cluster(0.5, standby=4, sample_s=60.0)
    assert plan(with_history(state, *[0.5] * 39, 0.9)).switches == ()  # it may be a peak
    assert plan(with_history(state, *[0.5] * 38, 0.9, 0.9)).switches


def test_the_demand_of_the_day_before_is_expected_again() -> None:
    state = cluster(0.3, standby=4, interval_s=3600.0)
    yesterday = [0.3, 0.95, 0.95] + [0.3] * 22  # at this hour, and in the next two
    assert plan(with_history(state, *yesterday)).switches[0].loads[0] == pytest.approx(0.95)
    assert all(not switch.on for switch in plan(with_history(state, *yesterday[1:])).switches)


def test_hosts_that_boot_count() -> None:
    assert len(plan(cluster(0.9, standby=4)).switches) == 2
    state = cluster(0.9, standby=4)
    booting = state.hosts.standby.copy()
    booting[10:] = False
    hosts = replace(state.hosts, booting=booting, standby=state.hosts.standby & ~booting)
    assert plan(replace(state, hosts=hosts)).switches == ()


def test_waiting_vms_get_room_by_moves_or_else_by_hosts() -> None:
    waiting = {"waiting": (WaitingVm(30 * GIB),)}
    hosts = [Host(), Host(), Host(state="standby")]
    moved = plan(Scene(hosts, [Vm(0, 9, 20), Vm(0, 1, 20), Vm(1, 1, 40)], settings=waiting).state())
    assert [(move.source, move.reason) for move in moved.moves] == [(0, Reason.ROOM)]
    assert moved.switches == ()
    full = [Vm(0, 1, 60), Vm(1, 1, 60)]
    woken = plan(Scene(hosts, full, settings=waiting).state())
    assert [(each.host, each.reason) for each in woken.switches] == [(2, Reason.ROOM)]
    booting = [*hosts[:2], Host(state="booting"), Host(state="standby")]
    assert plan(Scene(booting, full, settings=waiting).state()).switches == ()
    stuck = plan(Scene(hosts[:2], full, settings=waiting).state())
    assert "room for a VM of 30 GiB" in stuck.why
    free = plan(Scene(hosts, [Vm(0, 15, 2), Vm(0, 15, 2)], settings=waiting).state())
    assert (free.moves, free.switches) == ((), ())


def working_hours(hour: float) -> float:
    """Return a load of 10 % at night, and up to 60 % by day."""
    return 0.1 + 0.5 * (max(0.0, np.sin((hour - 6) / 14 * np.pi)) if 6 <= hour <= 20 else 0.0)


def day(power: Automation, seed: int, load: Callable[[float], float] = working_hours) -> Day:
    """Return a day of 8 hosts with this ``load`` by hour."""
    draw = np.random.default_rng(seed)
    weight = draw.uniform(0.3, 1.7, 40)
    noise = draw.lognormal(0, 0.3, (1441, 40))

    def demand(now_s: float) -> np.ndarray:
        total_mhz = load(now_s / 3600 % 24) * 8 * 16 * CORE_MHZ
        return weight / weight.sum() * total_mhz * noise[int(now_s / 60)]

    settings = {
        "power": PowerSettings(power),
        "balancing": BalancingSettings(Automation.AUTOMATIC),
        "sample_s": 60.0,
    }
    state = Scene([Host()] * 8, [Vm(row % 8, 1, 2, 4) for row in range(40)], settings=settings)
    return run_day(state.state(), demand)


@pytest.mark.seeds(0)
def test_quiet_nights_save_energy(seed: int) -> None:
    always_on, managed = day(Automation.OFF, seed), day(Automation.AUTOMATIC, seed)
    assert managed.energy_kwh <= 0.7 * always_on.energy_kwh
    assert managed.unserved < 0.01
    assert managed.returns == 0
    changes = [sign for sign in np.sign(np.diff(managed.on)).tolist() if sign]
    turns = sum(one != other for one, other in pairwise(changes))
    assert turns <= 2  # off in the first night, on in the morning, off in the evening


# After a regular plan.
@pytest.mark.parametrize("minute", [5, 1, 9])
def test_vms_wait_only_for_the_boot_of_hosts_when_the_load_jumps(minute: int) -> None:
    jumps = day(Automation.AUTOMATIC, 1, lambda h: 0.7 if 9 + minute / 60 <= h < 17 else 0.15)
    assert min(jumps.on) <= 3
    assert jumps.unserved < 0.01


def test_hosts_with_varying_loads_keep_more_free() -> None:
    steady = applied(state := cluster(0.2, moves=40), plan(state))
    vms = replace(state.vms, deviation_mhz=state.vms.demand_mhz * 2.5)
    varying = applied(state, plan(replace(state, vms=vms)))
    assert loads(varying).max() < loads(steady).max()
