"""Balance of a cluster: the fewest moves after which no host is far from the mean load."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from fusion.arrays import Bools, Floats, Ints, some
from fusion.policy.balancing.draft import Draft, Unit
from fusion.policy.balancing.greedy import greedy_moves
from fusion.policy.balancing.headroom import DEMAND
from fusion.policy.balancing.search import ROUNDING, JointMoves, Puzzle, fewest_moves
from fusion.policy.balancing.state import Reason
from fusion.settings.balancing import RuleKind

#: Greatest distance of a host's load from the mean, by level.
TOLERANCES = {3: 0.2, 5: 0.1, 7: 0.07, 9: 0.05}

#: Part of the tolerance that is kept free, so that small changes of loads need no further moves.
_MARGIN = 0.05

#: Hosts, and VMs of each of them, that are compared at a time.
_HOSTS = 48
_VMS = 24

#: Combinations that the search rates at a time, and partial plans that it extends at most.
_BREADTH = 30_000
_WIDEST = 64

#: Most combinations of VMs and hosts for which it is used, and most VMs that can exchange hosts.
_SEARCHED = 2_000
_EXCHANGED = 64


def balance(draft: Draft, tolerance: float, limits: Floats) -> None:
    """Add moves to ``draft`` until every load is within ``tolerance`` of the mean, or none helps.

    Hosts whose CPU load is above ``limits`` are overloaded, and that is the reason of moves that
    leave them.
    """
    overloaded = draft.cpu > limits
    stuck = np.zeros(len(draft.open), dtype=np.bool_)
    while draft.left > 0:
        hosts = _extreme(draft, tolerance, stuck)
        if not len(hosts):
            return
        moves = len(draft.moves)
        _even_out(draft, hosts, tolerance, overloaded)
        if len(draft.moves) == moves:
            stuck[hosts[distances(draft)[hosts] > tolerance]] = True


def distances(draft: Draft) -> Floats:
    """Return the greatest distance of the loads of each host ``[H]`` from their means."""
    rows = list(draft.costs.loads)
    shares = draft.held[rows] / draft.capacity[rows]
    middle = shares[:, draft.open].sum(axis=1) / max(int(draft.open.sum()), 1)
    distance: Floats = np.abs(shares - middle[:, None]).max(axis=0)
    return distance


def _extreme(draft: Draft, tolerance: float, stuck: Bools) -> Ints:
    """Return hosts to compare, or none if all are within ``tolerance``.

    In a large cluster these are some of the most and of the least loaded hosts, which together have
    the mean load.
    """
    hosts, distance = np.flatnonzero(draft.open & ~stuck), distances(draft)
    if len(hosts) < 2 or not some(distance[hosts] > tolerance + ROUNDING):
        return hosts[:0]
    if len(hosts) <= _HOSTS:
        return hosts
    off = draft.loads() - draft.loads()[draft.open].mean()
    ranked = hosts[np.argsort(off[hosts], kind="stable")].tolist()
    chosen = [int(hosts[distance[hosts].argmax()])]
    ranked.remove(chosen[0])
    excess = off[chosen[0]]
    while len(chosen) < _HOSTS:
        chosen.append(ranked.pop(0 if excess > 0 else -1))
        excess += off[chosen[-1]]
    return np.sort(chosen)


def _even_out(draft: Draft, hosts: Ints, tolerance: float, overloaded: Bools) -> None:
    """Add moves between ``hosts`` to ``draft``."""
    units = _units(draft, hosts)
    if not units:
        return
    puzzle = _puzzle(draft, hosts, units, tolerance)
    for step in _steps(puzzle, draft.left):
        if sum(len(units[unit]) for unit, _ in step) > draft.left:
            return
        first = len(draft.moves)
        for unit, target in step:
            source = draft.host[units[unit][0]]
            reason = Reason.OVERLOAD if overloaded[source] else Reason.BALANCE
            draft.move(units[unit], int(hosts[target]), reason)
        draft.link(first)


def _steps(puzzle: Puzzle, most: int) -> Sequence[JointMoves]:
    """Return the moves that balance the hosts of ``puzzle``; those of few VMs are searched for."""
    units, hosts = puzzle.may.shape
    if units * hosts > _SEARCHED:
        return greedy_moves(puzzle, most=most)
    width = min(_BREADTH // (units * hosts), _WIDEST)
    steps, excess = fewest_moves(puzzle, width=width, most=most)
    for effort in (1, 4):
        if excess <= _MARGIN * puzzle.tolerance or len(steps) >= most or units > _EXCHANGED:
            break
        width = min(effort * _BREADTH // units**2, effort * _WIDEST)
        more, less = fewest_moves(puzzle, width=width, most=most, exchanges=True)
        if less < excess - ROUNDING:
            steps, excess = more, less
    return steps


def _units(draft: Draft, hosts: Ints) -> list[Unit]:
    """Return the units that can move, of each host at most a few dozen of different demands."""
    on = np.zeros(len(draft.open), dtype=np.bool_)
    on[hosts] = True
    vms = np.flatnonzero(draft.free & draft.willing & on[draft.host])
    if len(vms) > _VMS * len(hosts) // 2:
        vms = _sampled(draft, vms)
    if not draft.ruled:
        return [(vm,) for vm in vms.tolist()]
    units = dict.fromkeys(draft.unit(vm) for vm in vms.tolist())
    return [unit for unit in units if len(unit) == 1 or draft.can_leave(unit)]


def _sampled(draft: Draft, vms: Ints) -> Ints:
    """Return at most ``_VMS`` of each host, evenly from the list by demand, with the largest."""
    order = vms[np.lexsort((-draft.sizes[DEMAND, vms], draft.host[vms]))]
    host = draft.host[order]
    first = np.concatenate([[0], np.flatnonzero(np.diff(host)) + 1])
    count = np.diff(np.append(first, len(order)))
    rank = np.arange(len(order)) - np.repeat(first, count)
    step = np.repeat(np.maximum(1.0, count / _VMS), count)
    kept: Ints = order[np.floor(rank / step) > np.floor((rank - 1) / step)]
    return kept


def _puzzle(draft: Draft, hosts: Ints, units: list[Unit], tolerance: float) -> Puzzle:
    """Return the moves of ``units`` between ``hosts`` as a puzzle."""
    state, vms = draft.state, draft.state.vms
    place = np.full(len(draft.open), -1)
    place[hosts] = np.arange(len(hosts))
    of_unit = np.repeat(np.arange(len(units)), [len(unit) for unit in units])
    rows = np.array([vm for unit in units for vm in unit], dtype=np.int64)
    starts = np.searchsorted(of_unit, np.arange(len(units)))

    alone = state.allowed[vms.bounds[rows]][:, hosts]
    alone &= (hosts != vms.former[rows][:, :, None]).all(axis=1)
    alone &= state.hosts.cores[hosts] >= vms.vcpus[rows][:, None]
    may = np.logical_and.reduceat(alone, starts, axis=0)
    sizes, held, most = draft.sizes[:, rows], draft.held[:, hosts], draft.most[:, hosts].copy()
    if DEMAND not in draft.costs.loads:  # other loads are not balanced at the expense of processors
        capacity_mhz: Floats = draft.capacity[DEMAND, hosts]
        most[DEMAND] = np.maximum(capacity_mhz, held[DEMAND])
    if draft.ruled:
        for number, unit in enumerate(units):
            if not draft.has_rules(unit):
                continue
            may[number] &= draft.lawful(unit)[hosts]
            if any(draft.tenancy.rules[rule].spreads for vm in unit for rule in vms.rules[vm]):
                # Several moves at once could meet in a rack.
                racks = draft.tenancy.rack
                may[number] &= racks[hosts] == racks[draft.host[unit[0]]]
        apart = _apart(draft, rows)
        member = np.array([[rule in vms.rules[vm] for vm in rows.tolist()] for rule in apart])
        count = draft.tenancy.count[apart][:, hosts].astype(np.float64)
        sizes = np.concatenate([sizes, member.reshape(len(apart), len(rows))])
        held, most = np.concatenate([held, count]), np.concatenate([most, np.maximum(count, 1.0)])

    rest = draft.open.copy()
    rest[hosts] = False
    loads = list(draft.costs.loads)
    whole = draft.held[loads]
    return Puzzle(
        sizes=np.add.reduceat(sizes, starts, axis=1),
        home=place[draft.host[rows[starts]]],
        may=may,
        held=held,
        most=most,
        tolerance=(1 - _MARGIN) * tolerance,
        costs=draft.costs.of_hosts(hosts),
        duration_s=np.add.reduceat(vms.duration_s[rows], starts),
        pause_s=np.maximum.reduceat(vms.pause_s[rows], starts),
        others=int(rest.sum()),
        others_load=(whole / draft.capacity[loads])[:, rest].sum(axis=1),
        aim=whole[:, draft.open].sum(axis=1) / draft.capacity[loads][:, draft.open].sum(axis=1),
    )


def _apart(draft: Draft, rows: Ints) -> list[int]:
    """Return the rules that keep any of the VMs ``rows`` on different hosts."""
    rules = draft.tenancy.rules
    found = {rule for vm in rows.tolist() for rule in draft.state.vms.rules[vm]}
    apart = (rule for rule in found if rules[rule].kind is RuleKind.APART)
    return sorted(rule for rule in apart if not rules[rule].spreads)
