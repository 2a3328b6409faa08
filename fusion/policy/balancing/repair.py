"""Repair of violated rules: "must" rules first, then "should" rules where that costs no more."""

from __future__ import annotations

from itertools import compress

import numpy as np

from fusion.arrays import Bools, Ints, some
from fusion.policy.balancing.choice import Choice
from fusion.policy.balancing.draft import Draft, Unit
from fusion.policy.balancing.headroom import MEMORY
from fusion.policy.balancing.room import make_room
from fusion.policy.balancing.state import Reason
from fusion.policy.rules import demand
from fusion.settings.balancing import RuleKind, Strength

#: Hosts on which room is tried to be made for a unit, and units of a rule that are tried in vain.
_TRIED = 8


def repair(draft: Draft, choice: Choice) -> None:
    """Add the moves to ``draft`` after which no rule is violated, as far as that is possible."""
    rules, members = draft.tenancy.rules, _members(draft)
    for strict in (True, False):
        for rule, vms in enumerate(members):
            if vms and rules[rule].strength.strict is strict:
                _repair(draft, choice, rule, vms)
    # Moves of other VMs may have satisfied a rule after all.
    broken = {
        rules[rule].name for rule, vms in enumerate(members) if _breaking(draft, rule, vms, vms)
    }
    draft.blocking = {name: why for name, why in draft.blocking.items() if name in broken}


def breaks_must_rule(draft: Draft) -> bool:
    """Return whether VMs break a "must" rule after the moves of ``draft``."""
    return any(
        draft.tenancy.rules[rule].strength.strict and _breaking(draft, rule, vms, vms)
        for rule, vms in enumerate(_members(draft))
    )


def _members(draft: Draft) -> list[list[int]]:
    """Return the VMs of each rule."""
    members: list[list[int]] = [[] for _ in draft.tenancy.rules]
    for vm in draft.ruled:
        for rule in draft.state.vms.rules[vm]:
            members[rule].append(vm)
    return members


def _repair(draft: Draft, choice: Choice, rule: int, vms: list[int]) -> None:
    """Add the moves to ``draft`` that satisfy ``rule``, which applies to ``vms``."""
    breaking = _breaking(draft, rule, vms, vms)
    if breaking and draft.tenancy.rules[rule].kind is RuleKind.TOGETHER:
        _send(draft, choice, rule, tuple(vms))
        return
    # Those that move with the least effort leave; the last one of a host can stay.
    failed = 0
    for vm in sorted(breaking, key=lambda vm: (draft.state.vms.duration_s[vm], vm)):
        if draft.left <= 0 or failed >= _TRIED:
            return
        if _breaking(draft, rule, [vm], vms):
            failed += not _send(draft, choice, rule, draft.unit(vm))


def _breaking(draft: Draft, rule: int, vms: list[int], members: list[int]) -> list[int]:
    """Return the ``vms`` that break ``rule``, which applies to all ``members``."""
    tenancy, hosts = draft.tenancy, draft.host[vms]
    match tenancy.rules[rule].kind:
        case RuleKind.TOGETHER:
            broken = tenancy.count[rule, hosts] < tenancy.count[rule].sum()
        case RuleKind.APART:
            # The table still counts VMs that migrate on the hosts that they leave.
            breaking = dict(
                zip(members, tenancy.sharing(rule, draft.host[members]).tolist(), strict=True)
            )
            broken = np.array([breaking[vm] for vm in vms], dtype=np.bool_)
        case RuleKind.HOSTS:
            wanted = tenancy.rules[rule].strength in (Strength.MUST, Strength.SHOULD)
            broken = tenancy.named[rule, hosts] != wanted
    return list(compress(vms, broken.tolist()))


def _send(draft: Draft, choice: Choice, rule: int, unit: Unit) -> bool:
    """Add the moves to ``draft`` that bring ``unit`` to a host that satisfies ``rule``.

    Returns false if there is none.
    """
    written = draft.tenancy.rules[rule]
    there = np.bincount(draft.host[list(unit)])
    if len(unit) - there.max() > draft.left:
        return False  # more VMs than can migrate before the next plan
    strict = written.strength.strict
    forbidden, concessions = draft.broken_rules(unit)
    wanted = ~forbidden if strict else _better(draft, unit, forbidden, concessions)
    takers = draft.takers(unit, returning=True, yielding=strict) & wanted
    takers = _reachable(draft, unit, takers, strict)
    if not strict:
        takers &= _cool(draft, choice, unit)
    if some(takers):
        takers &= concessions == concessions[takers].min()
    target = _nearest(draft, choice, unit, takers)
    if target is None and strict and written.name not in draft.blocking:
        target = _with_room(draft, choice, rule, unit, wanted)
    if target is None and strict:
        target = _awakened(draft, choice, rule, unit, wanted)
    if target is None:
        names = [draft.state.vms.names[vm] for vm in unit]
        draft.blocking.setdefault(
            written.name, f"{demand(written)}, but no possible move achieves that for {names[0]}"
        )
        return False
    if sum(draft.host[vm] != target for vm in unit) <= draft.left:
        draft.move(unit, target, Reason.RULE, written.name)
    return True


