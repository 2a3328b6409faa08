"""gRPC service of hosts for volumes that move to another array."""

from __future__ import annotations

from cluster.roles.agent.hibernation.orders import ImageOrders
from cluster.roles.agent.host.requests import Requests, once
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.vms.starter import parse_vm_number
from cluster.roles.agent.volumes.moving import VolumeMove
from cluster.rpc.v1 import volume_moves_pb2 as pb
from cluster.rpc.v1.volume_moves_pb2_grpc import ArrayMovesStub, HostMovesServicer
from cluster.runtime.network import Network, Plane, Stubs
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.spec import indexed


class HostMoves(HostMovesServicer):
    """Begins moves; ``orders`` carries them out and keeps their outcomes."""

    def __init__(
        self, context: MigrationContext, orders: ImageOrders, requests: Requests, network: Network
    ) -> None:
        self._context = context
        self._orders = orders
        self._arrays = Stubs(network, ArrayMovesStub, Plane.STORAGE)
        self.requests = requests

    @once("move-volume")
    async def MoveRunningVolume(
        self, request: pb.MoveRunningVolumeRequest
    ) -> pb.MoveRunningVolumeReply:
        host = request.command.host
        rising = 0 < request.epoch < request.epoch_moved < request.epoch_back
        if not (request.order and rising and request.pause_s > 0):
            raise InvalidInput(
                f"VM {request.vm}: a move needs a name, a pause and increasing epochs"
            )
        copy = self._context.copies.get(host, parse_vm_number(request.vm))
        if copy is None:
            raise NotFound(f"VM {request.vm} is not on host {host}; locate the VM first")
        if copy.epoch != request.epoch:
            raise Refused(f"{copy} is at epoch {copy.epoch} on host {host}, not {request.epoch}")
        volume = dict(indexed(copy.volumes)).get(request.index)
        if volume is None or volume.array == request.volume.array:
            raise Refused(f"{copy} has no volume {request.index} on another array")
        if request.volume.array not in self._context.surroundings.arrays:
            raise Refused(f"host {host} is not connected to storage {request.volume.array}")
        self._orders.begin(VolumeMove(request, copy, context=self._context, arrays=self._arrays))
        return pb.MoveRunningVolumeReply()
