"""Power management: hosts are switched on before they are needed, and off while they are not."""

from __future__ import annotations

import math

import numpy as np

from fusion.arrays import Bools, Floats, some, sums
from fusion.base.repeatable import dot
from fusion.policy.balancing.choice import Choice
from fusion.policy.balancing.draft import Draft, Unit
from fusion.policy.balancing.headroom import DEMAND, VARIANCE
from fusion.policy.balancing.power_thresholds import THRESHOLDS, lasting_mhz
from fusion.policy.balancing.relief import units_on
from fusion.policy.balancing.standbys import move_standbys
from fusion.policy.balancing.state import ClusterState, Reason, Switch

#: Least number of samples from which the trend of the demand is computed. It is that of the last
#: time twice as long as the time ahead.
_TREND = 6

#: Hosts that are tried to be emptied first.
_TRIED = 8

#: Intervals for which the load must have been low before hosts are switched off. With the usual one
#: these are 40 minutes, as in the DPM of VMware.
_IDLE_INTERVALS = 4

#: Seconds of a day, whose course is expected again.
_DAY_S = 86_400.0


def expected_mhz(state: ClusterState, within_s: float) -> float:
    """Return the highest demand of the cluster that is expected ``within_s``.

    It is the present demand, its extrapolation, or the demand at the same time a day ago, and that
    of VMs that are to wake.
    """
    total = dot(state.hosts.history, state.hosts.cpu_mhz)
    period_s = state.sample_s or state.interval_s
    ahead = within_s / period_s
    found = max(float(state.vms.demand_mhz.sum()), lasting_mhz(total))
    found += _rise(total[-max(_TREND, math.ceil(2 * ahead)) :]) * ahead
    day = round(_DAY_S / period_s)
    if len(total) > day:
        first = len(total) - 1 - day
        found = max(found, float(total[first : first + 1 + int(ahead)].max()))
    return found + state.coming_mhz


def _rise(total: Floats) -> float:
    """Return the rise per sample that both halves of ``total`` ``[S]`` show, or else 0.

    A step is in one of them, and so it is no trend.
    """
    if len(total) < _TREND:
        return 0.0
    half = len(total) // 2
    time = np.arange(half) - (half - 1) / 2
    slopes = [float(dot(time, part) / dot(time, time)) for part in (total[:half], total[-half:])]
    return max(0.0, min(slopes))


def switch_on(draft: Draft, choice: Choice) -> None:
    """Add hosts to ``draft`` that are needed by the time they have booted."""
    state, hosts = draft.state, draft.state.hosts
    coming = hosts.booting.copy()
    coming[[switch.host for switch in draft.switches]] = True
    standby = np.flatnonzero(hosts.standby & ~coming)
    if not len(standby):
        return
    on, aim = THRESHOLDS[state.power_level][1], _aim(state.power_level)
    demand = expected_mhz(state, float(hosts.boot_s[standby].max()) + state.interval_s)
    capacity = float(hosts.cpu_mhz[draft.open | coming].sum())
    # Hosts that stay overloaded although the cluster has capacity need another host as well.
    crowded = demand > aim * capacity and some(draft.crowded(choice.limits))
    if demand <= on * capacity and not crowded:
        return
    for host in standby[np.argsort(hosts.boot_s[standby], kind="stable")].tolist():
        before = demand / max(capacity, 1.0)
        capacity += float(hosts.cpu_mhz[host])
        draft.switches.append(Switch(host, True, Reason.DEMAND, (before, demand / capacity)))
        if demand <= aim * capacity:
            return


def switch_off(draft: Draft, choice: Choice) -> None:
    """Add hosts to ``draft`` that the cluster does not need, with the moves that empty them."""
    state, hosts = draft.state, draft.state.hosts
    if some(draft.crowded(choice.limits)) or some(hosts.booting) or draft.switches:
        return
    off, on = THRESHOLDS[state.power_level]
    demand = max(
        expected_mhz(state, float(hosts.boot_s.max(initial=0.0)) + state.interval_s),
        _recent_mhz(state),
    )
    if demand >= off * float(hosts.cpu_mhz[draft.open].sum()):
        return
    candidates = _emptiable(draft)
    for _ in range(_TRIED):
        chosen = _unneeded(draft, candidates, demand, _aim(state.power_level))
        if not chosen:
            return
        if _empty(draft, choice, chosen, on, demand):
            return
        candidates.remove(chosen[0])