def _better(draft: Draft, unit: Unit, forbidden: Bools, concessions: Ints) -> Bools:
    """Return the hosts ``[H]`` where ``unit`` breaks no "must" rule, and fewer "should" rules than
    now.
    """
    now = max(int(concessions[draft.host[vm]]) for vm in unit)
    if len(set(draft.host[list(unit)].tolist())) > 1:
        now += 1  # they are to be together
    return ~forbidden & (concessions < now)


def _reachable(draft: Draft, unit: Unit, takers: Bools, strict: bool) -> Bools:
    """Return the hosts in ``takers`` to which all VMs of ``unit`` can move that are not there."""
    fixed = [vm for vm in unit if not draft.can_leave((vm,), for_rule=strict)]
    found = takers.copy()
    for vm in fixed:
        found &= np.arange(len(takers)) == draft.host[vm]
    return found


def _cool(draft: Draft, choice: Choice, unit: Unit) -> Bools:
    """Return the hosts ``[H]`` that ``unit`` would not overload."""
    size = draft.sizes[0, list(unit)].sum()
    cool: Bools = (draft.held[0] + size) / draft.capacity[0] <= choice.limits
    return cool


def _nearest(draft: Draft, choice: Choice, unit: Unit, takers: Bools) -> int | None:
    """Return the cheapest of the ``takers`` that have the most of ``unit`` already."""
    if not some(takers):
        return None
    there: Ints = np.bincount(draft.host[list(unit)], minlength=len(takers))
    most = there[takers].max()
    return choice.cheapest(unit, takers & (there == most))


def _with_room(draft: Draft, choice: Choice, rule: int, unit: Unit, wanted: Bools) -> int | None:
    """Return a host that can take ``unit`` after moves of others, which are added to ``draft``."""
    state, rows = draft.state, list(unit)
    possible = wanted & draft.open
    for vm in unit:
        possible &= state.allowed[state.vms.bounds[vm]]
        possible &= state.hosts.cores >= state.vms.vcpus[vm]
    possible = _reachable(draft, unit, possible, strict=True)
    if len(set(draft.host[rows].tolist())) == 1:
        possible[draft.host[unit[0]]] = False
    free = np.where(possible, draft.most[MEMORY] - draft.held[MEMORY], -np.inf)
    candidates: list[int] = np.argsort(-free, kind="stable")[:_TRIED].tolist()
    for host in candidates:
        if not possible[host]:
            break
        arriving = [vm for vm in unit if draft.host[vm] != host]
        need = draft.sizes[:, arriving].sum(axis=1)
        name = draft.tenancy.rules[rule].name
        mark = draft.mark()
        if make_room(draft, choice, host, need, reason=Reason.RULE, rule=name, staying=unit):
            if len(arriving) <= draft.left:
                return host
            draft.undo(mark)
    return None


def _awakened(draft: Draft, choice: Choice, rule: int, unit: Unit, wanted: Bools) -> int | None:
    """Return a host that can take ``unit`` once another host is on, which is opened in ``draft``.

    That is a host for ``unit`` itself, or else one for VMs that make room for it.
    """
    for group in draft.asleep:
        asleep = [host for host in group if not draft.open[host]]
        if not asleep:
            continue
        draft.open[asleep] = True
        takers = draft.takers(unit, returning=True, yielding=True) & wanted
        takers = _reachable(draft, unit, takers, strict=True)
        draft.open[asleep] = False
        host = next((host for host in asleep if takers[host]), None)
        target = host
        if host is None and draft.tenancy.rules[rule].name not in draft.blocking:
            host = max(asleep, key=lambda host: draft.most[MEMORY, host])
            draft.open[host] = True
            target = _with_room(draft, choice, rule, unit, wanted)
            draft.open[host] = False
        if host is not None and target is not None:
            draft.open[host] = True
            draft.woken[host] = rule, unit[0]
            return target
    return None
