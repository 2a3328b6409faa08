"""Linked clones, as other capabilities see them through ``core.linked_clones``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cluster.roles.vrm.clones.images import Images
from cluster.roles.vrm.clones.updates import CloneUpdates
from cluster.roles.vrm.interfaces.linked_clones import LinkedClones
from cluster.roles.vrm.inventory.records import Vm, VmOperation


@dataclass(frozen=True)
class CloneLinks(LinkedClones):
    images: Images
    updates: CloneUpdates

    def is_linked(self, vm: Vm) -> bool:
        return self.images.is_linked(vm)

    def has_linked_clones(self, vm: Vm) -> bool:
        return self.images.has_linked_clones(vm)

    def is_outdated(self, vm: Vm) -> bool:
        return self.updates.is_outdated(vm)

    async def update(self, starts: Sequence[VmOperation]) -> Mapping[int, str]:
        return await self.updates.update(starts)
