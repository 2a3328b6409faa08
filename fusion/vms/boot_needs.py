"""Needs of guests for other VMs after a boot, and the cycles that they can form.

A *need* is a name or a pattern. It is met while one VM that it matches works. A guest with needs
answers after a boot only once all of them are met, so guests in a cycle never answer.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import cached_property
from typing import NamedTuple

from fusion.base.graphs import strong_components
from fusion.base.name_index import NameIndex
from fusion.base.names import WILDCARD, format_names
from fusion.spec import Manager, VmSpec

#: Limit of the needs of one VM.
MOST_NEEDS = 64

#: Number of the VMs of a cycle that a sentence names.
_NAMED = 6

_AND = " and "

#: Need of each VM that only the VRM can restart. No need in a file has a space.
_MANAGEMENT = "the VRM"

#: The needs of each VM that waits.
_Waits = Mapping[str, Collection[str]]
#: The VMs that could meet each need.
_Providers = Mapping[str, Sequence[str]]


class BootCycle(NamedTuple):
    """VMs that wait for each other. If it is ``through_ha``, a restart waits for management."""

    vms: tuple[str, ...]
    through_ha: bool = False


class NeedMatcher:
    """Search for the VMs among ``names`` that can meet needs, without testing every name for each.

    ``names`` must not change while the matcher is in use.
    """

    def __init__(self, names: Collection[str]) -> None:
        self._names = names
        self._of_pattern: dict[str, list[str]] = {}

    def vms_of(self, need: str) -> Sequence[str]:
        """Return the VMs that can meet ``need``, in the order of the names."""
        if not WILDCARD.search(need):
            return vms_of_need(need, self._names)
        if need not in self._of_pattern:
            self._of_pattern[need] = self._index.matching(need)
        return self._of_pattern[need]

    @cached_property
    def _index(self) -> NameIndex:
        return NameIndex(self._names)


def vms_of_need(need: str, names: Collection[str]) -> Sequence[str]:
    """Return those of ``names`` that can meet ``need``. For many needs, use a ``NeedMatcher``."""
    if not WILDCARD.search(need):
        return [need] if need in names else []
    return [name for name in names if fnmatchcase(name, need)]


def boot_cycles(
    vms: Sequence[VmSpec], manager: Manager, with_ha: Collection[str]
) -> list[BootCycle]:
    """Return the cycles that block boots if all ``vms`` have to start anew, as after a power cut.

    HA restarts the VMs ``with_ha``.
    """
    waits = _waits_of(vms)
    if not waits:
        return []
    providers = _providers_of(waits, {vm.name for vm in vms})
    of_guests = _cycles(waits, providers)
    cycles = [BootCycle(names) for names in of_guests]
    if not (manager.needed_for_ha and manager.vms):
        return cycles
    providers[_MANAGEMENT] = manager.vms
    for vm in vms:
        if vm.name in with_ha and vm.name not in manager.vms:
            waits[vm.name] = (*vm.boot_needs, _MANAGEMENT)
    known = set(of_guests)
    further = (names for names in _cycles(waits, providers) if names not in known)
    return [*cycles, *(BootCycle(names, through_ha=True) for names in further)]


def cycles_among(waiting: Sequence[VmSpec], names: Collection[str]) -> list[BootCycle]:
    """Return the cycles among guests that are ``waiting`` now. ``names`` are those of all VMs."""
    waits = _waits_of(waiting)
    return [BootCycle(cycle) for cycle in _cycles(waits, _providers_of(waits, names))]


def format_cycle(cycle: BootCycle) -> str:
    """Return ``dns and nfs wait for each other``."""
    *others, last = cycle.vms
    if not others:
        return f"{last} waits for itself"
    names = f"{', '.join(others)} and {last}"
    if len(cycle.vms) > _NAMED:
        names = format_names(cycle.vms, _NAMED)
    why = ", because HA needs management" if cycle.through_ha else ""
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
    matcher = NeedMatcher(names)
    unvisited = list(vms)
    while unvisited:
        for need in set(needs_of(unvisited.pop())) - seen_needs:
            seen_needs.add(need)
            new = set(matcher.vms_of(need)) - found
            found |= new
            unvisited += new
    return found


def _waits_of(vms: Iterable[VmSpec]) -> dict[str, Collection[str]]:
    return {vm.name: vm.boot_needs for vm in vms if vm.boot_needs}


def _providers_of(waits: _Waits, names: Collection[str]) -> dict[str, Sequence[str]]:
    matcher = NeedMatcher(names)
    return {need: matcher.vms_of(need) for needs in waits.values() for need in needs}


def _cycles(waits: _Waits, providers: _Providers) -> list[tuple[str, ...]]:
    """Return the groups of VMs that wait for each other, without those that only wait for them.

    Such a group is a strongly connected component of the graph of unmet needs. A need is a node of
    its own, so that many VMs that need many others share its edges.
    """
    stuck = _unmet_needs(waits, providers)
    unmet = {need for needs in stuck.values() for need in needs}
    edges = {("vm", vm): [("need", need) for need in needs] for vm, needs in stuck.items()}
    edges |= {("need", need): [("vm", vm) for vm in providers[need]] for need in unmet}
    cycles = [
        tuple(sorted(name for kind, name in component if kind == "vm"))
        for component in strong_components(edges)
        if len(component) > 1
    ]
    place_of = {vm: place for place, vm in enumerate(stuck)}
    return sorted(cycles, key=lambda cycle: min(place_of[vm] for vm in cycle))


def _unmet_needs(waits: _Waits, providers: _Providers) -> _Waits:
    """Return the VMs that would wait forever, each with the needs that are never met."""
    stuck = {vm: set(needs) for vm, needs in waits.items()}
    waiting_for = _inverted(stuck)
    met_by = _inverted(providers)
    working = [vm for vm in met_by if vm not in stuck]
    while working:
        for need in met_by.get(working.pop(), ()):
            for vm in waiting_for.pop(need, ()):
                stuck[vm].remove(need)
                if not stuck[vm]:
                    del stuck[vm]
                    working.append(vm)
    return stuck


def _inverted(values_by_key: Mapping[str, Iterable[str]]) -> dict[str, list[str]]:
    keys_by_value: dict[str, list[str]] = {}
    for key, values in values_by_key.items():
        for value in values:
            keys_by_value.setdefault(value, []).append(key)
    return keys_by_value
