"""VMs with rules, and the hosts on which placements count them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import takewhile
from types import MappingProxyType

import numpy as np

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.columns import NOWHERE
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from cluster.rpc.enumerations import VM_STATES
from fusion.arrays import Bools
from fusion.policy.rules import RuleIndex, Tenancy
from fusion.settings.balancing import Rule, RuleKind
from fusion.spec import VmSpec
from fusion.vms.states import VmState

_UNKNOWN = VM_STATES[VmState.UNKNOWN]

#: Destinations of VMs that are to move; ``None`` where they have yet to be chosen.
Moves = Mapping[Vm, Host | None]

#: No VM is about to move.
NO_MOVES: Moves = MappingProxyType({})


class RuledVms:
    """VMs to which the enabled ones of ``rules`` apply, in columns with one row per VM and rule."""

    def __init__(self, core: Core, rules: Iterable[tuple[str, Rule]]) -> None:
        self._inventory = core.inventory
        self._migrations = core.migrations
        self.index = RuleIndex(rules)
        self._empty = self.index.tenancy([host.spec for host in core.inventory.hosts])
        #: Mask of the rules that keep VMs together.
        self._unites = np.array(
            [rule.kind is RuleKind.TOGETHER for rule in self.index.rules], dtype=np.bool_
        )
        self.unites = bool(self._unites.any())
        self._of_vm: dict[tuple[str, str], tuple[int, ...]] = {}
        self._last = 0  # highest number of a VM in the columns
        self._numbers = self._rules = np.zeros(0, dtype=np.int64)

    def rules_of(self, vm: VmSpec, host: Host | None = None) -> tuple[int, ...]:
        """Return the places in the tenancy of the rules of ``vm``, now or on ``host``."""
        if not self.index.rules:
            return ()
        key = vm.cluster if host is None else host.spec.cluster, vm.name
        if key not in self._of_vm:
            self._of_vm[key] = self.index.of_vm(*key)
        return self._of_vm[key]

    def tenancy(self, without: Collection[Vm], moving: Moves) -> Tenancy:
        """Return the VMs of each rule on each host, ``without`` some of them.

        VMs that migrate, or are ``moving`` soon, count on both hosts for rules that keep them
        apart, and where they will be for rules that keep them together. The latter do not count VMs
        that are being taken from a lost host.
        """
        self._add_new_vms()
        elsewhere = self._positions(without, moving)
        row = self._inventory.vm_figures.host_row[self._numbers]
        held = row != NOWHERE
        if elsewhere:
            held &= ~np.isin(self._numbers, [vm.number for vm in elsewhere])
        shape = self._empty.count.shape
        cells = self._rules[held] * shape[1] + row[held]
        count = np.bincount(cells, minlength=self._empty.count.size).reshape(shape)
        tenancy = replace(self._empty, count=count, elsewhere=self._empty.elsewhere.copy())
        for vm, (possible, final) in elsewhere.items():
            for host in possible:
                for place in self.rules_of(vm.spec, host):
                    if host in final or self.index.rules[place].kind is not RuleKind.TOGETHER:
                        tenancy.add([place], host.row)
        return tenancy

    def _positions(
        self, without: Collection[Vm], moving: Moves
    ) -> dict[Vm, tuple[Sequence[Host], Sequence[Host]]]:
        """Return the hosts that may have each VM which is not to be counted on its host alone, and
        the one that will have it, if that is known.
        """
        found: dict[Vm, tuple[Sequence[Host], Sequence[Host]]] = {}
        for vm in self._taken():
            found[vm] = (_hosts(vm.host), ())
        for migration in self._migrations.open():
            spec = migration.vm.spec
            if self.rules_of(spec) or self.rules_of(spec, migration.destination):
                destination = _hosts(migration.destination)
                found[migration.vm] = (
                    _hosts(migration.vm.host, migration.destination),
                    destination,
                )
        for vm, target in moving.items():
            if self.rules_of(vm.spec) or self.rules_of(vm.spec, target):
                found[vm] = (_hosts(vm.host, target), _hosts(target))
        for vm in without:
            found[vm] = ((), ())
        return found

    def _add_new_vms(self) -> None:
        """Add VMs that were created since to the columns; numbers rise, and are never reused."""
        vms = self._inventory.vms
        new = list(takewhile(lambda number: number > self._last, reversed(vms)))
        if not new:
            return
        self._last = new[0]
        names: dict[str, list[str]] = {}
        for number in new:
            names.setdefault(vms[number].spec.cluster, []).append(vms[number].name)
        for cluster, of_cluster in names.items():
            ruled = self.index.of_vms(cluster, of_cluster)
            self._of_vm |= {(cluster, name): ruled.get(name, ()) for name in of_cluster}
        pairs = [
            (number, place) for number in reversed(new) for place in self.rules_of(vms[number].spec)
        ]
        if pairs:
            numbers, places = np.array(pairs, dtype=np.int64).T
            self._numbers = np.concatenate([self._numbers, numbers])
            self._rules = np.concatenate([self._rules, places])

    def united_with(self, vm: Vm) -> list[Vm]:
        """Return ``vm`` and all that "must" rules keep together with it, also through others."""
        self._add_new_vms()
        found, reached = {vm: None}, [vm]
        used = set[int]()
        while reached:
            for place in self.rules_of(reached.pop().spec):
                if self._unites[place] and self.index.rules[place].strength.strict:
                    others = () if place in used else self._vms(self._rules == place)
                    used.add(place)
                    reached += [other for other in others if other not in found]
                    found |= dict.fromkeys(others)
        return list(found)

    def of_rule(self, cluster: str, name: str) -> list[Vm]:
        """Return the VMs to which an enabled rule applies."""
        self._add_new_vms()
        return self._vms(self._rules == self.index.place_of(cluster, name))

    def awaited(self, launching: Collection[Vm]) -> list[Vm]:
        """Return the VMs that are kept together with others, are to run, and have no host.

        Those that are ``launching`` are to run.
        """
        if not self.unites:
            return []
        self._add_new_vms()
        away = self._inventory.vm_figures.host_row[self._numbers] == NOWHERE
        vms = self._vms(self._unites[self._rules] & away)
        wanted = [vm for vm in vms if vm.desired is Desired.RUNNING or vm in launching]
        return wanted + self._taken()

    def _taken(self) -> list[Vm]:
        """Return the VMs that are kept together with others, and are taken from a lost host."""
        if not self.unites:
            return []
        unknown = self._inventory.vm_figures.state[self._numbers] == _UNKNOWN
        vms = self._vms(self._unites[self._rules] & unknown)
        return [vm for vm in vms if vm.being_fenced and vm.host is not None]

    def _vms(self, rows: Bools) -> list[Vm]:
        """Return the VMs in ``rows`` of the columns that still exist, each once."""
        vms, numbers = self._inventory.vms, dict.fromkeys(self._numbers[rows].tolist())
        return [vms[number] for number in numbers if number in vms]


def _hosts(*hosts: Host | None) -> tuple[Host, ...]:
    """Return the ``hosts`` that exist, each once."""
    return tuple(dict.fromkeys(host for host in hosts if host is not None))
