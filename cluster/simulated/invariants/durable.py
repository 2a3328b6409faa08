"""Invariant 2: an entry that was acknowledged as durable is never lost."""

from __future__ import annotations

import math
from collections.abc import Sequence
from functools import partial
from typing import TypeAlias

from cluster.roles.gateway.inspection import Acknowledged
from cluster.roles.storage.inspection import ArrayInspection
from cluster.roles.storage.store import Write
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.site_history import was_given_up
from fusion.spec import VmSpec
from fusion.vms.guest.ledger import encoded
from fusion.vms.states import vm_id

#: Index of the volume that has the ledger.
LEDGER = 0

#: An entry as stored on a volume, after the number of the VM.
_Entry: TypeAlias = tuple[int, bytes]


class DurableEntries(Invariant):
    """An array writes an entry before it is acknowledged as durable, and keeps it from then on.

    Stores are read whenever an array has restarted, and at the end; their writes are followed in
    between. A deleted VM has no ledger. ``volumes.py`` checks entries on other volumes than the one
    that a VM was created with, and ``overwritten.py`` those that overwrite each other.
    """

    name = "2 (durable)"

    def __init__(self) -> None:
        self._position = 0
        self._array_of: dict[int, str] = {}  # array of each VM's ledger, by number
        self._acknowledged: dict[_Entry, tuple[Acknowledged, str]] = {}  # each with its array
        self._facts: dict[str, ArrayInspection] = {}
        self._written_s: dict[str, dict[_Entry, float]] = {}  # entries of each array, since when

    def check(self, scene: Scene, report: Report) -> None:
        for name, array in scene.world.arrays.items():
            facts = array.facts
            if facts is None or facts is self._facts.get(name):
                continue
            if scene.world.array_process(name) is not None:
                self._facts[name] = facts
                facts.follow(partial(self._written, scene, name))
                self._read(scene, name, report)
        self._check_acknowledged(scene, report)

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)
        for name, facts in self._facts.items():
            alive = scene.world.array_process(name) is not None
            if alive and scene.world.arrays[name].facts is facts:
                self._read(scene, name, report)

    def _written(self, scene: Scene, array: str, writes: Sequence[Write]) -> None:
        written_s, now_s = self._written_s[array], scene.world.loop.now_s
        for number, index, _, blocks, _ in writes:
            if index == LEDGER:
                for _, _, data in blocks:
                    written_s.setdefault((number, data), now_s)

    def _read(self, scene: Scene, array: str, report: Report) -> None:
        """Read the store of an array, and check that it has all acknowledged entries."""
        there = dict.fromkeys(self._facts[array].entries(LEDGER), -math.inf)
        self._written_s[array] = there
        for entry, (one, kept_by) in self._acknowledged.items():
            if entry not in there and kept_by == array:
                self._report_missing(scene, one, array, report)

    def _check_acknowledged(self, scene: Scene, report: Report) -> None:
        """Check the entries that were acknowledged since the last call."""
        gateway = scene.world.gateway
        facts = gateway.facts if gateway is not None else None
        if facts is None or (position := facts.position) == self._position:
            return
        since, self._position = self._position, position
        elsewhere = {one.name for one in scene.datacenter.clients if not one.fills_first_volume}
        for one in facts.acknowledged_durable(since):
            number, client, entry_number, _, at_s = one
            if client in elsewhere:
                continue
            if number not in self._array_of and scene.facts is not None:
                self._array_of |= {
                    vm.number: vm.spec.volumes[LEDGER].array
                    for vm in scene.facts.vms()
                    if vm.spec.volumes
                }
            array = self._array_of.get(number)
            if array is not None:
                entry = number, encoded(client, entry_number)
                if self._written_s[array].get(entry, math.inf) > at_s:  # the volume may have moved
                    having = (name for name, there in self._written_s.items() if entry in there)
                    array = next(having, array)
                self._acknowledged[entry] = one, array
                if self._written_s[array].get(entry, math.inf) > at_s:
                    self._report_missing(scene, one, array, report)

    def _report_missing(self, scene: Scene, one: Acknowledged, array: str, report: Report) -> None:
        """Report an entry that is missing, unless an operator has undone it, or deleted its VM."""
        known, vm = scene.known, vm_id(one.vm_number)
        if was_given_up(scene, one):
            return
        spec, _ = scene.facts.configuration(one.vm_number) if scene.facts else (None, "")
        if spec is not None and not has_own_first(spec):
            return  # an operator took the volume
        if (
            known is None
            or one.vm_number >= len(known.vm_state)
            or not known.vm_state[one.vm_number]
        ):
            return
        if not self._facts[array].has_volume(one.vm_number, LEDGER):
            report(vm, text=f"the volume of VM {vm} is gone")
            return
        report(
            vm,
            one.client,
            text=f"entry {one.number} of client {one.client}, acknowledged as durable at "
            f"{one.at_s:.3f} s (epoch {one.epoch}), is not on the volume of VM {vm}",
        )


def has_own_first(spec: VmSpec) -> bool:
    """Return whether a VM has always had its first volume."""
    return bool(spec.volumes) and not (spec.volumes[0].index or spec.volumes[0].attachment)
