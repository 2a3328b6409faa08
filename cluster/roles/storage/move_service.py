"""gRPC service of an array for hosts that copy a volume of a running VM to another array."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from functools import partial

from cluster.roles.storage.channels import Channels
from cluster.roles.storage.controller import Controller
from cluster.roles.storage.store import Write
from cluster.rpc.errors import unary
from cluster.rpc.v1 import storage_pb2, volume_moves_pb2_grpc
from cluster.rpc.v1 import volume_moves_pb2 as pb
from cluster.runtime.clock import Clock
from cluster.telemetry.metrics.storage import Operation, OperationCounts
from fusion.base.volume_id import VolumeId
from fusion.errors import NotFound, Refused
from fusion.storage.changed_blocks import ChangedBlocks
from fusion.storage.volumes import Volume
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.guest.block_ranges import StoredBlock

#: Most blocks in one answer, and their size unless it is a single one. Operations of guests may
#: wait for the transfer.
BLOCKS_PER_READ = 256
BYTES_PER_READ = 1 << 20

#: Time without a request after which a host has given up its copy, in leases.
ABANDONED = 10


@dataclass(slots=True, eq=False)
class _Tracked:
    """Volume whose changes are noted for the move of that number."""

    volume: Volume
    move: int
    since_s: float
    read_s: float
    changed: ChangedBlocks = field(default_factory=ChangedBlocks)


class MoveService(volume_moves_pb2_grpc.ArrayMovesServicer):
    """Notes and returns changed blocks at the old place of a volume, and writes them at the new.

    The notes take no room on the datastore, which may be full. They end with the epoch of the VM.
    """

    def __init__(
        self,
        controller: Controller,
        channels: Channels,
        counts: OperationCounts,
        clock: Clock,
        *,
        lease_s: float,
    ) -> None:
        self._controller = controller
        self._channels = channels
        self._counts = counts
        self._clock = clock
        self._abandoned_s = ABANDONED * lease_s
        self._tracked: dict[VolumeId, _Tracked] = {}
        self._orders: dict[tuple[int, int], tuple[int, int]] = {}  # attachment and last order
        self._follows = False

    # --- the old place

    @unary
    async def TrackChanges(self, request: pb.TrackChangesRequest) -> pb.TrackChangesReply:
        volume_id, now_s = VolumeId(request.volume.number, request.volume.index), self._clock.now()
        volume = self._controller.volumes.known(volume_id)
        if volume is None:
            raise Refused(f"volume {volume_id} not found on this array")
        tracked = self._tracked.get(volume_id)
        if tracked is not None and tracked.move > request.move:
            raise Refused(f"volume {volume_id} has a later move than {request.move}")
        if tracked is None or tracked.move < request.move:
            tracked = self._tracked[volume_id] = _Tracked(volume, request.move, now_s, now_s)
        if not self._follows:  # writes cost nothing more until the first move
            self._follows = True
            self._controller.written.follow(self._note_writes)
            self._controller.epochs_raised.follow(self._end_tracking)
        total_bytes = volume.blocks.total_bytes
        return pb.TrackChangesReply(since_s=tracked.since_s, total_bytes=total_bytes)

    def _note_writes(self, writes: Sequence[Write]) -> None:
        for write in writes if self._tracked else ():
            volume = self._controller.volumes.get(write.vm_number, write.volume)
            tracked = self._tracked.get(volume.id) if volume is not None else None
            if tracked is None:
                continue
            tracked.changed.note(block.offset for block in write.blocks)
            if self._clock.now() > tracked.read_s + self._abandoned_s:
                del self._tracked[tracked.volume.id]

    def _end_tracking(self, vm_numbers: Collection[int]) -> None:
        if self._tracked:
            kept = self._tracked.items()
            self._tracked = {key: one for key, one in kept if one.volume.owner not in vm_numbers}

    @unary
    async def ReadTracked(self, request: pb.ReadTrackedRequest) -> pb.ReadTrackedReply:
        self._counts.count(Operation.READ)
        size_bytes = sum(block.size_bytes for block in self._read(request).blocks)
        volume_id = VolumeId(request.volume.number, request.volume.index)
        read = self._channels.gate.for_volume(volume_id, partial(self._read, request))
        host = self._channels.queues.host_of_volume(volume_id)
        # With the number of the volume, writes of its guest would wait for the transfer.
        return await self._channels.transfer(-request.volume.number, size_bytes, read, host)

    def _read(self, request: pb.ReadTrackedRequest) -> pb.ReadTrackedReply:
        """Return the next blocks as they are now. Raises ``NotFound``."""
        volume_id = VolumeId(request.volume.number, request.volume.index)
        tracked = self._tracked.get(volume_id)
        if tracked is None or tracked.since_s != request.since_s:
            raise NotFound(f"changes to volume {volume_id} are no longer being tracked")
        tracked.read_s = self._clock.now()
        read = partial(self._controller.history.read, tracked.volume)
        if request.HasField("after_change"):
            changes = tracked.changed.after(request.after_change, BLOCKS_PER_READ)
            found = [block for offset in changes.offsets for block in read(offset, 1)]
            blocks = _limited(found)
            if len(blocks) < len(found):
                changes = tracked.changed.after(request.after_change, len(blocks))
            following, more = changes.last, changes.more
        else:
            found = read(min(request.from_offset, MAX_SIZE_BYTES), BLOCKS_PER_READ)
            blocks = _limited(found)
            following = blocks[-1].offset + 1 if blocks else request.from_offset
            more = len(blocks) < len(found) or len(found) == BLOCKS_PER_READ
        messages = [storage_pb2.Block(**block._asdict()) for block in blocks]
        return pb.ReadTrackedReply(blocks=messages, next=following, more=more)

    # --- the new place

    @unary
    async def WriteMoved(self, request: storage_pb2.WriteRequest) -> storage_pb2.WriteReply:
        self._counts.count(Operation.WRITE)
        blocks = [StoredBlock(each.offset, each.size_bytes, each.data) for each in request.blocks]
        write = Write(request.vm_number, request.index, request.epoch, blocks, request.attachment)
        size_bytes = sum(block.size_bytes for block in blocks)
        apply = self._channels.gate.for_vm(
            request.vm_number, [request.index], partial(self._apply, write, request.order)
        )
        await self._channels.transfer(-request.vm_number, size_bytes, apply)
        return storage_pb2.WriteReply()

    def _apply(self, write: Write, order: int) -> None:
        """Write blocks, unless they are a late repetition, which would undo a later round."""
        place, position = (write.vm_number, write.volume), (write.attachment, order)
        if position > self._orders.get(place, (0, 0)):
            self._controller.write(write)
            self._orders[place] = position

    # --- datastores that are emptied

    @unary
    async def ReadRemains(self, request: pb.ReadRemainsRequest) -> pb.ReadRemainsReply:
        datastore = self._controller.volumes.datastore(request.datastore)
        memories = self._controller.images.memories
        return pb.ReadRemainsReply(
            volumes=datastore.volumes,
            swap_bytes=datastore.swap_bytes,
            image_vm=[
                vm_number
                for vm_number in memories.vms()
                if any(image.datastore is datastore for image in memories.of_vm(vm_number).values())
            ],
        )


def _limited(blocks: Sequence[StoredBlock]) -> Sequence[StoredBlock]:
    """Return the first blocks that fit into one answer, at least one."""
    size_bytes = 0
    for count, block in enumerate(blocks):
        size_bytes += block.size_bytes
        if count and size_bytes > BYTES_PER_READ:
            return blocks[:count]
    return blocks