def _aim(level: int) -> float:
    """Return the highest load of the cluster after hosts were switched, far enough from both
    thresholds that none is switched back soon.
    """
    off, on = THRESHOLDS[level]
    return on - (on - off) / 4


def _recent_mhz(state: ClusterState) -> float:
    """Return the highest demand of the time after which an idle host is switched off; infinite if
    the history does not cover it.
    """
    idle_s = _IDLE_INTERVALS * state.balancing.interval_s
    samples = math.ceil(idle_s / (state.sample_s or state.interval_s))
    recent = dot(state.hosts.history[-samples:], state.hosts.cpu_mhz)
    return float(recent.max()) if len(recent) == samples else math.inf


def _emptiable(draft: Draft) -> list[int]:
    """Return the open hosts of which all VMs can move, those that are emptied soonest first.

    Those that are needed for their disks, or by a broken rule, are left out.
    """
    vms, count = draft.state.vms, len(draft.open)
    has_to_leave = ~vms.belongs_to_host
    fixed = np.bincount(draft.host[has_to_leave & ~(draft.free & draft.willing)], minlength=count)
    effort = sums(draft.host, vms.duration_s * has_to_leave, count)
    hosts = np.flatnonzero(draft.open & (fixed == 0) & ~draft.needed)
    return hosts[np.lexsort((-hosts, effort[hosts]))].tolist()


def _unneeded(draft: Draft, candidates: list[int], demand: float, aim: float) -> list[int]:
    """Return the first of ``candidates`` without which the load stays below ``aim``.

    They are no more than admission control, the least number of hosts and the number of moves
    allow.
    """
    state, cpu_mhz = draft.state, draft.state.hosts.cpu_mhz
    most = min(state.spares, int(draft.open.sum()) - state.power.least_hosts)
    capacity, moves = float(cpu_mhz[draft.open].sum()), draft.left
    number = np.bincount(draft.host[~state.vms.belongs_to_host], minlength=len(draft.open))
    chosen: list[int] = []
    for host in candidates:
        if len(chosen) >= most:
            break
        if demand <= aim * (capacity - cpu_mhz[host]) and number[host] <= moves:
            chosen.append(host)
            capacity -= float(cpu_mhz[host])
            moves -= int(number[host])
    return chosen


def _empty(draft: Draft, choice: Choice, chosen: list[int], on: float, demand: float) -> bool:
    """Add the moves to ``draft`` that empty the ``chosen`` hosts, up to the first of which the VMs
    or standbys do not fit elsewhere. Returns false if that is the first of all.
    """
    capacity = float(draft.state.hosts.cpu_mhz[draft.open].sum())
    draft.open[chosen] = False
    for place, host in enumerate(chosen):
        first, mark = len(draft.moves), draft.mark()
        if not (_evacuate(draft, choice, host, on) and move_standbys(draft)):
            draft.undo(mark)
            draft.open[chosen[place:]] = True
            return place > 0
        left = capacity - float(draft.state.hosts.cpu_mhz[host])
        loads = (demand / capacity, demand / left if left else 0.0)
        after = tuple(range(first, len(draft.moves)))
        draft.switches.append(Switch(host, False, Reason.UNDERLOAD, loads, after))
        capacity = left
    return True


def _evacuate(draft: Draft, choice: Choice, host: int, on: float) -> bool:
    """Add moves of all VMs of ``host`` to ``draft``. Returns false if one fits nowhere."""
    units = units_on(draft, host)
    units.sort(key=lambda unit: (-draft.sizes[DEMAND, list(unit)].sum(), unit))
    for unit in units:
        target = choice.cheapest(unit, draft.takers(unit) & _calm(draft, unit, on))
        if target is None:
            return False
        draft.move(unit, target, Reason.UNDERLOAD)
    return not some((draft.host == host) & ~draft.state.vms.belongs_to_host)


def _calm(draft: Draft, unit: Unit, on: float) -> Bools:
    """Return the hosts ``[H]`` whose usual peaks stay below the load ``on`` with ``unit``."""
    size = draft.sizes[:, list(unit)].sum(axis=1)
    variance = np.maximum(
        draft.held[VARIANCE] + size[VARIANCE], 0.0
    )  # after moves, sums are rounded
    peak = draft.held[DEMAND] + size[DEMAND] + np.sqrt(variance)
    calm: Bools = peak <= on * draft.capacity[DEMAND]
    return calm
