"""Snapshots and contents of single volumes of an array, in step with its store."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from cluster.roles.storage.controller import Controller
from cluster.roles.storage.store import ArrayStore
from cluster.rpc.v1.volumes_pb2 import VolumeData
from fusion.base.volume_id import VolumeId
from fusion.errors import FusionError, NotFound, Refused
from fusion.storage.layers import Changes, chain, visible
from fusion.storage.memory_images import MemoryImage
from fusion.storage.volume_snapshots import VolumeSnapshots, clear, fill
from fusion.storage.volumes import Disk, Volume
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.guest.block_ranges import StoredBlock


class VolumeSnapshotUse(NamedTuple):
    """Snapshot of a single volume, with the bytes of its own blocks and of its growth."""

    snapshot: int
    stored_bytes: int


class VolumeContents:
    """Synchronous operations on what volumes contain. Each raises ``NotFound`` for an unknown one.

    Changes are durable on return, except for those of ``write``, which needs a transaction.
    """

    def __init__(self, controller: Controller, store: ArrayStore) -> None:
        self._volumes = controller.volumes
        self._history = controller.history
        self._memories = controller.images.memories
        self._snapshots = VolumeSnapshots(self._history.snapshots)
        self._snapshots.load(store.layers.last())
        self._store = store

    # --- snapshots

    def all(self, ids: Sequence[VolumeId] = ()) -> list[VolumeSnapshotUse]:
        """Return the snapshots of the single volumes ``ids``, or of all if it is empty."""
        return [
            VolumeSnapshotUse(layer.snapshot, layer.stored_bytes)
            for layer in self._history.snapshots.layers(ids)
            if layer.alone and layer.snapshot
        ]

    def take(self, volume_id: VolumeId, snapshot: int) -> None:
        """Take a snapshot of a volume. Raises ``Refused`` if a later one was taken or dropped."""
        volume = self._find(volume_id)
        changes = self._snapshots.take(volume, snapshot)
        with self._store.transaction():
            self._store.layers.apply(changes)
            self._store.layers.raise_last(volume_id, self._snapshots.last(volume_id))

    def drop(self, volume_id: VolumeId, snapshot: int) -> None:
        """Delete a snapshot, and refuse its number from now on."""
        volume = self._volumes.known(volume_id)
        if volume is None:
            return  # its snapshots went with it
        changes = self._snapshots.drop(volume, snapshot)
        with self._store.transaction():
            self._store.layers.apply(changes)
            self._store.layers.raise_last(volume_id, self._snapshots.last(volume_id))

    def forget(self, volume: Volume) -> None:
        """Delete the snapshots of a volume that is deleted, in the same transaction."""
        self._history.snapshots.delete_layers(volume)
        self._snapshots.forget(volume.id)
        self._store.layers.delete([volume.id])

    def bar(self, volume_id: VolumeId) -> None:
        """Refuse all requests for a deleted volume, within a transaction.

        A request to create it may still be on its way. Its number may be that of a VM, whose epochs
        are not concerned.
        """
        self._snapshots.load([(volume_id, MAX_SIZE_BYTES)])
        self._store.layers.raise_last(volume_id, MAX_SIZE_BYTES)

    def check_creatable(self, volume_id: VolumeId) -> None:
        """Raise ``Refused`` if a volume was deleted."""
        if self._snapshots.last(volume_id) == MAX_SIZE_BYTES:
            raise Refused(f"volume {volume_id} was deleted")

    # --- contents

    def count_data(self, volume_id: VolumeId, snapshot: int) -> VolumeData:
        """Return the data that a volume has now, or in a snapshot; none if either is gone."""
        snapshots, volume = self._history.snapshots, self._volumes.known(volume_id)
        layer = snapshots.layer_in(volume_id, snapshot)
        node = layer if snapshot else volume
        if volume is None or node is None:
            return VolumeData()
        data_bytes = snapshots.data_in(node)
        own = [it.grown_bytes for it in chain(volume) if it.vm_number == volume.vm_number]
        return VolumeData(
            data_bytes=data_bytes,
            own_bytes=min(volume.data_bytes + sum(own), data_bytes),
            merge_bytes=layer.merge_bytes if layer else 0,
        )

    def set_data(self, volume_id: VolumeId, snapshot: int, size_bytes: int) -> None:
        """Give data to a volume, or to the template in ``snapshot``. Raises ``DatastoreFull``."""
        if not snapshot:
            volume = self._find(volume_id)
            volume.set_data(size_bytes)
            with self._store.transaction():
                self._store.layers.write_counts([volume])
        elif layer := self._history.snapshots.layer_in(volume_id, snapshot):
            layer.set_copy(size_bytes)
            with self._store.transaction():
                self._store.layers.apply(Changes(written={layer: None}))

    def size_bytes(self, volume_id: VolumeId, snapshot: int) -> int:
        """Return the size of all blocks that a volume has in a snapshot."""
        return visible(self._snapshots.find(self._find(volume_id), snapshot)).total_bytes

    def read(
        self, volume_id: VolumeId, snapshot: int, from_offset: int, at_most: int
    ) -> list[StoredBlock]:
        """Return blocks that a volume has in a snapshot, in the order of their offsets."""
        layer = self._snapshots.find(self._find(volume_id), snapshot)
        return self._history.read(layer, from_offset, at_most)

    def clear(self, volume_id: VolumeId, number: int, data_bytes: int = 0) -> None:
        """Delete the content of a free volume, which then takes that of ``number``, with its data.

        Raises ``Refused`` if it is attached, has snapshots, or has had a later number, and
        ``DatastoreFull``.
        """
        volume = self._find(volume_id)
        if not volume.owner and volume.attachment == number:
            return
        if number < volume.attachment:
            raise Refused(f"volume {volume_id} has already reached attachment {volume.attachment}")
        if volume.disk.thin:
            volume.datastore.check_room(data_bytes - volume.data_bytes)
        freed = clear(volume)
        volume.set_data(data_bytes)
        self._volumes.place(volume, 0, 0, number)
        with self._store.transaction():
            self._store.layers.free([freed])
            self._store.layers.write_counts([volume])
            self._store.attachments.write(volume)

    def write(self, volume_id: VolumeId, number: int, blocks: Sequence[StoredBlock]) -> None:
        """Write blocks to a volume that was cleared by ``number``, within a transaction.

        Raises ``Refused``, ``InvalidInput`` and ``DatastoreFull``.
        """
        volume = self._find(volume_id)
        fill(volume, number, {block.offset: block.size_bytes for block in blocks})
        self._store.fill(volume_id, blocks)

    def lacked_bytes(self, volume_id: VolumeId) -> int:
        """Return the size of the blocks that a linked clone reads from its image."""
        return self._history.snapshots.lacked_bytes(self._find(volume_id))

    def unlink(self, volume_id: VolumeId) -> None:
        """Give a linked clone all blocks that it reads from its image, within a transaction.

        Raises ``Refused`` if it has snapshots, and ``DatastoreFull``.
        """
        self._store.layers.apply(self._history.snapshots.unlink(self._find(volume_id)))

    # --- places

    def moved_bytes(self, volume_id: VolumeId, datastore: str) -> int:
        """Return the size of what has to be moved to a datastore; unwritten space takes no time."""
        volume = self._find(volume_id)
        if volume.disk.datastore == datastore:
            return 0
        layers = self._history.snapshots.of_volume(volume_id)
        image_bytes = sum(image.stored_bytes for image in self._images_with(volume))
        layer_bytes = sum(layer.blocks.total_bytes for layer in layers)
        return volume.blocks.total_bytes + layer_bytes + image_bytes

    def _images_with(self, volume: Volume) -> list[MemoryImage]:
        """Return the memory images that lie beside ``volume``, if it is the first of its VM."""
        if not volume.owner or self._volumes.of_vm(volume.owner)[0] is not volume:
            return []
        images = dict.fromkeys(self._memories.of_vm(volume.owner).values())
        return [image for image in images if image.datastore is volume.datastore]

    def move(self, volume_id: VolumeId, number: int, datastore: str) -> None:
        """Move a volume to another datastore of the array, within a transaction.

        Memory images of its VM go with a first one. Raises ``Refused`` for an earlier number,
        ``InvalidInput`` and ``DatastoreFull``.
        """
        volume = self._find(volume_id)
        if volume.disk.datastore == datastore:
            return
        if number <= self._snapshots.last(volume_id):
            raise Refused(f"volume {volume_id} has since been moved again")
        self.relocate(volume, datastore)
        self._snapshots.raise_last(volume_id, number)
        self._store.layers.raise_last(volume_id, number)

    def space_bytes(self, volume: Volume) -> int:
        """Return the space that ``relocate`` takes."""
        image_bytes = sum(image.stored_bytes for image in self._images_with(volume))
        return self._history.snapshots.allocated_bytes(volume) + image_bytes

    def relocate(self, volume: Volume, datastore: str) -> None:
        """Do as ``move``, for a caller that rules out late requests itself."""
        images, after = self._images_with(volume), self._volumes.datastore(datastore)
        image_bytes = sum(image.stored_bytes for image in images)
        after.take(image_bytes, waits=False)
        try:
            self._history.snapshots.move(volume, datastore)
        except FusionError:
            after.take(-image_bytes)
            raise
        for image in images:
            image.datastore.take(-image.stored_bytes)
            image.datastore = after
            self._store.images.write(image.number, datastore, image.total_parts, ())
        self._store.move_volume(volume.id, datastore)

    def receive(self, volume_id: VolumeId, number: int, disk: Disk) -> None:
        """Create a volume that comes from another array, for content of ``number``.

        Raises ``Refused`` if it has left since, ``InvalidInput`` and ``DatastoreFull``.
        """
        volume = self._volumes.known(volume_id)
        if volume is not None and volume.attachment == number:
            return
        if volume is not None or number <= self._snapshots.last(volume_id):
            raise Refused(f"volume {volume_id} is already here, or has since been moved away")
        volume = self._volumes.receive(volume_id, disk, number)
        self._snapshots.raise_last(volume_id, number)
        with self._store.transaction():
            self._store.add_volumes([(volume_id.number, disk)])
            self._store.attachments.write(volume)
            self._store.layers.raise_last(volume_id, number)

    def release(self, volume_id: VolumeId, number: int) -> int:
        """Delete a volume that another array has now; return the VM that had it, or 0."""
        volume = self._volumes.known(volume_id)
        if volume is not None and volume.attachment > number:
            raise Refused(f"volume {volume_id} has since reached attachment {volume.attachment}")
        owner = 0 if volume is None else volume.owner
        last = max(number, self._snapshots.last(volume_id))
        with self._store.transaction():
            if volume is not None:
                self._store.delete_each([volume])
                self.forget(volume)
            self._store.layers.raise_last(volume_id, last)
        self._snapshots.load([(volume_id, last)])
        if volume is not None:
            self._volumes.place(volume, 0, 0, number)
            self._volumes.delete_free(volume)
        return owner

    def _find(self, volume_id: VolumeId) -> Volume:
        volume = self._volumes.known(volume_id)
        if volume is None:
            raise NotFound(f"volume {volume_id} not found on this array")
        return volume
