"""Read-only view of an array, for invariants and tests in the same thread."""

from __future__ import annotations

import hashlib
import math
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from cluster.roles.storage.block_store import Piece
from cluster.roles.storage.controller import Controller
from cluster.roles.storage.guest_loads import GuestLoads
from cluster.roles.storage.store import ArrayStore, Write
from cluster.roles.storage.write_order import Sender
from fusion.arrays import Ints
from fusion.base.volume_id import VolumeId
from fusion.storage.attachments import Attachment
from fusion.storage.blocks import Blocks
from fusion.storage.datastores import DatastoreUse
from fusion.storage.image_use import DatastoreImages
from fusion.storage.layers import FIRST_HIDDEN, Layer, Node, chain, visible
from fusion.storage.load_sharing import Wanted
from fusion.storage.memory_images import MemoryImageKey
from fusion.storage.reservations import ReservationCommand
from fusion.storage.shared_volumes import SharedVolume
from fusion.storage.volumes import Volume
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.guest.block_ranges import StoredBlock, appended_entry
from fusion.vms.guest.ledger import EntrySet


class LinkedVolume(NamedTuple):
    """Volume that reads a snapshot of another VM, which is 0 if that was deleted."""

    volume: int  # its index
    source: int  # VM with the snapshot
    snapshot: int
    own: frozenset[int]  # offsets of the blocks that the VM has written itself


class Content(NamedTuple):
    """Blocks of a volume, their appended entries, and the data of all others by offset."""

    blocks: Blocks
    entries: EntrySet
    others: dict[int, bytes]

    def digest(self) -> bytes:
        """Return a hash that does not depend on which blocks are folded."""
        entries = [(client, self.entries.runs(client)) for client in self.entries.clients()]
        return hashlib.sha256(
            repr((list(self.blocks.runs()), entries, self.others)).encode()
        ).digest()


