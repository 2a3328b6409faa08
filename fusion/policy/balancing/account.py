"""Account of a plan: the effect of each move, with all earlier ones done, and its dependencies."""

from __future__ import annotations

from collections import defaultdict

import numpy as np

from fusion.arrays import Floats, Ints, sums
from fusion.policy.balancing.draft import Draft, PlannedMove
from fusion.policy.balancing.headroom import DEMAND, MEMORY, VCPUS
from fusion.policy.balancing.loads import load_by
from fusion.policy.balancing.state import Move
from fusion.settings.balancing import RuleKind


def described(draft: Draft) -> tuple[Move, ...]:
    """Return the moves of ``draft`` with their effects and dependencies."""
    if not draft.moves:
        return ()
    hosts = np.array([(move.source, move.target) for move in draft.moves])
    now, then, first = _held(draft)
    loads = np.stack([_loads(draft, now, hosts), _loads(draft, then, hosts)], axis=2)
    deviations = _deviations(draft, hosts, loads)
    gained_s, lost_s = _effects(draft, hosts, now, then, first)
    return tuple(
        Move(
            vm=move.vm,
            source=move.source,
            destination=move.target,
            reason=move.reason,
            source_loads=(source[0], source[1]),
            destination_loads=(target[0], target[1]),
            deviations=(deviations[place], deviations[place + 1]),
            gain_s=gained_s[place],
            cost_s=lost_s[place],
            rule=move.rule,
            after=after,
        )
        for place, (move, (source, target), after) in enumerate(
            zip(draft.moves, loads.tolist(), _dependencies(draft), strict=True)
        )
    )


def _held(draft: Draft) -> tuple[Floats, Floats, Floats]:
    """Return the quantities ``[M, 2, Q]`` of the source and the target of each move: before it,
    after it, and before the first move that only helps together with it.
    """
    held = draft.first_held.T.copy()
    shape = len(draft.moves), 2, held.shape[1]
    now, then, first = np.empty(shape), np.empty(shape), np.empty(shape)
    begun, group = held, -1
    for place, move in enumerate(draft.moves):
        pair = [move.source, move.target]
        if move.group != group:
            linked = place + 1 < len(draft.moves) and draft.moves[place + 1].group == move.group
            begun, group = held.copy() if linked else held, move.group
        first[place] = begun[pair]
        now[place] = held[pair]
        held[move.source] -= draft.sizes[:, move.vm]
        held[move.target] += draft.sizes[:, move.vm]
        then[place] = held[pair]
    return now, then, first


def _loads(draft: Draft, held: Floats, hosts: Ints) -> Floats:
    """Return the loads ``[M, 2]`` of ``hosts`` by the criterion of the cluster."""
    cpu, memory, vcpus = (
        held[:, :, row] / draft.capacity[row, hosts] for row in (DEMAND, MEMORY, VCPUS)
    )
    return load_by(draft.state.balancing.criterion, cpu, memory, vcpus)


def _deviations(draft: Draft, hosts: Ints, loads: Floats) -> list[float]:
    """Return the standard deviation of the loads of open hosts before the first move, and after
    each.
    """
    is_open = draft.state.hosts.on & draft.state.hosts.open
    rows = np.arange(len(is_open))
    start = _loads(draft, draft.first_held.T[:, None, :], rows[:, None])[is_open, 0]
    count = max(len(start), 1)
    middle = start.sum() / count
    off = (loads - middle) * is_open[hosts][:, :, None]  # [M, 2, before and after]
    total = (start - middle).sum() + np.cumsum((off[:, :, 1] - off[:, :, 0]).sum(axis=1))
    first_squares = ((start - middle) ** 2).sum()
    squares = first_squares + np.cumsum((off[:, :, 1] ** 2 - off[:, :, 0] ** 2).sum(axis=1))
    variance = np.append(first_squares / count, squares / count - (total / count) ** 2)
    return np.sqrt(np.maximum(variance, 0.0)).tolist()  # type: ignore[no-any-return]


def _effects(
    draft: Draft, hosts: Ints, now: Floats, then: Floats, first: Floats
) -> tuple[list[float], list[float]]:
    """Return the processor time in seconds that VMs gain by each move, and lose.

    Moves that only help together share their effect equally.
    """
    vms, costs, flat = draft.state.vms, draft.costs, hosts.ravel()

    def column(held: Floats) -> Floats:
        return held.reshape(len(flat), -1).T[None]

    gained = (costs.unserved_mhz(column(now), flat) - costs.unserved_mhz(column(then), flat))[0]
    busy = costs.compression(column(first), flat)[0]
    moved = np.array([move.vm for move in draft.moves])
    group = np.unique([move.group for move in draft.moves], return_inverse=True)[1]
    duration_s, count = vms.duration_s[moved], np.bincount(group)
    lost = busy.reshape(-1, 2).sum(axis=1) * duration_s
    lost += vms.pause_s[moved] * vms.demand_mhz[moved]
    time_s = np.maximum(costs.interval_s - sums(group, duration_s, len(count)), 0.0)
    core_mhz = (draft.capacity[DEMAND, hosts] / draft.capacity[VCPUS, hosts]).mean(axis=1)
    gained = sums(group, gained.reshape(-1, 2).sum(axis=1) / core_mhz, len(count)) * time_s / count
    shared = sums(group, lost / core_mhz, len(count)) / count
    return gained[group].tolist(), shared[group].tolist()


def _dependencies(draft: Draft) -> list[tuple[int, ...]]:
    """Return for each move those that must be done before.

    These are the moves that leave its destination, if it lacks room for the VM until then, or if a
    rule keeps the VMs apart.
    """
    own_host = draft.state.vms.host
    leaving: dict[int, list[int]] = defaultdict(list)
    arriving: dict[int, list[int]] = defaultdict(list)
    found = list[tuple[int, ...]]()
    for place, move in enumerate(draft.moves):
        before, after = leaving[move.target], tuple[int, ...]()
        arriving[move.target].append(move.vm)
        leaving[move.source].append(place)
        if before:
            held = draft.sizes[:, own_host == move.target].sum(axis=1)
            held += draft.sizes[:, arriving[move.target]].sum(axis=1)
            crowded = (held > draft.most[:, move.target]).any()
            rules = _apart(draft, move)
            after = tuple(p for p in before if crowded or rules & _apart(draft, draft.moves[p]))
        found.append(tuple(sorted({*after, *_leaving_its_rack(draft, place)})))
    return found


def _leaving_its_rack(draft: Draft, place: int) -> list[int]:
    """Return the moves before ``place`` that leave the rack of its destination, if a rule spreads
    the VMs over racks.
    """
    move, racks, rules = draft.moves[place], draft.tenancy.rack, draft.tenancy.rules
    spreading = {rule for rule in _apart(draft, move) if rules[rule].spreads}
    return [
        earlier
        for earlier, other in enumerate(draft.moves[:place] if spreading else ())
        if racks[other.source] == racks[move.target] and spreading & _apart(draft, other)
    ]


def _apart(draft: Draft, move: PlannedMove) -> set[int]:
    """Return the rules that keep the VM of ``move`` apart from others."""
    rules = draft.tenancy.rules
    return {each for each in draft.state.vms.rules[move.vm] if rules[each].kind is RuleKind.APART}
