"""Images that linked clones read: protected as long as these exist, and released after that."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.clones.template_log import TemplateLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.references import ImageUser
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, VmSnapshot
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.tasks.tasks import Task
from fusion.errors import Refused

#: Attempts to take a snapshot.
ATTEMPTS = 3


@dataclass(eq=False)
class Images:
    """References of VMs to the snapshots that their volumes read."""

    core: Core
    _: KW_ONLY
    log: SnapshotLog
    snapshots: VmSnapshots
    templates: TemplateLog
    retry_s: float

    def of(self, vm: Vm) -> list[VmSnapshot]:
        """Return the snapshots that a linked clone reads. During an update there are two."""
        found = map(self.log.get, self.log.references.images(ImageUser.of_vm(vm.number)))
        return [snapshot for snapshot in found if snapshot is not None]

    def is_linked(self, vm: Vm) -> bool:
        """Return whether ``vm`` reads the image of another VM."""
        return bool(self.log.references.images(ImageUser.of_vm(vm.number)))

    def has_linked_clones(self, vm: Vm) -> bool:
        """Return whether other VMs read an image of ``vm``."""
        users = (it for each in self.log.of_vm(vm) for it in self.log.references.users(each.number))
        return any(user.kind == "vm" for user in users)

    async def take(self, source: Vm, task: Task) -> VmSnapshot:
        """Take a hidden snapshot of ``source``, to which ``task`` refers.

        Busy arrays may need several attempts. Raises ``Refused``.
        """
        user = ImageUser.of_task(task)
        for _ in range(ATTEMPTS - 1):
            try:
                return await self.snapshots.take_hidden(source, user)
            except Refused:
                await self.core.clock.sleep(self.retry_s)
        return await self.snapshots.take_hidden(source, user)

    def add(self, image: VmSnapshot, vm: Vm) -> None:
        """Let ``vm`` refer to ``image``, before any array is requested to link them."""
        self.log.references.add(image.number, ImageUser.of_vm(vm.number))

    def release(self, image: VmSnapshot, vm: Vm) -> None:
        """End a reference of ``vm``, once the arrays have confirmed that it does not read it."""
        self.snapshots.release(image, ImageUser.of_vm(vm.number))

    def release_all(self, vm: Vm) -> None:
        """End all references of ``vm``, whose volumes are gone."""
        self.templates.forget(vm)
        self.snapshots.release_all(ImageUser.of_vm(vm.number))

    def check_deletable(self, vm: Vm) -> None:
        """Raise ``Refused`` if other VMs or templates need snapshots of ``vm``.

        Copies at another datacenter have their own content.
        """
        users = self.log.references.described(
            *(each.number for each in self.log.of_vm(vm)), but="copy"
        )
        if users:
            raise Refused(f"VM {vm.title} holds the base image for {users}; delete those first")

    def release_deleted(self, numbers: Sequence[int]) -> None:
        """Release the images of deleted VMs that no array has any more, within a transaction."""
        for number in numbers:
            user = ImageUser.of_vm(number)
            if self.log.references.images(user) and not self.core.store.read(
                "SELECT 1 FROM doomed_volumes WHERE vm_number = ? LIMIT 1", (number,)
            ):
                self.snapshots.release_all(user)
