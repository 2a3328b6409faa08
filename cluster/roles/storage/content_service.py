"""gRPC service of an array for the content of volumes, for exports, imports and copies."""

from __future__ import annotations

from functools import partial

from cluster.roles.storage.channels import Channels
from cluster.roles.storage.controller import Controller
from cluster.roles.storage.guest_writes import GuestWrites
from cluster.roles.storage.store import Write
from cluster.rpc.errors import unary
from cluster.rpc.v1 import storage_pb2, transfers_pb2_grpc
from cluster.rpc.v1 import transfers_pb2 as pb
from cluster.telemetry.metrics.storage import Operation, OperationCounts
from fusion.errors import NotFound
from fusion.storage.layers import Layer, Node, changed_bytes, visible
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.guest.block_ranges import StoredBlock
from fusion.vms.states import vm_id

#: Blocks in one answer.
BLOCKS_PER_READ = 1024


class ContentService(transfers_pb2_grpc.VolumeContentsServicer):
    """Reads and writes volumes sequentially; the channels transfer the size of the blocks."""

    def __init__(
        self,
        controller: Controller,
        channels: Channels,
        counts: OperationCounts,
        writes: GuestWrites,
    ) -> None:
        self._controller = controller
        self._channels = channels
        self._counts = counts
        self._writes = writes

    @unary
    async def CountChanges(self, request: pb.CountChangesRequest) -> pb.CountChangesReply:
        reply = pb.CountChangesReply()
        for each in request.volumes:
            count = partial(self._add_changes, each, reply)
            self._channels.gate.for_vm(each.vm_number, [each.index], count)()
        return reply

    def _add_changes(self, request: pb.ReadBlocksRequest, reply: pb.CountChangesReply) -> None:
        volume = self._controller.volumes.find(request.vm_number, request.index)
        layers = self._controller.history.snapshots.of_volume(volume.id)
        since = next((layer for layer in layers if layer.snapshot == request.since), None)
        reply.changed_bytes += changed_bytes(self._node(request), since)
        if bytes_s := self._writes.bytes_s(volume):
            reply.bytes_s += bytes_s
            reply.volume_bytes += volume.disk.size_bytes

    @unary
    async def ReadBlocks(self, request: pb.ReadBlocksRequest) -> pb.ReadBlocksReply:
        self._counts.count(Operation.READ)
        size_bytes = sum(block.size_bytes for block in self._read(request))
        again = partial(self._read, request)  # since the epoch may have risen
        read = self._channels.gate.for_vm(request.vm_number, [request.index], again)
        # With the number of the VM, its guest's writes would wait for the transfer.
        blocks = await self._channels.transfer(-request.vm_number, size_bytes, read)
        since = self._layer(request, request.since) if request.since else None
        return pb.ReadBlocksReply(
            blocks=[storage_pb2.Block(**block._asdict()) for block in blocks],
            more=len(blocks) == BLOCKS_PER_READ,
            total_bytes=self._total_bytes(request),
            changed_bytes=changed_bytes(self._node(request), since),
        )

    def _read(self, request: pb.ReadBlocksRequest) -> list[StoredBlock]:
        """Return the next blocks. Raises ``NotFound`` and ``Refused``."""
        from_offset, at_most = min(request.from_offset, MAX_SIZE_BYTES), BLOCKS_PER_READ
        if request.since:
            return self._controller.history.read_changes(
                self._node(request), self._layer(request, request.since), from_offset, at_most
            )
        if request.snapshot:
            return self._controller.history.read(self._node(request), from_offset, at_most)
        vm_number, index = request.vm_number, request.index
        return self._controller.read(
            vm_number,
            index,
            request.epoch,
            from_offset,
            at_most,
            attachment=self._controller.volumes.find(vm_number, index).attachment,
        )

    def _total_bytes(self, request: pb.ReadBlocksRequest) -> int:
        """Return the size of all blocks of the volume, in the first answer for all of them."""
        later = request.from_offset or request.since
        return 0 if later else visible(self._node(request)).total_bytes

    def _node(self, request: pb.ReadBlocksRequest) -> Node:
        """Return the volume, or its layer in the snapshot. Raises ``NotFound``."""
        if not request.snapshot:
            return self._controller.volumes.find(request.vm_number, request.index)
        return self._layer(request, request.snapshot)

    def _layer(self, request: pb.ReadBlocksRequest, snapshot: int) -> Layer:
        """Return the layer of the volume in a snapshot. Raises ``NotFound``."""
        vm_number, index = request.vm_number, request.index
        snapshots = self._controller.history.snapshots
        for layer in snapshots.find(vm_number, snapshot):
            if snapshots.index_of(layer) == index:
                return layer
        raise NotFound(f"volume {index} not found in snapshot {snapshot} of VM {vm_id(vm_number)}")

    @unary
    async def WriteBlocks(self, request: storage_pb2.WriteRequest) -> storage_pb2.WriteReply:
        blocks = [StoredBlock(each.offset, each.size_bytes, each.data) for each in request.blocks]
        attachment = self._controller.volumes.find(request.vm_number, request.index).attachment
        write = Write(request.vm_number, request.index, request.epoch, blocks, attachment)
        size_bytes = sum(block.size_bytes for block in blocks)
        self._counts.count(Operation.WRITE)
        work = self._channels.gate.for_vm(
            request.vm_number, [request.index], partial(self._controller.write, write)
        )
        await self._channels.transfer(request.vm_number, size_bytes, work)
        return storage_pb2.WriteReply()
