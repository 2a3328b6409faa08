"""Volumes that are attached to VMs and detached from them, in step with locks and store."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.storage.controller import Controller
from cluster.roles.storage.store import ArrayStore
from cluster.roles.storage.volume_contents import VolumeContents
from fusion.base.volume_id import VolumeId
from fusion.errors import InvalidInput, Refused
from fusion.storage.attachments import Attachment, Attachments
from fusion.storage.volumes import Disk
from fusion.vms.states import vm_id


class VolumeUse(NamedTuple):
    """Space that a volume takes, with its snapshots."""

    id: VolumeId
    allocated_bytes: int


class VolumeController:
    """Synchronous operations on volumes by their identity. All changes are durable on return."""

    def __init__(self, controller: Controller, store: ArrayStore) -> None:
        self._controller = controller
        self._locks = controller.locks
        self._snapshots = controller.history.snapshots
        self._volumes = controller.volumes
        self._attachments = Attachments(controller.volumes)
        self._store = store
        #: Snapshots of single volumes, and what they contain.
        self.contents = VolumeContents(controller, store)

    def all(self, ids: Sequence[VolumeId] = ()) -> list[VolumeUse]:
        """Return the space of the volumes ``ids``, or of all if it is empty."""
        return [
            VolumeUse(volume.id, self._snapshots.allocated_bytes(volume))
            for volume in self._volumes.select(ids)
        ]

    def create(self, volume_id: VolumeId, disk: Disk) -> None:
        """Create a volume that no VM has.

        Raises ``InvalidInput``, ``DatastoreFull``, and ``Refused`` for one that was deleted.
        """
        if volume_id.place or not volume_id.number:
            raise InvalidInput(f"volume {volume_id} belongs to a VM; create it with that VM")
        self.contents.check_creatable(volume_id)
        volume = self._attachments.create(volume_id, disk)
        if volume is not None:
            with self._store.transaction():
                self._store.add_volumes([(volume_id.number, disk)])
                self._store.attachments.write(volume)

    def delete(self, volume_id: VolumeId) -> None:
        """Delete a volume that no VM has, whether it exists or not, and bar its identity.

        Raises ``Refused`` if a VM has it.
        """
        volume = self._volumes.known(volume_id)
        if volume is not None and volume.owner:
            raise Refused(f"volume {volume_id} is attached to VM {vm_id(volume.owner)}")
        self._controller.shared.check_unshared(volume_id)
        with self._store.transaction():
            self._controller.shared.forget(volume_id)
            if volume is not None:
                self._store.delete_each([volume])
                self.contents.forget(volume)
            self.contents.bar(volume_id)
        if volume is not None:
            self._volumes.delete_free(volume)

    def attach(self, wanted: Attachment, epoch: int, now_s: float) -> None:
        """Attach a volume to a VM at its current epoch.

        Raises ``NotFound``, ``InvalidInput``, and ``Refused`` for barred epochs and attachments.
        """
        vm_number = wanted.vm_number
        if epoch < self._locks.epoch(vm_number):
            self._locks.check(vm_number, epoch)
        self._controller.shared.check_unshared(wanted.volume)
        volume = self._attachments.attach(wanted)
        if volume is None:
            return
        self._raise_epoch(vm_number, epoch, now_s)
        self._locks.allow(np.array([vm_number], dtype=np.int64))
        with self._store.transaction():
            self._store.attachments.write(volume)

    def join(self, wanted: Attachment, epoch: int, now_s: float) -> None:
        """Attach a shared volume to a VM at its current epoch; other VMs keep it."""
        vm_number = wanted.vm_number
        if epoch < self._locks.epoch(vm_number):
            self._locks.check(vm_number, epoch)
        self._controller.shared.join(wanted)
        self._raise_epoch(vm_number, epoch, now_s)
        self._locks.allow(np.array([vm_number], dtype=np.int64))

    def detach(self, volume_id: VolumeId, number: int) -> None:
        """End an attachment, whether it has begun or not; the volume leaves the VM's snapshots.

        Raises ``NotFound``, and ``Refused`` for linked clones and their images.
        """
        volume = self._attachments.find(volume_id)
        if self._attachments.is_over(volume, number):
            return
        owner, index = volume.owner, volume.index
        if owner and volume.attachment != number:
            raise Refused(f"volume {volume_id} has attachment {volume.attachment}, not {number}")
        changes = self._snapshots.release(volume)
        self._attachments.detach(volume, number)
        with self._store.transaction():
            self._store.layers.apply(changes)
            self._store.attachments.write(volume, (owner, index))
        self._controller.forbid_unless_present([owner])

    def release(self, volume_id: VolumeId, number: int) -> None:
        """Delete a volume that another array has now. Raises ``Refused`` if it came back since."""
        self._controller.shared.check_unshared(volume_id)
        self._controller.forbid_unless_present([self.contents.release(volume_id, number)])

    def resize(self, volume_id: VolumeId, size_bytes: int) -> None:
        """Enlarge a volume. Raises ``NotFound``, ``Refused`` and ``DatastoreFull``."""
        volume = self._attachments.find(volume_id)
        self._snapshots.resize(volume, size_bytes)
        with self._store.transaction():
            self._store.resize_volume(volume_id, size_bytes)

    def _raise_epoch(self, vm_number: int, epoch: int, now_s: float) -> None:
        if epoch > self._locks.epoch(vm_number):
            numbers, epochs = np.array([[vm_number], [epoch]], dtype=np.int64)
            self._controller.fence(numbers, epochs, now_s)
