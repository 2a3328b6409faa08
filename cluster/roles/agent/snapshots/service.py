"""gRPC service of hosts for snapshots of running VMs."""

from __future__ import annotations

from cluster.roles.agent.host.commands import CommandKey, Commands
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.snapshots.holding import GuestHolds
from cluster.roles.agent.snapshots.taking import SnapshotOrder, SnapshotTaker
from cluster.rpc.errors import unary
from cluster.rpc.v1 import snapshots_pb2 as pb
from cluster.rpc.v1 import snapshots_pb2_grpc
from fusion.errors import Refused


class HostSnapshotService(snapshots_pb2_grpc.HostSnapshotsServicer):
    """Takes each snapshot once, even if the request is repeated.

    Requests of a VRM that has been replaced do no harm: its successor drops the snapshot, and
    arrays refuse a dropped one.
    """

    def __init__(
        self, host_group: HostGroup, commands: Commands, taker: SnapshotTaker, holds: GuestHolds
    ) -> None:
        self._host_group = host_group
        self._commands = commands
        self._taker = taker
        self._holds = holds

    @unary
    async def PauseAndTake(self, request: pb.PauseAndTakeRequest) -> pb.PauseAndTakeReply:
        host, incarnation = request.host, request.incarnation
        self._check_on(request)

        order = _order(request)

        async def work() -> pb.PauseAndTakeReply:
            return pb.PauseAndTakeReply(missing=await self._taker.take(order))

        key = CommandKey(host, incarnation, f"snapshot-{request.vm_number}-{request.snapshot}")
        return await self._commands.run_once(key, work)

    @unary
    async def HoldGuests(self, request: pb.HoldGuestsRequest) -> pb.HoldGuestsReply:
        for guest in request.guests:
            self._check_on(guest)
        orders = [_order(guest) for guest in request.guests]
        if request.prepare:
            return pb.HoldGuestsReply(missing=await self._holds.prepare(orders, request.pause_s))

        async def work() -> pb.HoldGuestsReply:
            missing = await self._holds.hold(request.hold, orders, request.pause_s)
            return pb.HoldGuestsReply(missing=missing)

        first = request.guests[0]
        key = CommandKey(first.host, first.incarnation, f"hold-{request.hold}")
        return await self._commands.run_once(key, work)

    @unary
    async def ReleaseGuests(self, request: pb.ReleaseGuestsRequest) -> pb.ReleaseGuestsReply:
        return pb.ReleaseGuestsReply(held=self._holds.release(request.hold))

    def _check_on(self, request: pb.PauseAndTakeRequest) -> None:
        if self._host_group.incarnation(request.host) != request.incarnation:
            raise Refused(f"host {request.host} is off, or has restarted since the request")


def _order(request: pb.PauseAndTakeRequest) -> SnapshotOrder:
    return SnapshotOrder(
        request.host,
        request.incarnation,
        request.vm_number,
        request.epoch,
        request.snapshot,
        request.memory,
        request.consistent,
    )
