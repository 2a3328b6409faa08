"""gRPC service of an array for shared volumes."""

from __future__ import annotations

from functools import partial

from cluster.roles.storage.channels import Channels
from cluster.roles.storage.controller import Controller
from cluster.roles.storage.service import BLOCKS_PER_READ, piece_to_message
from cluster.roles.storage.volume_controller import VolumeController
from cluster.roles.storage.write_order import Sender
from cluster.rpc.errors import unary
from cluster.rpc.reservations import command_from_message, reservation_to_message
from cluster.rpc.v1 import shared_volumes_pb2 as pb
from cluster.rpc.v1 import shared_volumes_pb2_grpc, volumes_pb2
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from cluster.telemetry.metrics.storage import Operation, OperationCounts
from fusion.base.volume_id import VolumeId
from fusion.storage.attachments import Attachment, Attachments
from fusion.storage.reservations import ReservationCommand
from fusion.storage.shared_volumes import SharedVolume
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.states import vm_id

log = Logger(__name__)


class SharedService(shared_volumes_pb2_grpc.ArraySharedVolumesServicer):
    """Requests of guests pass the channels, behind their writes; those of the VRM do not."""

    def __init__(
        self,
        controller: Controller,
        volumes: VolumeController,
        channels: Channels,
        counts: OperationCounts,
        clock: Clock,
    ) -> None:
        self._controller = controller
        self._shared = controller.shared
        self._volumes = volumes
        self._channels = channels
        self._counts = counts
        self._clock = clock

    @unary
    async def Reserve(self, request: pb.ReserveRequest) -> pb.Reservation:
        command = command_from_message(request.command)
        command.check()
        self._counts.count(Operation.RESERVE)
        sender = Sender(
            request.vm_number, request.index, request.epoch, request.attachment, request.order
        )
        reserve = self._channels.gate.for_guest(
            request.vm_number, request.index, partial(self._reserve, sender, command)
        )
        return await self._channels.serve((request.vm_number,), reserve)

    def _reserve(self, sender: Sender, command: ReservationCommand) -> pb.Reservation:
        after, shared = self._shared.reserve(sender, command), self._shared.member(sender)
        vm, volume = vm_id(sender.vm_number), str(shared.id)
        log.info("reservation command", vm=vm, volume=volume, action=str(command.action))
        return reservation_to_message(after, shared.members)

    @unary
    async def Look(self, request: pb.LookRequest) -> pb.LookReply:
        """Read the reservation of a shared volume, and the blocks that the request asks for."""
        self._counts.count(Operation.READ)
        read = self._channels.gate.for_guest(
            request.vm_number, request.index, partial(self._read_reservation_and_blocks, request)
        )
        return await self._channels.serve((request.vm_number,), read)

    def _read_reservation_and_blocks(self, request: pb.LookRequest) -> pb.LookReply:
        vm_number, index, epoch = request.vm_number, request.index, request.epoch
        reader = Sender(vm_number, index, epoch, request.attachment)
        shared = self._shared.member(reader)
        reply = pb.LookReply(
            reservation=reservation_to_message(shared.reservation, shared.members),
            unreadable=not shared.reservation.may_read(vm_number),
        )
        if request.blocks and not reply.unreadable:
            at_most = min(request.blocks, BLOCKS_PER_READ)
            blocks = self._controller.read_folded(reader, request.from_offset, at_most)
            reply.blocks.extend(map(piece_to_message, blocks))
        return reply

    @unary
    async def Join(self, request: volumes_pb2.AttachVolumeRequest) -> volumes_pb2.ArrayVolumeReply:
        self._counts.count(Operation.ATTACH)
        number = min(request.attachment, MAX_SIZE_BYTES + 1)
        wanted = Attachment(_id(request.volume), request.vm_number, request.index, number)
        self._volumes.join(wanted, min(request.epoch, MAX_SIZE_BYTES), self._clock.now())
        log.info("volume attached", volume=str(wanted.volume), vm=vm_id(request.vm_number))
        return volumes_pb2.ArrayVolumeReply()

    @unary
    async def Leave(self, request: pb.LeaveRequest) -> volumes_pb2.ArrayVolumeReply:
        self._counts.count(Operation.ATTACH)
        volume_id, number = _id(request.volume), min(request.attachment, MAX_SIZE_BYTES)
        self._shared.leave(volume_id, request.vm_number, number, always=request.always)
        self._controller.forbid_unless_present([request.vm_number])
        log.info("volume detached", volume=str(volume_id), vm=vm_id(request.vm_number))
        return volumes_pb2.ArrayVolumeReply()

    @unary
    async def ReadReservation(self, request: pb.ReadReservationRequest) -> pb.Reservation:
        volume_id = Attachments(self._controller.volumes).find(_id(request.volume)).id
        shared = self._shared.volumes.by_id.get(volume_id) or SharedVolume(volume_id)
        return reservation_to_message(shared.reservation, shared.members)


def _id(message: volumes_pb2.VolumeId) -> VolumeId:
    return VolumeId(message.number, message.index)
