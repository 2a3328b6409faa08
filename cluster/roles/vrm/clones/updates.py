"""Updates of linked clones to the present image of their template.

An update belongs to the start of a VM by an operator. The array carries it out only at the epoch of
that start, so a late request cannot change the disk of a VM that runs. Restarts by high
availability and wakes go on with the image that the VM had.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from typing import NamedTuple

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.clones.clients import CloneArrays
from cluster.roles.vrm.clones.images import Images
from cluster.roles.vrm.clones.template_log import Template, TemplateLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm, VmOperation
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog
from cluster.roles.vrm.tasks.events import Severity
from fusion.errors import FusionError

#: Kind of the events.
IMAGE = "vm.image"


class _Update(NamedTuple):
    """Start of a clone that is to read the image which a template had at that instant."""

    start: VmOperation
    template: Template


@dataclass(eq=False)
class CloneUpdates:
    """Gives linked clones that are about to start the present image of their template."""

    core: Core
    _: KW_ONLY
    templates: TemplateLog
    snapshots: SnapshotLog
    images: Images
    clones: CloneArrays
    arrays: ArrayClient

    def is_outdated(self, vm: Vm) -> bool:
        """Return whether ``vm`` does not read the present image of its template, or may not."""
        template = self.templates.followed_by(vm)
        return template is not None and self.images.of(vm) != [template.image]

    async def update(self, starts: Sequence[VmOperation]) -> dict[int, str]:
        """Update outdated VMs whose starts have an epoch, and are not sent to their hosts yet.

        Returns the reasons for which VMs cannot start, by number.
        """
        with self.core.store.transaction():
            updates = [each for each in map(self._begin, starts) if each is not None]
        by_array: dict[str, list[_Update]] = {}
        for update in updates:
            by_array.setdefault(update.start.vm.spec.arrays[0], []).append(update)
        found = await asyncio.gather(*(self._update(*each) for each in by_array.items()))
        return {number: reason for reasons in found for number, reason in reasons.items()}

    def _begin(self, start: VmOperation) -> _Update | None:
        """Store an update within a transaction, unless the VM keeps its image."""
        vm, template = start.vm, self.templates.followed_by(start.vm)
        if template is None:
            return None
        if self.snapshots.of_vm(vm) or self.core.volumes.has_snapshots(vm):
            why = "it has snapshots, which wouldn't match the new image"
            text = f"VM {vm.title} is still using an older image of template {template.name}: {why}"
            self.core.events.emit_about(vm, Severity.WARNING, IMAGE, text, task=start.task)
            return None
        self.images.add(template.image, vm)  # and to the other one, until the array has confirmed
        self.snapshots.roll_back(vm, since_s=0.0)
        return _Update(start, template)

    async def _update(self, array: str, updates: Sequence[_Update]) -> dict[int, str]:
        """Carry out ``updates`` on their array; return why VMs cannot start, by number."""
        epochs = {each.start.vm.number: each.start.epoch for each in updates}
        try:
            await self.arrays.fence(array, epochs)
        except FusionError as silence:
            return dict.fromkeys(epochs, f"it needs to switch to a new image, but {silence}")
        reasons = await asyncio.gather(*(self._change_image(each) for each in updates))
        return {number: why for number, why in zip(epochs, reasons, strict=True) if why}

    async def _change_image(self, update: _Update) -> str:
        start, template = update
        try:
            await self.clones.change_image(start.vm, start.epoch, template.image)
        except FusionError as failure:
            return f"it cannot read the new image of template {template.name}: {failure}"
        self._confirm(start, template)
        return ""

    def _confirm(self, start: VmOperation, template: Template) -> None:
        vm = start.vm
        text = f"VM {vm.title} switched to the new image of template {template.name}"
        with self.core.store.transaction():
            for image in self.images.of(vm):
                if image is not template.image:
                    self.images.release(image, vm)
            self.core.events.emit_about(vm, Severity.INFO, IMAGE, text, task=start.task)
