"""Clients for moves of volumes of running VMs: requests to hosts, and to home arrays."""

from __future__ import annotations

from cluster.roles.vrm.agents.array_client import ArrayCalls
from cluster.roles.vrm.agents.client import AgentClient
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.volumes.move_order import MoveOrder
from cluster.rpc.convert import volume_to_message
from cluster.rpc.v1 import agent_pb2, storage_pb2
from cluster.rpc.v1 import volume_moves_pb2 as pb
from cluster.rpc.v1.storage_pb2_grpc import StorageArrayStub
from cluster.rpc.v1.volume_moves_pb2_grpc import ArrayMovesStub, HostMovesStub
from cluster.runtime.network import Network
from fusion.spec import VolumeSpec


class MoveHosts(AgentClient):
    """Requests to the hosts that copy volumes."""

    numbering = "moves-"

    async def move(
        self, host: Host, vm: Vm, order: MoveOrder, there: VolumeSpec, pause_s: float
    ) -> None:
        """Have ``host`` begin to move a volume of ``vm`` to ``there``."""
        request = pb.MoveRunningVolumeRequest(
            vm=vm.id,
            index=there.index,
            volume=volume_to_message(there),
            epoch=order.epoch,
            epoch_moved=order.epoch_moved,
            epoch_back=order.epoch_back,
            order=order.name,
            pause_s=pause_s,
        )
        await self._call(
            host,
            lambda _: HostMovesStub(self.network.channel(host.name)).MoveRunningVolume,
            request,
            changes_owner=True,
        )

    async def cancel(self, host: Host, vm: Vm, order: MoveOrder) -> None:
        """Cancel ``order``. Raises ``Refused`` if its array decides already."""
        request = agent_pb2.CancelImageOrderRequest(vm=vm.id, order=order.name)
        await self._call(host, lambda stub: stub.CancelImageOrder, request)

    async def follow(self, host: Host, order: MoveOrder) -> agent_pb2.ImageOrderProgress:
        """Return the progress of ``order``, at its end or after a heartbeat interval.

        Raises ``NotFound`` if the host's process has no such order, and ``AgentUnavailable``.
        """
        request = agent_pb2.FollowImageOrderRequest(order=order.name)
        return await self._ask(host, lambda stub: stub.FollowImageOrder, request)


class MoveHomeArrays(ArrayCalls[StorageArrayStub]):
    """Requests to the arrays that decide on moves: the home arrays of the VMs before them."""

    def __init__(self, network: Network, *, limit_s: float) -> None:
        super().__init__(network, StorageArrayStub, limit_s)

    async def epoch(self, vm: Vm, order: MoveOrder) -> int:
        """Return the present epoch of ``vm``."""
        request = storage_pb2.ReadEpochsRequest(vm_number=[vm.number])
        reply = await self._call(order.home, lambda stub: stub.ReadEpochs, request)
        return reply.epoch[0]

    async def give_up(self, vm: Vm, order: MoveOrder) -> int:
        """Ask for the epoch back, after which the volume cannot move; return the present epoch."""
        request = storage_pb2.HandOverRequest(
            vm_number=vm.number, from_epoch=order.epoch, to_epoch=order.epoch_back
        )
        reply = await self._call(order.home, lambda stub: stub.HandOver, request)
        return reply.epoch


class RemainsClient(ArrayCalls[ArrayMovesStub]):
    """Requests to the arrays of datastores that are emptied."""

    def __init__(self, network: Network, *, limit_s: float) -> None:
        super().__init__(network, ArrayMovesStub, limit_s)

    async def read(self, array: str, datastore: str) -> pb.ReadRemainsReply:
        """Return what is still on ``datastore``."""
        request = pb.ReadRemainsRequest(datastore=datastore)
        return await self._call(array, lambda stub: stub.ReadRemains, request)
