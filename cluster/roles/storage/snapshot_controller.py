"""Snapshots and clones of an array, in step with its locks, memory images and store."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.storage.memory_image_controller import MemoryImageController
from cluster.roles.storage.store import ArrayStore
from fusion.errors import InvalidInput, Refused
from fusion.storage.blocks import Blocks
from fusion.storage.layers import FIRST_HIDDEN, Layer, Node, chain, written_since
from fusion.storage.locks import Locks
from fusion.storage.memory_images import MemoryImage, MemoryImageKey
from fusion.storage.snapshots import LayerRow, Snapshots
from fusion.vms.guest.block_ranges import StoredBlock
from fusion.vms.states import vm_id


class CloneOrder(NamedTuple):
    """New VMs, each with its first epoch and that of its memory image, from a snapshot.

    Epochs of images are 0 for VMs that boot.
    """

    vm_numbers: Sequence[int]
    epochs: Sequence[int]
    image_epochs: Sequence[int]
    source: int  # VM
    snapshot: int
    volumes: Collection[int]  # indexes; all if there are none
    datastore: str
    linked: bool
    with_data: bool = True


class SnapshotUse(NamedTuple):
    """Snapshot of the volumes that a VM has here."""

    snapshot: int
    stored_bytes: int  # blocks of its own, and memory
    memory: bool  # whether its memory is complete
    clones: int  # volumes that read it


class SnapshotController:
    """Synchronous operations on snapshots. Those without a channel are durable on return."""

    def __init__(
        self, snapshots: Snapshots, locks: Locks, store: ArrayStore, images: MemoryImageController
    ) -> None:
        self.snapshots = snapshots
        self._locks = locks
        self._images = images
        self._transaction = store.transaction
        self._array_store = store
        self._store = store.layers

    def load(self, rows: Sequence[LayerRow], blocks: Mapping[tuple[int, int], Blocks]) -> None:
        """Load layers, after the volumes; ``blocks`` are by VM and position."""
        self.snapshots.load(rows, self._store.dropped(), blocks)

    def of_vm(self, vm_number: int) -> list[SnapshotUse]:
        """Return the snapshots of a VM, in the order in which they were taken."""
        memories = self._images.memories.of_vm(vm_number)
        found = []
        for snapshot, layers in self.snapshots.of_vm(vm_number).items():
            if snapshot >= FIRST_HIDDEN:
                continue
            memory = memories.get(MemoryImageKey(vm_number, snapshot=snapshot))
            stored_bytes = sum(layer.stored_bytes for layer in layers)
            if memory is not None:
                stored_bytes += memory.stored_bytes
            whole = memory is not None and memory.whole
            clones = sum(layer.clones for layer in layers)
            found.append(SnapshotUse(snapshot, stored_bytes, whole, clones))
        return found

    # --- commands

    def take(self, vm_number: int, epoch: int, snapshot: int, *, for_copy: bool = False) -> None:
        """Take a snapshot of all volumes of a VM. Raises ``NotFound`` and ``Refused``."""
        self._locks.check(vm_number, epoch)
        changes = self.snapshots.take(vm_number, snapshot, for_copy=for_copy)
        with self._transaction():
            self._store.apply(changes)

    def drop(self, vm_number: int, snapshot: int) -> None:
        """Delete a snapshot with its memory, and refuse its number from now on.

        Raises ``Refused`` if linked clones read it.
        """
        changes = self.snapshots.drop(vm_number, snapshot)
        with self._transaction():
            self._store.apply(changes)
            if self.snapshots.is_dropped(vm_number, snapshot):
                self._store.drop(vm_number, snapshot)
            self._images.drop_snapshot(vm_number, snapshot)

    def revert(self, vm_number: int, epoch: int, snapshot: int, image_epoch: int) -> None:
        """Return the volumes of a VM to a snapshot, at the epoch reserved for that.

        Its memory becomes the image that is valid at ``image_epoch``, unless that is 0. Raises
        ``NotFound``, ``Refused`` and ``InvalidInput``.
        """
        self._locks.check(vm_number, epoch)
        self.snapshots.find(vm_number, snapshot)
        memory = self._memory(vm_number, snapshot, epoch, image_epoch) if image_epoch else None
        changes = self.snapshots.revert(vm_number, snapshot)
        with self._transaction():
            self._store.apply(changes)
            if memory is not None:
                self._images.assign(MemoryImageKey(vm_number, image_epoch), memory)

    def erase(self, vm_number: int, epoch: int, index: int) -> None:
        """Make a volume empty. Raises ``NotFound``, ``Refused`` and ``DatastoreFull``."""
        self._locks.check(vm_number, epoch)
        changes = self.snapshots.erase(vm_number, index)
        with self._transaction():
            self._store.apply(changes)

    def _memory(self, vm_number: int, snapshot: int, epoch: int, image_epoch: int) -> MemoryImage:
        if image_epoch <= epoch:
            raise InvalidInput(f"image_epoch: {image_epoch} must be higher than epoch {epoch}")
        return self._images.readable(MemoryImageKey(vm_number, snapshot=snapshot))

    def relink(
        self, vm_number: int, epoch: int, source: int, snapshot: int, volumes: Collection[int]
    ) -> None:
        """Let a linked clone read another image, at the epoch of the start that asks for it.

        Blocks of its own are discarded. Raises ``NotFound`` and ``Refused``.
        """
        self._locks.check(vm_number, epoch)
        changes = self.snapshots.relink(vm_number, self._image(source, snapshot, volumes))
        with self._transaction():
            self._store.apply(changes)

    # --- operations of channels

    def copied_bytes(self, order: CloneOrder) -> int:
        """Return the size of the blocks that an order has yet to copy. Raises ``NotFound``."""
        if order.linked:
            return 0
        image = self._image(order.source, order.snapshot, order.volumes)
        return self.snapshots.copied_bytes(order.vm_numbers, image)

    def clone(self, order: CloneOrder) -> None:
        """Make the volumes of clones, for all VMs or none, in a transaction of the store.

        Raises ``NotFound``, ``Refused``, ``InvalidInput`` and ``DatastoreFull``.
        """
        image = self._image(order.source, order.snapshot, order.volumes)
        memory: dict[int, MemoryImage] = {}
        for vm_number, epoch, image_epoch in self._rows(order):
            if self._locks.epoch(vm_number) > epoch:
                raise Refused(f"VM {vm_id(vm_number)} was abandoned at epoch {epoch}; use a new VM")
            if image_epoch:
                memory[vm_number] = self._memory(order.source, order.snapshot, epoch, image_epoch)
        changes = self.snapshots.clone(
            order.vm_numbers,
            image,
            datastore=order.datastore,
            linked=order.linked,
            with_data=order.with_data,
        )
        vm_numbers = np.array(order.vm_numbers, dtype=np.int64)
        raised = self._locks.fence(vm_numbers, np.array(order.epochs, dtype=np.int64), 0.0).raised
        self._locks.allow(vm_numbers)
        self._array_store.raise_epochs(
            list(zip(raised.vm_number.tolist(), raised.epoch.tolist(), strict=True))
        )
        self._array_store.add_volumes((each.vm_number, each.disk) for each in changes.created)
        self._store.apply(changes)
        for vm_number, _, image_epoch in self._rows(order):
            if image_epoch:
                self._images.assign(MemoryImageKey(vm_number, image_epoch), memory[vm_number])

    def _rows(self, order: CloneOrder) -> list[tuple[int, int, int]]:
        return list(zip(order.vm_numbers, order.epochs, order.image_epochs, strict=True))

    def _image(self, source: int, snapshot: int, volumes: Collection[int]) -> list[Layer]:
        """Return the layers of a snapshot for some volumes; for all if there are none."""
        image = self.snapshots.find(source, snapshot)
        return [
            layer for layer in image if not volumes or self.snapshots.index_of(layer) in volumes
        ]

    def read(self, node: Node, from_offset: int, at_most: int) -> list[StoredBlock]:
        """Return blocks that can be read through a layer, in the order of their offsets."""
        return self._store.blocks(chain(node), from_offset, at_most)

    def read_changes(
        self, layer: Node, since: Layer, from_offset: int, at_most: int
    ) -> list[StoredBlock]:
        """Return blocks that were written between two snapshots of a volume.

        Raises ``Refused`` if the later one does not come from the earlier one.
        """
        nodes = written_since(layer, since)
        return self._store.blocks(nodes, from_offset, at_most)

    # --- consequences of other operations

    def raised(self, epochs: Sequence[tuple[int, int]]) -> None:
        """Forget dropped numbers of VMs whose epochs rose: older requests are refused anyway."""
        if self.snapshots:
            self._store.forget_dropped(self.snapshots.forget_dropped(vm for vm, _ in epochs))

    def check_unused(self, vm_numbers: Collection[int]) -> None:
        """Raise ``Refused`` if clones that are not among these VMs read their snapshots."""
        if self.snapshots:
            self.snapshots.check_unused(vm_numbers)

    def delete(self, vm_numbers: Sequence[int]) -> None:
        """Delete the layers of VMs, before their volumes and in the same transaction."""
        if self.snapshots:
            self._store.forget_dropped(vm_numbers)
            for vm_number in vm_numbers:
                self._store.delete(self.snapshots.delete(vm_number))
