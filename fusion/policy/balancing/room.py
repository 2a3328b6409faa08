"""Room on hosts: VMs leave a host so that others fit."""

from __future__ import annotations

import numpy as np

from fusion.arrays import Bools, Floats, places
from fusion.policy.balancing.choice import Choice
from fusion.policy.balancing.draft import Draft, Unit
from fusion.policy.balancing.headroom import MEMORY, QUANTITIES
from fusion.policy.balancing.relief import units_on
from fusion.policy.balancing.state import Reason, Switch, WaitingVm
from fusion.settings.balancing import RuleKind
from fusion.units import format_size

#: Hosts on which room is tried to be made for one VM.
_TRIED = 8


def make_room_for_waiting(draft: Draft, choice: Choice) -> None:
    """Add to ``draft`` the moves, or else hosts of ``standby``, that let waiting VMs start.

    The room that each of them needs is then taken.
    """
    hosts = draft.state.hosts
    standby = places(hosts.standby).tolist()
    coming = {row: int(hosts.memory_bytes[row]) for row in places(hosts.booting).tolist()}
    for vm in sorted(draft.state.waiting, key=lambda vm: -vm.memory_bytes):
        size, company, possible = vm.memory_bytes, draft.company(vm.rules), _possible(draft, vm)
        host = _given(draft, choice, size, company, possible)
        if host is not None:
            draft.most[MEMORY, host] -= size
            continue
        if company:
            possible[:] = False  # they are on another host
        row = next((row for row, left in coming.items() if left >= size and possible[row]), None)
        if row is None:
            large = [row for row in standby if hosts.memory_bytes[row] >= size and possible[row]]
            if not large:
                draft.lacking = draft.lacking or format_size(size)
                continue
            row = min(large, key=lambda row: hosts.boot_s[row])
            standby.remove(row)
            coming[row] = int(hosts.memory_bytes[row])
            load = float(draft.loads()[draft.open].mean()) if draft.open.any() else 0.0
            draft.switches.append(Switch(row, True, Reason.ROOM, (load, load)))
        coming[row] -= size


def _possible(draft: Draft, vm: WaitingVm) -> Bools:
    """Return the hosts ``[H]`` that ``vm`` may have, apart from the VMs that it has to join."""
    rules = draft.tenancy.rules
    others = [rule for rule in vm.rules if rules[rule].kind is not RuleKind.TOGETHER]
    possible = ~draft.tenancy.forbidden(others)
    return possible if vm.allowed is None else possible & vm.allowed


def _given(draft: Draft, choice: Choice, size: int, company: Unit, possible: Bools) -> int | None:
    """Return a host with room for a VM of ``size``, after moves that are added to ``draft``.

    The VM has to share the host with ``company``, which moves if there is no other way.
    """
    with_company = possible.copy()
    if company:
        with_company &= np.bincount(draft.host[list(company)], minlength=len(possible)) > 0
    host = _fit(draft, size, with_company)
    if host is None:
        host = _emptied(draft, choice, size, company, with_company)
    if host is None and company:
        host = _joined(draft, choice, size, company, possible)
    return host


def _fit(draft: Draft, size: int, possible: Bools) -> int | None:
    """Return the open host with the least free memory that is enough for ``size``."""
    free = draft.most[MEMORY] - draft.held[MEMORY]
    enough = places(draft.open & possible & (free >= size))
    return int(enough[free[enough].argmin()]) if len(enough) else None


def _emptied(draft: Draft, choice: Choice, size: int, staying: Unit, possible: Bools) -> int | None:
    """Return a host on which moves make room for ``size``, with the moves added to ``draft``."""
    need = _need(size)
    usable = draft.open & possible
    missing = np.where(usable, draft.held[MEMORY] - draft.most[MEMORY], np.inf)
    candidates: list[int] = np.argsort(missing, kind="stable")[:_TRIED].tolist()
    for host in candidates:
        if usable[host] and make_room(
            draft, choice, host, need, reason=Reason.ROOM, staying=staying
        ):
            return host
    return None


def _joined(draft: Draft, choice: Choice, size: int, company: Unit, possible: Bools) -> int | None:
    """Return a host with room for ``size`` beside ``company``, which is moved there."""
    unit = draft.unit(company[0])
    if len(unit) > draft.left or not draft.can_leave(unit, for_rule=True):
        return None
    draft.most[MEMORY] -= size
    target = choice.cheapest(unit, draft.takers(unit, returning=True) & possible)
    draft.most[MEMORY] += size
    if target is not None:
        draft.move(unit, target, Reason.ROOM)
    return target


def _need(size: int) -> Floats:
    need = np.zeros(QUANTITIES)
    need[MEMORY] = size
    return need


def make_room(
    draft: Draft,
    choice: Choice,
    host: int,
    need: Floats,
    *,
    reason: Reason,
    rule: str = "",
    staying: Unit = (),
) -> bool:
    """Add moves from ``host`` to ``draft`` until ``need`` ``[Q]`` fits there.

    ``staying`` VMs are not moved. Returns false, with nothing added, if that is impossible.
    """
    mark = draft.mark()
    memory = draft.sizes[MEMORY]
    units = [unit for unit in units_on(draft, host) if not set(unit) & set(staying)]
    while True:
        missing = draft.held[:, host] + need - draft.most[:, host]
        if (missing <= 0).all():
            return True
        # The smallest that is enough alone, or else the largest.
        units.sort(
            key=lambda unit: (
                (0, size) if (size := memory[list(unit)].sum()) >= missing[MEMORY] else (1, -size)
            )
        )
        for unit in units:
            target = None
            if len(unit) <= draft.left:
                target = choice.cheapest(unit, draft.takers(unit, returning=True))
            if target is not None:
                draft.move(unit, target, reason, rule)
                units.remove(unit)
                break
        else:
            draft.undo(mark)
            return False