class ArrayInspection:
    """Read-only view of an array."""

    def __init__(self, controller: Controller, store: ArrayStore, load: GuestLoads) -> None:
        self._controller = controller
        self._load = load
        self._store = store

    def epoch(self, vm_number: int) -> int:
        """Return the only epoch at which the VM's volumes can be used, 0 if there was none yet."""
        return self._controller.locks.epoch(vm_number)

    def epochs(self) -> tuple[Ints, Ints]:
        """Return the numbers of all VMs in this array, and their epochs. Shapes [N]."""
        return self._controller.locks.epochs()

    def disk_loads(self, now_s: float = -math.inf) -> Wanted:
        """Return the disk loads of guests as their hosts reported them, unless they have ended."""
        return self._load.columns(now_s)

    def wanted_operations_s(self) -> float:
        """Return the operations per second that guests wanted at the last division of capacity."""
        return self._load.wanted

    def follow(self, written: Callable[[Sequence[Write]], None]) -> None:
        """Call ``written`` with all writes as soon as they took effect."""
        self._controller.written.follow(written)

    def drop_followers(self) -> None:
        """Report no more writes: another node has taken over, so these will be undone."""
        self._controller.written.clear()
        self._controller.shared.executed.clear()

    def follow_reservations(
        self, carried_out: Callable[[Sender, ReservationCommand, SharedVolume], None]
    ) -> None:
        """Call ``carried_out`` with all reservation commands as soon as they took effect."""
        self._controller.shared.executed.follow(carried_out)

    def reservation_commands(self) -> int:
        """Return the number of those that took effect since the array started."""
        return self._controller.shared.commands

    def shared(self) -> Mapping[VolumeId, SharedVolume]:
        """Return attachments and reservations of the volumes that VMs share, or have shared."""
        return self._controller.shared.volumes.by_id

    def is_shared(self, vm_number: int, index: int) -> bool:
        return self._controller.shared.volumes.at(vm_number, index) is not None

    def attachment_at(self, vm_number: int, index: int) -> int | None:
        """Return the number of the attachment by which a VM has a volume."""
        shared = self._controller.shared.volumes.at(vm_number, index)
        if shared is not None:
            return shared.members[vm_number].number
        volume = self._controller.volumes.get(vm_number, index)
        return None if volume is None else volume.attachment

    def has_volume(self, vm_number: int, index: int) -> bool:
        return self._controller.volumes.get(vm_number, index) is not None

    def entries(self, index: int) -> list[tuple[int, bytes]]:
        """Return the data of all blocks on the ``index``-th volumes, each after its VM's number.

        Raises if the array is dead.
        """
        return [
            (volume.owner, block.data)
            for volume in self._attached_at(index)
            for block in self._controller.history.read(volume, 0, MAX_SIZE_BYTES)
        ]

    def ledgers(self, index: int) -> dict[int, EntrySet]:
        """Return the appended entries among them by VM; that takes no longer after a week."""
        pieces = self._controller.pieces
        return {volume.owner: EntrySet(pieces(volume)) for volume in self._attached_at(index)}

    def ledger(self, volume_id: VolumeId) -> EntrySet | None:
        """Return the appended entries on a volume, ``None`` if it does not exist."""
        volume = self._controller.volumes.known(volume_id)
        return None if volume is None else EntrySet(self._controller.pieces(volume))

    def snapshot_content(self, vm_number: int, snapshot: int, index: int) -> Content:
        """Return the content of a volume in a snapshot. Raises ``NotFound``."""
        snapshots = self._controller.history.snapshots
        pieces = [
            piece
            for layer in snapshots.find(vm_number, snapshot)
            if snapshots.index_of(layer) == index
            for piece in self._controller.pieces(layer)
        ]
        return _content(pieces)

    def volume_digest(self, volume_id: VolumeId, snapshot: int = 0) -> bytes:
        """Return a hash of a volume, now or in a snapshot; empty if there is none."""
        layers = self._controller.history.snapshots.of_volume(volume_id) if snapshot else ()
        node: Node | None = next((layer for layer in layers if layer.snapshot == snapshot), None)
        if not snapshot:
            node = self._controller.volumes.known(volume_id)
        return b"" if node is None else _content(list(self._controller.pieces(node))).digest()

    def single_blocks(self, index: int) -> list[tuple[int, bytes]]:
        """Return the ``entries`` that are not folded, among them all that overwrite others."""
        return [
            (volume.owner, piece.data)
            for volume in self._attached_at(index)
            for piece in self._controller.pieces(volume)
            if isinstance(piece, StoredBlock)
        ]

    def _attached_at(self, index: int) -> list[Volume]:
        volumes = self._controller.volumes.all()
        return [volume for volume in volumes if volume.owner and volume.index == index]

    def offsets(self, vm_number: int, index: int) -> Collection[int]:
        """Return the offsets of the blocks on a volume; none if there is no such volume."""
        volume = self._controller.volumes.get(vm_number, index)
        if volume is None:
            return ()
        return volume.blocks.keys() if volume.parent is None else visible(volume).keys()

    def data(self, vm_number: int, index: int, offset: int) -> bytes | None:
        """Return the data of a block, or ``None``. Raises if the array is dead."""
        volume = self._controller.volumes.get(vm_number, index)
        if volume is None or (volume.parent is None and not volume.place):
            where = (vm_number, index) if volume is None else volume.id
            return self._store.data(*where, offset)
        blocks = self._controller.history.read(volume, offset, 1)
        return blocks[0].data if blocks and blocks[0].offset == offset else None

    def attachments(self) -> dict[VolumeId, Attachment]:
        """Return where each volume is attached; to VM 0 if it is free or shared."""
        return {
            volume.id: Attachment(volume.id, volume.owner, volume.index, volume.attachment)
            for volume in self._controller.volumes.all()
        }

    def volume_at(self, vm_number: int, index: int) -> VolumeId | None:
        """Return the identity of a volume of a VM."""
        volume = self._controller.volumes.get(vm_number, index)
        return None if volume is None else volume.id

    def volume_bytes(self) -> dict[str, int]:
        """Return the space that volumes take with their snapshots, by datastore."""
        allocated = self._controller.history.snapshots.allocated_bytes
        total = dict.fromkeys((each.name for each in self._controller.volumes.datastores), 0)
        for volume in self._controller.volumes.all():
            total[volume.disk.datastore] += allocated(volume)
        return total

    def volume_uses(self, ids: Sequence[VolumeId]) -> dict[VolumeId, int]:
        """Return the space that each of these volumes takes with its snapshots."""
        allocated = self._controller.history.snapshots.allocated_bytes
        return {volume.id: allocated(volume) for volume in self._controller.volumes.select(ids)}

    def snapshot_uses(self, vm_number: int) -> dict[int, int]:
        """Return the space of each snapshot of a VM, by number."""
        uses = self._controller.history.of_vm(vm_number)
        return {use.snapshot: use.stored_bytes for use in uses}

    def volume_snapshot_uses(self, ids: Sequence[VolumeId]) -> dict[int, int]:
        """Return the space of each snapshot of these single volumes, by number."""
        layers = self._controller.history.snapshots.layers(ids)
        return {
            layer.snapshot: layer.blocks.total_bytes
            for layer in layers
            if layer.alone and layer.snapshot
        }

    def snapshots(self, vm_number: int) -> list[int]:
        """Return the numbers of the snapshots of a VM."""
        numbers = self._controller.history.snapshots.of_vm(vm_number)
        return [number for number in numbers if number < FIRST_HIDDEN]

    def snapshot_data(self, vm_number: int, snapshot: int, index: int) -> dict[int, bytes]:
        """Return the data of a volume in a snapshot, by offset. Raises ``NotFound``."""
        history = self._controller.history
        layers = history.snapshots.find(vm_number, snapshot)
        return {
            block.offset: block.data
            for layer in layers
            if history.snapshots.index_of(layer) == index
            for block in history.read(layer, 0, MAX_SIZE_BYTES)
        }

    def volume_snapshots(self) -> list[tuple[VolumeId, int]]:
        """Return the snapshots of single volumes, each number after its volume."""
        return [
            (VolumeId(layer.vm_number, layer.disk.index), layer.snapshot)
            for layer in self._controller.history.snapshots.layers()
            if layer.alone and layer.snapshot
        ]

    def volume_blocks(self, volume_id: VolumeId) -> dict[int, bytes]:
        """Return the data of a volume by offset; nothing if it does not exist."""
        volume = self._controller.volumes.known(volume_id)
        blocks = [] if volume is None else self._controller.history.read(volume, 0, MAX_SIZE_BYTES)
        return {block.offset: block.data for block in blocks}

    def linked_volumes(self) -> Iterator[tuple[int, LinkedVolume]]:
        """Iterate over the volumes of linked clones, each after the number of its VM."""
        volumes = self._controller.volumes
        for volume in volumes.all():
            own: set[int] = set()
            for node in chain(volume) if volume.parent is not None else ():
                if isinstance(node, Layer) and (node.vm_number, node.disk.index) != volume.id:
                    source = volumes.known(VolumeId(node.vm_number, node.disk.index))
                    number = source.owner if source is not None else 0
                    linked = LinkedVolume(volume.index, number, node.snapshot, frozenset(own))
                    yield volume.owner, linked
                    break
                own.update(node.blocks.keys())

    def image_use(self) -> tuple[DatastoreImages, ...]:
        return self._controller.kept()

    def memory_images(self, vm_number: int) -> dict[int, dict[int, bytes] | None]:
        """Return the memory images of a VM by epoch: the data of their parts, or ``None`` if some
        are missing.
        """
        return self._controller.images.content(vm_number)

    def snapshot_memory(self, vm_number: int, snapshot: int) -> dict[int, bytes] | None:
        """Return the parts of the memory in a snapshot; ``None`` if some are missing."""
        images, key = self._controller.images, MemoryImageKey(vm_number, snapshot=snapshot)
        image = images.memories.of_vm(vm_number).get(key)
        if image is None or not image.whole:
            return None
        return {part: images.read(key, part).data for part in sorted(image.sizes)}

    def valid_images(self) -> dict[int, int]:
        """Return the VMs that have a complete memory image at their epoch, with that epoch."""
        images, valid = self._controller.images.memories, {}
        for vm_number in images.vms():
            epoch = self.epoch(vm_number)
            image = images.of_vm(vm_number).get(MemoryImageKey(vm_number, epoch))
            if image is not None and image.whole:
                valid[vm_number] = epoch
        return valid

    def is_filled(self, datastore: str) -> bool:
        """Return whether a fault fills a datastore. One that was full needs no ballast for that."""
        found = (each for each in self._controller.volumes.datastores if each.name == datastore)
        return any(each.ballast_bytes or each.is_filled_by_fault for each in found)

    def ballast_bytes(self, datastore: str) -> int:
        """Return the ballast that a fault put on a datastore; 0 if there is no such datastore."""
        found = self._controller.volumes.datastores
        return next((each.ballast_bytes for each in found if each.name == datastore), 0)

    def unowned_bytes(self, datastore: str) -> int:
        """Return the space that counts as allocated, and belongs to no VM."""
        found = self._controller.volumes.datastore(datastore)
        of_other_hosts = found.reserved_bytes + found.copied_bytes
        return found.ballast_bytes + found.other_bytes + found.gone_bytes + of_other_hosts

    def reserved_bytes(self, datastore: str) -> int:
        return self._controller.volumes.datastore(datastore).reserved_bytes

    def datastore_at(self, vm_number: int, index: int) -> str:
        """Return the datastore of a volume of a VM; empty if it is not here."""
        volume = self._controller.volumes.get(vm_number, index)
        return "" if volume is None else volume.disk.datastore

    def datastores(self, names: Sequence[str] = ()) -> tuple[DatastoreUse, ...]:
        return self._controller.volumes.use(names)


def _content(pieces: Sequence[Piece]) -> Content:
    blocks, others = Blocks(), {}
    for piece in pieces:
        if isinstance(piece, StoredBlock):
            blocks.put(piece.offset, piece.size_bytes)
            if appended_entry(piece.data) is None:
                others[piece.offset] = piece.data
        else:
            for run in piece.sizes():
                blocks.put_run(*run)
    return Content(blocks, EntrySet(pieces), others)
