"""Images of the memory of VMs, in parts, on datastores."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from fusion.errors import InvalidInput, NotFound, Refused
from fusion.storage.datastores import Datastore
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.states import vm_id


class MemoryImageKey(NamedTuple):
    """Name of an image of a VM: the epoch at which it is valid, or a snapshot. The other is 0."""

    vm_number: int
    epoch: int = 0
    snapshot: int = 0

    def __str__(self) -> str:
        of = f"at epoch {self.epoch}" if self.epoch else f"in snapshot {self.snapshot}"
        return f"memory image of VM {vm_id(self.vm_number)} {of}"


@dataclass(slots=True, eq=False)
class MemoryImage:
    """Memory of one instant, with a number of its own on the array."""

    number: int
    datastore: Datastore
    total_parts: int = 0  # 0 while it is unknown
    sizes: dict[int, int] = field(default_factory=dict)  # bytes by part
    stored_bytes: int = 0
    names: int = 0  # keys that refer to it

    @property
    def whole(self) -> bool:
        """Whether all parts are there."""
        return 0 < self.total_parts == len(self.sizes)


class Dropped(NamedTuple):
    """Names that were removed, and the images that have none left."""

    keys: list[MemoryImageKey]
    images: list[MemoryImage]


class MemoryImages:
    """Images by VM, and by epoch or snapshot.

    An image with an epoch is valid while its VM has that epoch. It may become valid while the epoch
    is lower, and is dropped as soon as it is higher. An image of a snapshot lasts as long as that,
    and may become the image of an epoch without a copy.
    """

    def __init__(self) -> None:
        self._of_vm: dict[int, dict[MemoryImageKey, MemoryImage]] = {}
        self._last = 0

    def __len__(self) -> int:
        """Return the number of VMs with images."""
        return len(self._of_vm)

    def __iter__(self) -> Iterator[MemoryImage]:
        """Iterate over all images, each once; safe in any thread."""
        images = [image for of_vm in list(self._of_vm.values()) for image in list(of_vm.values())]
        return iter(dict.fromkeys(images))

    def vms(self) -> list[int]:
        """Return the numbers of the VMs with images."""
        return list(self._of_vm)

    def of_vm(self, vm_number: int) -> Mapping[MemoryImageKey, MemoryImage]:
        return self._of_vm.get(vm_number, {})

    def find(self, key: MemoryImageKey) -> MemoryImage:
        """Return an image. Raises ``NotFound``."""
        image = self.of_vm(key.vm_number).get(key)
        if image is None:
            raise NotFound(f"{key} not found here")
        return image

    def restore(self, key: MemoryImageKey, image: MemoryImage) -> None:
        """Restore an image after a restart, without a check of the space."""
        if not image.names:
            image.datastore.allocated_bytes += image.stored_bytes
        self.assign(key, image)

    def write(
        self, key: MemoryImageKey, datastore: Datastore, sizes: Mapping[int, int], total_parts: int
    ) -> MemoryImage:
        """Allocate space for parts, given as bytes by number: for all of them, or none.

        Raises ``InvalidInput``, ``Refused`` or ``DatastoreFull``.
        """
        image = self.of_vm(key.vm_number).get(key) or MemoryImage(self._last + 1, datastore)
        if image.datastore is not datastore:
            raise Refused(
                f"the {key} is on datastore {image.datastore.name}, not on {datastore.name}"
            )
        if image.names > 1:
            raise Refused(f"the {key} is in use and can no longer be changed")
        total_parts = _agreed(image, total_parts)
        last = max((*sizes, *image.sizes), default=-1)
        if total_parts and last >= total_parts:
            raise InvalidInput(
                f"part {last} is out of range for {total_parts} parts numbered from 0"
            )
        if any(size_bytes > MAX_SIZE_BYTES for size_bytes in sizes.values()):
            raise InvalidInput("stored_bytes: too large for one part of a memory image")
        growth_bytes = sum(sizes.values()) - sum(image.sizes.get(part, 0) for part in sizes)
        datastore.take(growth_bytes, waits=False)
        image.total_parts = total_parts
        image.sizes.update(sizes)
        image.stored_bytes += growth_bytes
        self.assign(key, image)
        return image

    def assign(self, key: MemoryImageKey, image: MemoryImage) -> None:
        """Give an image a name, or a further one."""
        of_vm = self._of_vm.setdefault(key.vm_number, {})
        if key not in of_vm:
            of_vm[key] = image
            image.names += 1
        self._last = max(self._last, image.number)

    def drop_older(self, epochs: Iterable[tuple[int, int]]) -> Dropped:
        """Drop the images of epochs below these, each after the number of its VM."""
        return self._drop(
            key
            for vm_number, epoch in epochs
            for key in self.of_vm(vm_number)
            if 0 < key.epoch < epoch
        )

    def drop_snapshot(self, vm_number: int, snapshot: int) -> Dropped:
        """Drop the image of a snapshot, if it has one."""
        key = MemoryImageKey(vm_number, snapshot=snapshot)
        return self._drop([key] if key in self.of_vm(vm_number) else [])

    def drop_all(self, vm_numbers: Iterable[int]) -> Dropped:
        """Drop all images of VMs."""
        return self._drop(key for vm_number in vm_numbers for key in self.of_vm(vm_number))

    def _drop(self, keys: Iterable[MemoryImageKey]) -> Dropped:
        dropped = Dropped(list(keys), [])
        for key in dropped.keys:
            of_vm = self._of_vm[key.vm_number]
            image = of_vm.pop(key)
            if not of_vm:
                del self._of_vm[key.vm_number]
            image.names -= 1
            if not image.names:
                image.datastore.take(-image.stored_bytes)
                dropped.images.append(image)
        return dropped


def _agreed(image: MemoryImage, total_parts: int) -> int:
    """Return the number of parts of ``image`` after a request that gives ``total_parts``."""
    if image.total_parts and total_parts not in (0, image.total_parts):
        raise Refused(f"the memory image has {image.total_parts} parts, not {total_parts}")
    return total_parts or image.total_parts
