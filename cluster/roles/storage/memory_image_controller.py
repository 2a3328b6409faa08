"""Memory images of an array, in step with its volumes, locks and store."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from cluster.roles.storage.memory_image_store import StoredPart
from cluster.roles.storage.store import ArrayStore
from cluster.runtime.log import Logger
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.storage.locks import Locks
from fusion.storage.memory_images import Dropped, MemoryImage, MemoryImageKey, MemoryImages
from fusion.storage.snapshots import Snapshots
from fusion.storage.volumes import Volumes
from fusion.vms.states import vm_id

log = Logger(__name__)


class MemoryWrite(NamedTuple):
    """Parts of an image of a VM, from a host that has the VM at ``epoch``."""

    key: MemoryImageKey
    epoch: int
    datastore: str
    parts: Sequence[StoredPart]
    total_parts: int  # 0: not known yet


class MemoryImageController:
    """Synchronous operations on memory images, within transactions of the store."""

    def __init__(
        self, volumes: Volumes, snapshots: Snapshots, locks: Locks, store: ArrayStore
    ) -> None:
        self.memories = MemoryImages()
        self._volumes = volumes
        self._snapshots = snapshots
        self._locks = locks
        self._store = store.images

    def load(self) -> None:
        """Load the images of the store. Raises ``InvalidInput`` if a datastore is gone."""
        memories = {
            number: MemoryImage(number, self._volumes.datastore(datastore), total_parts)
            for number, datastore, total_parts in self._store.memories()
        }
        for number, part, stored_bytes in self._store.part_sizes():
            memories[number].sizes[part] = stored_bytes
            memories[number].stored_bytes += stored_bytes
        for key, number in self._store.names():
            self.memories.restore(key, memories[number])

    def write(self, write: MemoryWrite) -> int:
        """Write parts of an image, all or none; return how many there are now.

        Raises ``NotFound``, ``Refused`` for a barred epoch, ``InvalidInput`` and ``DatastoreFull``.
        """
        key, epoch, datastore, parts, total_parts = write
        vm_number = key.vm_number
        if vm_number not in self._volumes:
            raise NotFound(
                f"VM {vm_id(vm_number)} has no volumes here; use the array that holds its first "
                "volume"
            )
        self._locks.check(vm_number, epoch)
        if key.snapshot:
            self._snapshots.find(vm_number, key.snapshot)  # which no dropped one is
        elif key.epoch <= epoch:
            raise InvalidInput(
                f"image_epoch: {key.epoch} must be higher than the VM's epoch, {epoch}"
            )
        sizes = {part.number: part.stored_bytes for part in parts}
        where = self._volumes.datastore(datastore or self._volumes.first_datastore(vm_number))
        image = self.memories.write(key, where, sizes, total_parts)
        self._store.write(image.number, where.name, image.total_parts, parts)
        self._store.assign(key, image.number)
        return len(image.sizes)

    def assign(self, key: MemoryImageKey, image: MemoryImage) -> None:
        """Give an image a further name."""
        self.memories.assign(key, image)
        self._store.assign(key, image.number)

    def readable(self, key: MemoryImageKey) -> MemoryImage:
        """Return an image that may be read. Raises ``Refused`` or ``NotFound``.

        An image with an epoch must be valid, and one of a snapshot complete.
        """
        vm_number, image_epoch, _ = key
        epoch = self._locks.epoch(vm_number)
        if image_epoch and epoch != image_epoch:
            raise Refused(
                f"VM {vm_id(vm_number)} is at epoch {epoch} here, so its memory image for epoch "
                f"{image_epoch} is {'no longer valid' if epoch > image_epoch else 'not valid yet'}"
            )
        image = self.memories.find(key)
        if not image.whole:
            raise Refused(f"the {key} is incomplete: it has only {len(image.sizes)} parts")
        return image

    def read(self, key: MemoryImageKey, part: int) -> StoredPart:
        """Return a part of a valid image. Raises ``Refused`` or ``NotFound``."""
        return self._store.part(self.readable(key).number, part)

    def content(self, vm_number: int) -> dict[int, dict[int, bytes] | None]:
        """Return the parts of each image of a VM, by epoch; ``None`` for incomplete ones."""
        return {
            key.epoch: {
                part: self._store.part(image.number, part).data for part in sorted(image.sizes)
            }
            if image.whole
            else None
            for key, image in self.memories.of_vm(vm_number).items()
            if key.epoch
        }

    def lacks_parts(self, vm_number: int, image_epoch: int) -> bool:
        """Return whether there is an image of that epoch, and some of its parts are missing."""
        image = self.memories.of_vm(vm_number).get(MemoryImageKey(vm_number, image_epoch))
        return image is not None and not image.whole

    def drop_older(self, epochs: Sequence[tuple[int, int]]) -> None:
        """Drop the images of epochs below these, each after the number of its VM."""
        if self.memories:
            self._delete(self.memories.drop_older(epochs))

    def drop_snapshot(self, vm_number: int, snapshot: int) -> None:
        """Drop the image of a snapshot, if it has one."""
        self._delete(self.memories.drop_snapshot(vm_number, snapshot))

    def drop_all(self, vm_numbers: Sequence[int]) -> None:
        """Drop the images of VMs whose volumes are deleted."""
        if self.memories:
            self._delete(self.memories.drop_all(vm_numbers))

    def _delete(self, dropped: Dropped) -> None:
        if dropped.keys:
            self._store.delete(dropped)
            log.info("memory images dropped", images=[str(key) for key in dropped.keys])
