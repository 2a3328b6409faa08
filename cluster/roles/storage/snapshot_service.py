"""gRPC service of an array for snapshots and clones."""

from __future__ import annotations

from functools import partial

from cluster.roles.storage.channels import Channels
from cluster.roles.storage.snapshot_controller import CloneOrder, SnapshotController
from cluster.rpc.columns import check_lengths
from cluster.rpc.errors import unary
from cluster.rpc.v1 import images_pb2 as pb
from cluster.rpc.v1 import images_pb2_grpc
from cluster.runtime.log import Logger
from cluster.telemetry.metrics.storage import Operation, OperationCounts
from fusion.errors import InvalidInput
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.states import vm_id

log = Logger(__name__)

#: Data that a copy transfers at once; other operations get their turns in between.
PIECE_BYTES = 256 << 20


class SnapshotService(images_pb2_grpc.SnapshotsServicer):
    """Service for snapshots. They take effect at once, and only copies pass the channels."""

    def __init__(
        self, history: SnapshotController, channels: Channels, counts: OperationCounts
    ) -> None:
        self._history = history
        self._channels = channels
        self._counts = counts

    @unary
    async def TakeSnapshot(self, request: pb.TakeSnapshotRequest) -> pb.TakeSnapshotReply:
        self._counts.count(Operation.SNAPSHOT)
        self._history.take(
            request.vm_number, request.epoch, request.snapshot, for_copy=request.for_copy
        )
        log.info("snapshot taken", vm=vm_id(request.vm_number), snapshot=request.snapshot)
        return pb.TakeSnapshotReply()

    @unary
    async def DropSnapshot(self, request: pb.DropSnapshotRequest) -> pb.DropSnapshotReply:
        self._counts.count(Operation.SNAPSHOT)
        self._history.drop(request.vm_number, request.snapshot)
        log.info("snapshot dropped", vm=vm_id(request.vm_number), snapshot=request.snapshot)
        return pb.DropSnapshotReply()

    @unary
    async def ListSnapshots(self, request: pb.ListSnapshotsRequest) -> pb.ListSnapshotsReply:
        uses = self._history.of_vm(request.vm_number)
        return pb.ListSnapshotsReply(
            snapshot=[use.snapshot for use in uses],
            stored_bytes=[use.stored_bytes for use in uses],
            memory=[use.memory for use in uses],
            clones=[use.clones for use in uses],
        )

    @unary
    async def RevertVolumes(self, request: pb.RevertVolumesRequest) -> pb.RevertVolumesReply:
        self._counts.count(Operation.SNAPSHOT)
        _check_epochs(request.image_epoch)
        self._history.revert(
            request.vm_number, request.epoch, request.snapshot, request.image_epoch
        )
        log.info("volumes reverted", vm=vm_id(request.vm_number), snapshot=request.snapshot)
        return pb.RevertVolumesReply()

    @unary
    async def EraseVolume(self, request: pb.EraseVolumeRequest) -> pb.EraseVolumeReply:
        self._counts.count(Operation.SNAPSHOT)
        self._history.erase(request.vm_number, request.epoch, request.index)
        return pb.EraseVolumeReply()

    @unary
    async def CloneVolumes(self, request: pb.CloneVolumesRequest) -> pb.CloneVolumesReply:
        vm_numbers, epochs = request.vm_number[:], request.epoch[:]
        image_epochs = request.image_epoch[:] or [0] * len(vm_numbers)
        check_lengths(len(vm_numbers), epochs, image_epochs)
        _check_epochs(*epochs, *image_epochs)
        order = CloneOrder(
            vm_numbers,
            epochs,
            image_epochs,
            request.source,
            request.snapshot,
            request.volumes[:],
            request.datastore,
            request.linked,
            not request.without_data,
        )
        self._counts.count(Operation.CLONE, len(vm_numbers))
        size_bytes = self._history.copied_bytes(order)
        # Operations of a VM take effect in order, and the writes of the source must not wait.
        first = vm_numbers[0] if vm_numbers else request.source
        clone = self._channels.gate.for_vm(
            request.source, request.volumes, partial(self._history.clone, order), request.datastore
        )
        queues = self._channels.queues
        host = queues.host_of_datastore(request.datastore) or queues.host_of_vm(request.source)
        while size_bytes > PIECE_BYTES:
            await self._channels.transfer(first, PIECE_BYTES, lambda: None, host)
            size_bytes -= PIECE_BYTES
        await self._channels.transfer(first, size_bytes, clone, host)
        log.info("volumes cloned", source=vm_id(request.source), vms=len(vm_numbers))
        return pb.CloneVolumesReply()

    @unary
    async def ChangeImage(self, request: pb.ChangeImageRequest) -> pb.ChangeImageReply:
        self._counts.count(Operation.CLONE)
        self._history.relink(
            request.vm_number,
            request.epoch,
            request.source,
            request.snapshot,
            request.volumes[:],
        )
        return pb.ChangeImageReply()


def _check_epochs(*epochs: int) -> None:
    if max(epochs, default=0) > MAX_SIZE_BYTES:
        raise InvalidInput("epoch: must be at most 2^63 - 1")
