"""Invariant 1, on arrays: a barred epoch stays barred, and cannot write."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.storage.inspection import ArrayInspection
from cluster.storage.store import Write
from fusion.arrays import places
from fusion.vm import vm_id


class ArrayEpochs(Invariant):
    """The epoch of a VM on an array never decreases, even if the array is killed. Every write that
    takes effect has that epoch, and the VRM has issued it. A standby that takes over may lack
    epochs on which no answer has depended.
    """

    name = "1 (epochs of arrays)"

    def __init__(self) -> None:
        self._facts: dict[str, ArrayInspection] = {}
        self._dropped: dict[str, int] = {}
        self._stale: list[tuple[str, int, int, int]] = []

    def check(self, scene: Scene, report: Report) -> None:
        for name, array in scene.world.arrays.items():
            facts, before = array.facts, self._facts.get(name)
            if facts is None or facts is before:
                continue
            self._facts[name] = facts
            facts.follow(partial(self._written, name, facts))
            dropped = scene.world.storage.dropped(name)
            complete, self._dropped[name] = dropped == self._dropped.get(name, 0), dropped
            if before is not None and complete:
                _compare(name, before, facts, report)
        for name, number, epoch, current in self._stale:
            vm = vm_id(number)
            text = f"array {name} took a write for VM {vm} of epoch {epoch}, and had {current}"
            report(vm, name, text=text)
        self._stale.clear()

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)
        if scene.known is None or scene.facts is None:
            return
        for name, facts in self._facts.items():
            number, epoch = facts.epochs()
            issued = scene.known.vm_epoch
            known = number < len(issued)
            number, epoch = number[known], epoch[known]
            exists = scene.known.vm_state[number] != 0
            for k in places((epoch > issued[number]) & exists).tolist():
                vm = vm_id(int(number[k]))
                migration = scene.facts.active_migration(int(number[k]))
                if migration is not None and epoch[k] <= migration.epoch_back:
                    continue  # the VRM is about to learn the outcome
                if scene.facts.image_order_under_way(int(number[k])):
                    continue  # the same for a VM that hibernates or wakes
                report(
                    vm,
                    name,
                    text=f"VM {vm} has epoch {epoch[k]} on array {name}, and the VRM has only "
                    f"issued {issued[number[k]]}",
                )

    def _written(self, name: str, facts: ArrayInspection, writes: Sequence[Write]) -> None:
        for number, _, epoch, *_ in writes:
            current = facts.epoch(number)
            if epoch != current:
                self._stale.append((name, number, epoch, current))


def _compare(name: str, before: ArrayInspection, after: ArrayInspection, report: Report) -> None:
    for number, epoch in zip(*(column.tolist() for column in before.epochs()), strict=True):
        now = after.epoch(number)
        if now < epoch:
            vm = vm_id(number)
            report(
                vm,
                name,
                text=f"a restart of array {name} took the epoch of VM {vm} back from {epoch} "
                f"to {now}",
            )
