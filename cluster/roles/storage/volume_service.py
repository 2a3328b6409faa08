"""gRPC service of an array for volumes by their identity."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from cluster.roles.storage.channels import Channels
from cluster.roles.storage.volume_controller import VolumeController
from cluster.rpc.errors import unary
from cluster.rpc.v1 import storage_pb2, volumes_pb2_grpc
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from cluster.telemetry.metrics.storage import Operation, OperationCounts
from fusion.base.volume_id import VolumeId
from fusion.storage.attachments import Attachment
from fusion.storage.pool_spec import shared_owner
from fusion.storage.volumes import Disk
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.guest.block_ranges import StoredBlock
from fusion.vms.states import vm_id

log = Logger(__name__)

_DONE = pb.ArrayVolumeReply()

#: Blocks in one answer.
BLOCKS_PER_READ = 1024
#: Most bytes for which a move occupies a channel at a time; writes of guests may wait for that.
PIECE_BYTES = 4 << 20


class VolumeService(volumes_pb2_grpc.ArrayVolumesServicer):
    """Service for volumes that are created alone, attached, detached, enlarged and copied.

    Every request takes effect at once, since no block moves. Only copies pass the channels.
    """

    def __init__(
        self,
        volumes: VolumeController,
        channels: Channels,
        counts: OperationCounts,
        clock: Clock,
    ) -> None:
        self._volumes = volumes
        self._contents = volumes.contents
        self._channels = channels
        self._counts = counts
        self._clock = clock

    @unary
    async def CreateVolume(self, request: pb.CreateVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.CREATE)
        disk = Disk(request.volume.index, request.datastore, request.size_bytes, request.thin)
        self._volumes.create(_id(request.volume), disk)
        pools = self._channels.gate.keeper
        if pools is not None and request.shared_name:
            # Studies know the name of the volume, but not its number.
            pools.update({_id(request.volume).number: shared_owner(request.shared_name)})
        return _DONE

    @unary
    async def DeleteVolume(self, request: pb.DeleteVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.DELETE)
        self._volumes.delete(_id(request.volume))
        return _DONE

    @unary
    async def AttachVolume(self, request: pb.AttachVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.ATTACH)
        wanted = Attachment(
            _id(request.volume),
            request.vm_number,
            request.index,
            min(request.attachment, MAX_SIZE_BYTES + 1),
        )
        self._volumes.attach(wanted, min(request.epoch, MAX_SIZE_BYTES), self._clock.now())
        log.info("volume attached", volume=str(wanted.volume), vm=vm_id(request.vm_number))
        return _DONE

    @unary
    async def DetachVolume(self, request: pb.DetachVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.ATTACH)
        self._volumes.detach(_id(request.volume), min(request.attachment, MAX_SIZE_BYTES))
        log.info("volume detached", volume=str(_id(request.volume)))
        return _DONE

    @unary
    async def ResizeVolume(self, request: pb.ResizeVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.CREATE)
        self._volumes.resize(_id(request.volume), request.size_bytes)
        return _DONE

    @unary
    async def ListVolumes(self, request: pb.ListVolumesRequest) -> pb.ListVolumesReply:
        found = self._volumes.all([*map(_id, request.volumes)])
        return pb.ListVolumesReply(
            number=[each.id.number for each in found],
            index=[each.id.place for each in found],
            allocated_bytes=[each.allocated_bytes for each in found],
        )

    @unary
    async def CountData(self, request: pb.CountDataRequest) -> pb.CountDataReply:
        found = (self._contents.count_data(_id(it), request.snapshot) for it in request.volumes)
        return pb.CountDataReply(volumes=found)

    @unary
    async def SetData(self, request: pb.SetDataRequest) -> pb.ArrayVolumeReply:
        self._contents.set_data(_id(request.volume), request.snapshot, request.data_bytes)
        return _DONE

    @unary
    async def TakeVolumeSnapshot(self, request: pb.VolumeSnapshotRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.SNAPSHOT)
        self._contents.take(_id(request.volume), request.snapshot)
        log.info("volume frozen", volume=str(_id(request.volume)), snapshot=request.snapshot)
        return _DONE

    @unary
    async def DropVolumeSnapshot(self, request: pb.VolumeSnapshotRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.SNAPSHOT)
        self._contents.drop(_id(request.volume), request.snapshot)
        return _DONE

    @unary
    async def ListVolumeSnapshots(
        self, request: pb.ListVolumeSnapshotsRequest
    ) -> pb.ListVolumeSnapshotsReply:
        found = self._contents.all([*map(_id, request.volumes)])
        return pb.ListVolumeSnapshotsReply(
            snapshot=[each.snapshot for each in found],
            stored_bytes=[each.stored_bytes for each in found],
        )

    @unary
    async def ReadVolume(self, request: pb.ReadVolumeRequest) -> pb.ReadVolumeReply:
        self._counts.count(Operation.READ)
        volume_id, snapshot = _id(request.volume), request.snapshot
        from_offset = min(request.from_offset, MAX_SIZE_BYTES)

        def read() -> list[StoredBlock]:
            return self._contents.read(volume_id, snapshot, from_offset, BLOCKS_PER_READ)

        size_bytes = sum(block.size_bytes for block in read())
        work = self._channels.gate.for_volume(volume_id, read)
        host = self._channels.queues.host_of_volume(volume_id)
        # With the number of the volume, writes of its guest would wait for the transfer.
        blocks = await self._channels.transfer(-volume_id.number, size_bytes, work, host)
        total_bytes = 0 if from_offset else self._contents.size_bytes(volume_id, snapshot)
        return pb.ReadVolumeReply(
            blocks=[storage_pb2.Block(**block._asdict()) for block in blocks],
            more=len(blocks) == BLOCKS_PER_READ,
            total_bytes=total_bytes,
        )

    @unary
    async def ClearVolume(self, request: pb.ClearVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.CREATE)
        number = min(request.attachment, MAX_SIZE_BYTES)
        self._contents.clear(_id(request.volume), number, request.data_bytes)
        return _DONE

    @unary
    async def WriteVolume(self, request: pb.WriteVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.WRITE)
        volume_id = _id(request.volume)
        blocks = [StoredBlock(each.offset, each.size_bytes, each.data) for each in request.blocks]
        write = self._channels.gate.for_volume(
            volume_id, partial(self._contents.write, volume_id, request.attachment, blocks)
        )
        size_bytes = sum(block.size_bytes for block in blocks)
        host = self._channels.queues.host_of_volume(volume_id)
        await self._channels.transfer(volume_id.number, size_bytes, write, host)
        return _DONE

    @unary
    async def MoveVolume(self, request: pb.MoveVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.CLONE)
        volume_id, datastore = _id(request.volume), request.datastore
        number = min(request.number, MAX_SIZE_BYTES)
        size_bytes = self._contents.moved_bytes(volume_id, datastore)
        move = partial(self._contents.move, volume_id, number, datastore)
        return await self._transfer(volume_id, size_bytes, move, datastore)

    @unary
    async def UnlinkVolume(self, request: pb.UnlinkVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.CLONE)
        volume_id = _id(request.volume)
        size_bytes = self._contents.lacked_bytes(volume_id)
        unlink = partial(self._contents.unlink, volume_id)
        return await self._transfer(volume_id, size_bytes, unlink)

    async def _transfer(
        self, volume_id: VolumeId, size_bytes: int, work: Callable[[], None], to: str = ""
    ) -> pb.ArrayVolumeReply:
        """Carry out ``work`` once the channels have transferred ``size_bytes``."""
        work = self._channels.gate.for_volume(volume_id, work, to)
        queues = self._channels.queues
        host = queues.host_of_datastore(to) or queues.host_of_volume(volume_id)
        while size_bytes > PIECE_BYTES:  # other operations get their turns in between
            await self._channels.transfer(-volume_id.number, PIECE_BYTES, lambda: None, host)
            size_bytes -= PIECE_BYTES
        await self._channels.transfer(-volume_id.number, size_bytes, work, host)
        return _DONE

    @unary
    async def ReceiveVolume(self, request: pb.ReceiveVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.CREATE)
        disk = Disk(
            request.volume.index,
            request.datastore,
            request.size_bytes,
            request.thin,
            request.data_bytes,
        )
        number = min(request.number, MAX_SIZE_BYTES)
        self._contents.receive(_id(request.volume), number, disk)
        return _DONE

    @unary
    async def ReleaseVolume(self, request: pb.ReleaseVolumeRequest) -> pb.ArrayVolumeReply:
        self._counts.count(Operation.DELETE)
        self._volumes.release(_id(request.volume), min(request.number, MAX_SIZE_BYTES))
        return _DONE


def _id(message: pb.VolumeId) -> VolumeId:
    return VolumeId(message.number, message.index)
