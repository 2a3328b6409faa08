"""Reservation commands that operators have guests send, as ``sg_persist`` would in the guest."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

import grpc

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.requests import Requests, once
from cluster.roles.agent.vms.ledgers.memories import ANSWERING
from cluster.roles.agent.vms.ledgers.writer import order_at
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import NOT_FROZEN, VmCopy
from cluster.rpc.errors import NO_ANSWER, reason_of
from cluster.rpc.v1 import shared_volumes_pb2 as pb
from cluster.rpc.v1.shared_volumes_pb2_grpc import ArraySharedVolumesStub, HostReservationsServicer
from cluster.runtime.clock import Clock
from cluster.runtime.network import Stubs
from fusion.errors import NotFound, Refused
from fusion.spec import indexed
from fusion.vms.states import vm_id

#: Attempts of a command that writes of the same guest overtake.
ATTEMPTS = 3


@dataclass(eq=False)
class HostReservations(HostReservationsServicer):
    """Sends commands to arrays, for guests that run with a lease."""

    requests: Requests
    _: KW_ONLY
    host_group: HostGroup
    copies: VmCopies
    arrays: Stubs[ArraySharedVolumesStub]
    time_limit_s: float
    clock: Clock

    @once("reservation")
    async def SendReservationCommand(
        self, request: pb.SendReservationCommandRequest
    ) -> pb.SendReservationCommandResponse:
        for _ in range(ATTEMPTS):
            state = await self._send(self._running(request), request)
            if state is not None:
                return pb.SendReservationCommandResponse(reservation=state)
        raise Refused("the guest's writes overtook the command; try again")

    def _running(self, request: pb.SendReservationCommandRequest) -> VmCopy:
        host, vm = request.command.host, request.vm_number
        copy = self.copies.get(host, vm)
        if copy is None:
            raise NotFound(f"VM {vm_id(vm)} is not on host {host}; try again")
        runs = self.host_group.state(host, vm) in ANSWERING and copy.causes is NOT_FROZEN
        if not runs or not copy.leased(self.clock.now()):
            raise Refused(f"the guest in {copy} is not running; try again")
        return copy

    async def _send(
        self, copy: VmCopy, request: pb.SendReservationCommandRequest
    ) -> pb.Reservation | None:
        """Return the answer of the array; ``None`` if it has ignored the command as late."""
        volume, epoch = dict(indexed(copy.volumes)).get(request.index), copy.epoch
        if volume is None or not volume.shared:
            raise Refused(f"{copy} currently has no shared volume {request.index}")
        command = pb.ReserveRequest(
            vm_number=copy.vm,
            index=request.index,
            epoch=epoch,
            attachment=volume.attachment,
            order=order_at(self.clock.now()),
            command=request.sent,
        )
        try:
            state: pb.Reservation = await self.arrays[volume.array].Reserve(
                command, timeout=self.time_limit_s
            )
        except grpc.aio.AioRpcError as failure:
            code = failure.code()
            if code is grpc.StatusCode.ABORTED:
                return None
            if code is grpc.StatusCode.PERMISSION_DENIED:
                raise Refused(f"reservation conflict: {reason_of(failure)}") from None
            if code in NO_ANSWER:
                raise Refused(
                    f"storage {volume.array} didn't respond to {copy}, and may or may not have "
                    "run the command; 'fusion volume reservation' shows the result"
                ) from None
            why = f"storage {volume.array} refused a reservation command: {reason_of(failure)}"
            void = code is grpc.StatusCode.FAILED_PRECONDITION and copy.epoch == epoch
            if void and not copy.changes_owner and volume in copy.volumes:
                self.copies.discard([copy], why)
            raise Refused(why) from None
        return state
