"""Controller of an array: volumes, locks and heartbeats, in step with the store."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import islice

import numpy as np

from cluster.roles.storage.block_store import Piece
from cluster.roles.storage.layer_store import stored_at
from cluster.roles.storage.memory_image_controller import MemoryImageController
from cluster.roles.storage.shared_controller import SharedController
from cluster.roles.storage.snapshot_controller import SnapshotController
from cluster.roles.storage.store import ArrayStore, Write
from cluster.roles.storage.write_order import Sender, WriteOrder
from cluster.runtime.hooks import Event
from cluster.runtime.log import Logger
from fusion.arrays import Ints
from fusion.errors import DatastoreFull, FusionError, InvalidInput, Refused
from fusion.spec import ArraySpec
from fusion.storage.blocks import Blocks
from fusion.storage.heartbeats import HeartbeatRegion
from fusion.storage.image_use import DatastoreImages, images_on
from fusion.storage.layers import Node, chain
from fusion.storage.locks import EpochRaise, HandOver, Locks, LockTransfer
from fusion.storage.snapshots import Snapshots
from fusion.storage.volumes import Disk, Volume, Volumes
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.guest.block_ranges import StoredBlock
from fusion.vms.states import vm_id

log = Logger(__name__)


class Controller:
    """Synchronous operations of an array. All changes are durable on return."""

    def __init__(self, spec: ArraySpec, lease_s: float, up_s: float, store: ArrayStore) -> None:
        self.volumes = Volumes(spec.name, spec.datastores)
        self.locks = Locks(lease_s, up_s)
        self.heartbeats = HeartbeatRegion()
        self.refused = 0  # writes, opens, renewals and hand-overs of barred epochs
        #: Called with writes as soon as they took effect.
        self.written = Event[[Sequence[Write]]]()
        #: Called with the VMs whose epochs rose: their volumes have a new owner, or none.
        self.epochs_raised = Event[[Collection[int]]]()
        self._store = store
        snapshots = Snapshots(self.volumes)
        self.images = MemoryImageController(self.volumes, snapshots, self.locks, store)
        self.history = SnapshotController(snapshots, self.locks, store, self.images)
        self.shared = SharedController(self.volumes, self.locks, store, self._count_refusal)
        self._order = WriteOrder()

    def load(self) -> None:
        """Load the content of the store. Raises ``NotFound`` if one of its datastores is gone."""
        blocks: defaultdict[tuple[int, int], Blocks] = defaultdict(Blocks)
        for where, offset, size_bytes, count in self._store.content.sizes():
            blocks[where].put_run(offset, size_bytes, count)
        layers = self._store.layers.load()
        released_bytes = self._store.used_data.by_origin()
        for datastore in self.volumes.datastores:
            datastore.release_other(released_bytes.get(datastore.name, 0))
        for vm_number, disk in self._store.volumes():
            position = self._store.layers.position_of(vm_number, disk.index)
            self.volumes.restore(vm_number, disk, blocks.get((vm_number, position)))
        self.volumes.place_all(self._store.attachments.load())
        self.history.load(layers, blocks)
        self._store.shared.load(self.shared.volumes)
        self.locks.allow(_column(list({**dict.fromkeys(self.volumes), **self.volumes.shares})))
        epochs = self._store.epochs()
        self.locks.recall(
            _column([vm for vm, _ in epochs]), _column([epoch for _, epoch in epochs])
        )
        self.images.load()

    def kept(self) -> tuple[DatastoreImages, ...]:
        """Return the images on each datastore; safe in any thread."""
        return images_on(self.volumes, self.history.snapshots, self.images.memories)

    # --- requests of the VRM

    def create(self, wanted: Mapping[int, Sequence[Disk]]) -> dict[int, FusionError]:
        """Make volumes by VM number, all of a VM or none; return the reasons for refusals."""
        refusals: dict[int, FusionError] = {}
        fresh: list[tuple[int, Disk]] = []
        for vm_number, disks in wanted.items():
            try:
                made = self.volumes.create(vm_number, disks)
            except FusionError as refusal:
                refusals[vm_number] = refusal
                log.warning("volumes refused", vm=vm_id(vm_number), reason=str(refusal))
            else:
                fresh.extend((vm_number, disk) for disk in made)
        if fresh:
            with self._store.transaction():
                self._store.add_volumes(fresh)
                self._store.used_data.add(fresh)
            self.locks.allow(_column([vm_number for vm_number, _ in fresh]))
        return refusals

    def delete(self, vm_numbers: Sequence[int]) -> None:
        """Delete the volumes of VMs; VMs without volumes are no error. Shared ones are detached.

        Raises ``Refused`` if linked clones of other VMs read them.
        """
        there = [number for number in dict.fromkeys(vm_numbers) if number in self.volumes]
        members = [number for number in dict.fromkeys(vm_numbers) if number in self.volumes.shares]
        if there:
            self.history.check_unused(there)
        if members:
            with self._store.transaction():
                self.shared.leave_all(members)
            self.forbid_unless_present(members)
        if not there:
            return
        with self._store.transaction():
            if self.volumes.moved:
                self._store.delete_each([each for vm in there for each in self.volumes.of_vm(vm)])
            else:
                self._store.delete_volumes(there)
            self.images.drop_all(there)
            self.history.delete(there)
        self.locks.forbid(_column(there))
        for number in there:
            self.volumes.delete(number)

    def forbid_unless_present(self, vm_numbers: Sequence[int]) -> None:
        """Let no host open those of some VMs that have no volume here any more."""
        volumes = self.volumes
        gone = [vm for vm in vm_numbers if vm and vm not in volumes and vm not in volumes.shares]
        if gone:
            self.locks.forbid(_column(gone))

    def fence(self, vm_number: Ints, epoch: Ints, now_s: float) -> list[float]:
        """Bar older epochs; return the longest remaining time of their leases, by VM."""
        fenced = self.locks.fence(vm_number, epoch, now_s)
        self._store_epochs(fenced.raised)
        remaining_s: list[float] = fenced.remaining_s.tolist()
        return remaining_s

    # --- requests of hosts

    def claim(self, vm_number: Ints, epoch: Ints, now_s: float) -> LockTransfer:
        """Open or renew volumes; return the result, with the VMs that are barred."""
        taken = self.locks.take(vm_number, epoch, now_s)
        self._store_epochs(taken.raised)
        self.refused += len(taken.barred)
        return taken

    def hand_over(self, vm_number: int, from_epoch: int, to_epoch: int, now_s: float) -> HandOver:
        """Change the epoch of a VM if it is ``from_epoch``; see ``Locks.hand_over``.

        It is not granted if that would make an incomplete memory image valid.
        """
        if self.images.lacks_parts(vm_number, to_epoch):
            epoch = self.locks.epoch(vm_number)
            log.warning("memory image lacks parts", vm=vm_id(vm_number), epoch=to_epoch)
            return HandOver(False, epoch, EpochRaise(_column([]), _column([])))
        outcome = self.locks.hand_over(vm_number, from_epoch, to_epoch, now_s)
        self._store_epochs(outcome.raised)
        self.refused += not outcome.granted
        return outcome

    def write_in_order(self, write: Write, order: int) -> None:
        """Store ``write``, unless that would undo a write with a later ``order``."""
        if not (write.blocks or order):  # the sync of a real program
            self._volume(write.vm_number, write.volume, write.epoch, write.attachment)
            self._store.content.write_nothing(write.vm_number)
        elif self.shared.concerns(write.vm_number, write.volume, write.attachment):
            self.shared.write(write, order, self.write)
        else:
            self._order.apply(write, order, self.write)

    def write(self, write: Write) -> None:
        """Write blocks, all or none, within a transaction of the store.

        Raises ``NotFound``, ``Refused`` for a barred epoch or an attachment that has ended,
        ``ReservationConflict``, ``InvalidInput`` and ``DatastoreFull``.
        """
        volume = self._allocate(write)
        if volume.owner:
            self._commit([write])
        else:
            self._store.fill(volume.id, write.blocks)
            self.written([write])

    def write_each(self, writes: Iterable[Write]) -> list[int]:
        """Carry out the valid ones of ``writes``; return the VMs whose writes were refused."""
        admitted: list[Write] = []
        refused: list[int] = []
        for write in writes:
            try:
                self._allocate(write)
            except FusionError:
                refused.append(write.vm_number)
            else:
                admitted.append(write)
        if admitted:
            self._commit(admitted)
        return refused

    def _allocate(self, write: Write) -> Volume:
        """Check a write and allocate its space, or raise; return its volume."""
        vm_number, index, epoch, blocks, attachment = write
        volume = self._volume(vm_number, index, epoch, attachment)
        if not volume.owner:
            self.shared.check_access(volume.id, vm_number, writes=True)
        sizes: dict[int, int] = {}
        for offset, size_bytes, data in blocks:
            if len(data) > size_bytes:
                raise InvalidInput(
                    f"the block at {offset} has {len(data)} bytes of data, but its size is only "
                    f"{size_bytes}"
                )
            sizes[offset] = size_bytes
        if volume.datastore.stops_writes:
            raise DatastoreFull(f"pool {volume.datastore.name} is too full to accept writes")
        unneeded = volume.write(sizes)
        if unneeded:
            self._store.layers.free(unneeded)
        return volume

    def _commit(self, writes: Sequence[Write]) -> None:
        self._store.write(writes)
        self.written(writes)

    def read(
        self,
        vm_number: int,
        index: int,
        epoch: int,
        from_offset: int,
        at_most: int,
        *,
        attachment: int = 0,
    ) -> list[StoredBlock]:
        """Return blocks in the order of their offsets.

        Raises ``NotFound``, ``Refused`` and ``ReservationConflict``.
        """
        volume = self._readable(vm_number, index, epoch, attachment)
        return self.history.read(volume, min(from_offset, MAX_SIZE_BYTES), at_most)

    def read_folded(self, reader: Sender, from_offset: int, at_most: int) -> list[Piece]:
        """Return blocks by offset, folded ones as ranges, so that old ledgers take no longer."""
        volume = self._readable(*reader[:4])
        return list(islice(self.pieces(volume, min(from_offset, MAX_SIZE_BYTES)), at_most))

    def _readable(self, vm_number: int, index: int, epoch: int, attachment: int) -> Volume:
        volume = self._volume(vm_number, index, epoch, attachment)
        if not volume.owner:
            self.shared.check_access(volume.id, vm_number, writes=False)
        return volume

    def pieces(self, node: Node, from_offset: int = 0) -> Iterator[Piece]:
        """Yield what can be read through a volume or a layer, folded as it is stored."""
        return self._store.content.pieces([stored_at(each) for each in chain(node)], from_offset)

    def _volume(self, vm_number: int, index: int, epoch: int, attachment: int) -> Volume:
        """Return a volume that may be used at ``epoch``, by the attachment of that number."""
        if self.shared.concerns(vm_number, index, attachment):
            self.shared.member(Sender(vm_number, index, epoch, attachment))
            return self.volumes.find(vm_number, index)
        volume = self.volumes.find(vm_number, index)
        try:
            self.locks.check(vm_number, epoch)
            if volume.attachment != attachment:
                raise Refused(
                    f"volume {index} of VM {vm_id(vm_number)} has attachment {volume.attachment} "
                    f"here; attachment {attachment} has ended"
                )
        except FusionError:
            self.refused += 1
            raise
        return volume

    def _count_refusal(self) -> None:
        self.refused += 1

    def _store_epochs(self, raised: EpochRaise) -> None:
        if not len(raised.vm_number):
            return
        epochs = list(zip(raised.vm_number.tolist(), raised.epoch.tolist(), strict=True))
        with self._store.transaction():
            self._store.raise_epochs(epochs)
            self.images.drop_older(epochs)
            self.history.raised(epochs)
        self.epochs_raised([vm_number for vm_number, _ in epochs])


def _column(numbers: Sequence[int]) -> Ints:
    return np.array(numbers, dtype=np.int64)
