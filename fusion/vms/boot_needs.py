"""Needs of guests for other VMs after a boot, and the cycles that they can form.

A *need* is a name or a pattern. It is met while one VM that it matches works. A guest with needs
answers after a boot only once all of them are met, so guests in a cycle never answer.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from fusion.base.names import format_names
from fusion.spec import Manager, VmSpec

#: Limit of the needs of one VM.
MOST_NEEDS = 64

#: Number of the VMs of a cycle that a sentence names.
_NAMED = 6

_AND = " and "

#: For each VM that waits, the VMs that could meet each of its needs. A frozenset keeps its hash.
_Waits = Mapping[str, Sequence[frozenset[str]]]


class BootCycle(NamedTuple):
    """VMs that wait for each other. If it is ``through_ha``, a restart waits for management."""

    vms: tuple[str, ...]
    through_ha: bool = False


def vms_of_need(need: str, names: Collection[str]) -> list[str]:
    """Return those of ``names`` that can meet ``need``."""
    if need in names:
        return [need]
    return [name for name in names if fnmatchcase(name, need)]


def boot_cycles(
    vms: Sequence[VmSpec], manager: Manager, with_ha: Collection[str]
) -> list[BootCycle]:
    """Return the cycles that strike if all ``vms`` have to start anew, as after a power cut.

    HA restarts the VMs ``with_ha``.
    """
    waits = _waits_of(vms, {vm.name: None for vm in vms})
    if not waits:
        return []
    cycles = [BootCycle(names) for names in _cycles(waits)]
    if not (manager.needed_for_ha and manager.vms):
        return cycles
    of_vrm = frozenset(manager.vms)
    for vm in vms:
        if vm.name in with_ha and vm.name not in manager.vms:
            waits.setdefault(vm.name, []).append(of_vrm)
    further = (names for names in _cycles(waits) if BootCycle(names) not in cycles)
    return [*cycles, *(BootCycle(names, through_ha=True) for names in further)]


def cycles_among(waiting: Sequence[VmSpec], names: Collection[str]) -> list[BootCycle]:
    """Return the cycles among guests that are ``waiting`` now. ``names`` are those of all VMs."""
    return [BootCycle(cycle) for cycle in _cycles(_waits_of(waiting, names))]


def format_cycle(cycle: BootCycle) -> str:
    """Return ``dns and nfs wait for each other``."""
    *others, last = cycle.vms
    if not others:
        return f"{last} waits for itself"
    names = f"{', '.join(others)} and {last}"
    if len(cycle.vms) > _NAMED:
        names = format_names(cycle.vms, _NAMED)
    why = ", since HA needs management" if cycle.through_ha else ""
    return f"{names} wait for each other{why}"


def format_needs(needs: Sequence[str]) -> str:
    """Return the subject of a wait for ``needs``: ``db and dc-*``."""
    return _AND.join(needs)


def needs_in(subject: str) -> list[str]:
    """Return the needs of ``format_needs``. Names of VMs have no spaces."""
    return subject.split(_AND)


def all_needed(
    vms: Iterable[str], needs_of: Callable[[str], Sequence[str]], names: Collection[str]
) -> set[str]:
    """Return the VMs that could meet a need of ``vms``, or in turn a need of these."""
    found = set[str]()
    seen_needs = set[str]()
    unvisited = list(vms)
    while unvisited:
        for need in set(needs_of(unvisited.pop())) - seen_needs:
            seen_needs.add(need)
            new = set(vms_of_need(need, names)) - found
            found |= new
            unvisited += new
    return found


def _waits_of(vms: Iterable[VmSpec], names: Collection[str]) -> dict[str, list[frozenset[str]]]:
    with_needs = [vm for vm in vms if vm.boot_needs]
    needs = {need for vm in with_needs for need in vm.boot_needs}
    meeting = {need: frozenset(vms_of_need(need, names)) for need in needs}
    return {vm.name: [meeting[need] for need in vm.boot_needs] for vm in with_needs}


def _cycles(waits: _Waits) -> list[tuple[str, ...]]:
    """Return the groups of VMs that wait for each other, without those that only wait for them.

    First, each VM is dropped whose needs other VMs can meet. Among the remaining ones, a cycle is
    a strongly connected component of the graph of unmet needs.
    """
    stuck = waits
    while True:
        needs = {need for own in stuck.values() for need in own}
        unmet = {need for need in needs if all(vm in stuck for vm in need)}
        still = {vm: [need for need in own if need in unmet] for vm, own in stuck.items()}
        remaining = {vm: own for vm, own in still.items() if own}
        if len(remaining) == len(stuck):
            return _components(remaining)
        stuck = remaining


def _components(stuck: _Waits) -> list[tuple[str, ...]]:
    """Return each set of VMs that all reach each other. VMs with equal needs share a search."""
    reach_of_needs: dict[tuple[frozenset[str], ...], set[str]] = {}
    reach: dict[str, set[str]] = {}
    for vm, needs in stuck.items():
        key = tuple(needs)
        if key not in reach_of_needs:
            reach_of_needs[key] = _reached_from(vm, stuck)
        reach[vm] = reach_of_needs[key]
    cycles = []
    in_cycles = set[str]()
    for vm in stuck:
        if vm in reach[vm] and vm not in in_cycles:
            cycle = sorted(other for other in reach[vm] if vm in reach[other])
            in_cycles.update(cycle)
            cycles.append(tuple(cycle))
    return cycles


def _reached_from(vm: str, stuck: _Waits) -> set[str]:
    reached = set[str]()
    unvisited = [vm]
    seen_needs = set[frozenset[str]]()
    while unvisited:
        for need in set(stuck[unvisited.pop()]) - seen_needs:
            seen_needs.add(need)
            unvisited += need - reached
            reached.update(need)
    return reached
