"""Reads, writes and reservation commands of a member on the volume of its guest cluster."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Sequence

import grpc

from cluster.roles.agent.guest_clusters.guest import Guest
from cluster.roles.agent.vms.ledgers.memory import GuestSilent, LedgerMemory
from cluster.roles.agent.vms.ledgers.reader import restore_blocks
from cluster.roles.agent.vms.ledgers.writer import order_at
from cluster.rpc.errors import reason_of
from cluster.rpc.reservations import command_to_message, reservation_from_message
from cluster.rpc.v1 import shared_volumes_pb2 as pb
from cluster.rpc.v1 import storage_pb2
from fusion.availability.guest_clusters.roles import VolumeObservation
from fusion.availability.guest_clusters.signs import LOG_OFFSET, SIGN_BYTES, Sign
from fusion.errors import DatastoreFull, FusionError, ReservationConflict
from fusion.storage.reservations import Reservation, ReservationCommand
from fusion.vms.guest.ledger import Ledger, LedgerBlock

#: Most entries in one read.
PAGE = 256


def empty_log(volume_bytes: int) -> Ledger:
    """Return the entries of a volume before the first read."""
    log = Ledger(volume_bytes, LOG_OFFSET)
    log.read_to = LOG_OFFSET
    return log


class ClusterDisk:
    """Sends each request once. All raise ``ReservationConflict``, ``DatastoreFull``, and
    ``GuestSilent`` where there is no answer.

    A void request counts as unanswered: the next renewal decides about the copy of the VM.
    """

    def __init__(self, guest: Guest) -> None:
        self._guest = guest
        self._context = guest.context
        self._order = 0
        #: Whether the last write was confirmed. The array then ignores all earlier ones that are
        #: still on their way, also those of earlier boots.
        self.settled = False

    async def observe(self) -> VolumeObservation:
        """Return the reservation and the signs of life."""
        reply = await self._read(0, len(self._guest.cluster.vms))
        signs = (Sign.decoded(block.data) for block in reply.blocks if block.offset < LOG_OFFSET)
        reservation = reservation_from_message(reply.reservation)
        return VolumeObservation(reservation, {sign.vm: sign for sign in signs if sign is not None})

    async def read_more(self, log: Ledger) -> Reservation | None:
        """Add the next entries to ``log``; return the reservation if there are no more."""
        reply = await self._read(log.read_to, PAGE)
        try:
            restore_blocks(log, reply.blocks)
        except FusionError as damage:
            raise GuestSilent(f"volume {self._guest.cluster.name} is damaged: {damage}") from None
        return reservation_from_message(reply.reservation) if len(reply.blocks) < PAGE else None

    async def write(self, takeovers: int, blocks: Sequence[LedgerBlock] = ()) -> None:
        """Write a sign of life and ``blocks``, all or none."""
        guest, copy = self._guest, self._guest.copy
        guest.check_works()
        volume, order = guest.volume(), self._next_order()
        request = storage_pb2.WriteRequest(
            vm_number=copy.vm,
            index=guest.index,
            epoch=copy.epoch,
            attachment=volume.attachment,
            order=order,
        )
        sign = Sign(copy.name, copy.vm, copy.host, copy.epoch, order, takeovers)
        place = SIGN_BYTES * guest.cluster.vms.index(copy.name)
        request.blocks.add(offset=place, size_bytes=SIGN_BYTES, data=sign.encoded())
        for offset, size_bytes, _, data in blocks:
            request.blocks.add(offset=offset, size_bytes=size_bytes, data=data)
        self.settled = False
        array = self._context.arrays[volume.array]
        await _answer(array.Write(request, timeout=self._context.time_limit_s))
        self.settled = True

    def free_s(self, log: Ledger) -> float:
        """Return the instant from which the limits of the volume admit the next entry."""
        memory, limits = self._memory(log), self._context.limits
        return limits.free_s(memory) if limits.applies(memory) else -math.inf

    def admit(self, log: Ledger, blocks: Sequence[LedgerBlock]) -> Sequence[LedgerBlock]:
        """Return the first of ``blocks`` that the limits admit now. Signs of life do not count."""
        memory, limits = self._memory(log), self._context.limits
        return limits.admit(memory, blocks, all_=False) if limits.applies(memory) else blocks

    def _memory(self, log: Ledger) -> LedgerMemory:
        guest = self._guest
        return LedgerMemory(guest.copy, guest.boot, log, guest.volume(), guest.index)

    async def send(self, command: ReservationCommand) -> None:
        """Change the registrations or the reservation."""
        guest, copy = self._guest, self._guest.copy
        guest.check_works()
        volume = guest.volume()
        request = pb.ReserveRequest(
            vm_number=copy.vm,
            index=guest.index,
            epoch=copy.epoch,
            attachment=volume.attachment,
            order=self._next_order(),
            command=command_to_message(command),
        )
        array = self._context.shared[volume.array]
        await _answer(array.Reserve(request, timeout=self._context.time_limit_s))

    async def _read(self, from_offset: int, blocks: int) -> pb.LookReply:
        guest, copy = self._guest, self._guest.copy
        guest.check_works()
        volume = guest.volume()
        request = pb.LookRequest(
            vm_number=copy.vm,
            index=guest.index,
            epoch=copy.epoch,
            attachment=volume.attachment,
            from_offset=from_offset,
            blocks=blocks,
        )
        array = self._context.shared[volume.array]
        reply: pb.LookReply = await _answer(array.Look(request, timeout=self._context.time_limit_s))
        if reply.unreadable:
            raise GuestSilent(f"a reservation prevents {copy} from reading {guest.cluster.name}")
        return reply

    def _next_order(self) -> int:
        self._order = max(self._order + 1, order_at(self._context.clock.now()))
        return self._order


async def _answer[R](call: Awaitable[R]) -> R:
    try:
        return await call
    except grpc.aio.AioRpcError as failure:
        text = reason_of(failure, "its storage")
        if failure.code() is grpc.StatusCode.PERMISSION_DENIED:
            raise ReservationConflict(text) from None
        if failure.code() is grpc.StatusCode.RESOURCE_EXHAUSTED:
            raise DatastoreFull(text) from None
        raise GuestSilent(text) from None
