"""Clients for snapshots: requests to hosts and to storage arrays."""

from __future__ import annotations

from typing import NamedTuple

import grpc

from cluster.roles.vrm.agents.array_client import ArrayCalls
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.snapshots.snapshot_log import VmSnapshot
from cluster.rpc.errors import describe_failure, error_of
from cluster.rpc.v1 import (
    agent_pb2,
    agent_pb2_grpc,
    images_pb2_grpc,
    snapshots_pb2,
    snapshots_pb2_grpc,
)
from cluster.rpc.v1 import images_pb2 as pb
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Stubs
from fusion.errors import FusionError, InvalidInput, NotFound, Refused

#: Calls to a host until it counts as silent.
ATTEMPTS = 3


class SnapshotUse(NamedTuple):
    """Space of a snapshot on an array, and whether all of its memory is there."""

    stored_bytes: int
    memory: bool


class SnapshotArrays(ArrayCalls[images_pb2_grpc.SnapshotsStub]):
    """Requests about snapshots."""

    def __init__(self, network: Network, *, limit_s: float) -> None:
        super().__init__(network, images_pb2_grpc.SnapshotsStub, limit_s)

    async def take(self, array: str, snapshot: VmSnapshot, *, for_copy: bool = False) -> None:
        request = pb.TakeSnapshotRequest(
            vm_number=snapshot.vm.number,
            epoch=snapshot.epoch,
            snapshot=snapshot.number,
            for_copy=for_copy,
        )
        await self._call(array, lambda stub: stub.TakeSnapshot, request)

    async def drop(self, array: str, snapshot: VmSnapshot) -> None:
        request = pb.DropSnapshotRequest(vm_number=snapshot.vm.number, snapshot=snapshot.number)
        await self._call(array, lambda stub: stub.DropSnapshot, request)

    async def revert(self, array: str, snapshot: VmSnapshot, image_epoch: int = 0) -> None:
        """Return the volumes to ``snapshot``; its memory becomes the image of ``image_epoch``."""
        request = pb.RevertVolumesRequest(
            vm_number=snapshot.vm.number,
            epoch=snapshot.epoch,
            snapshot=snapshot.number,
            image_epoch=image_epoch,
        )
        await self._call(array, lambda stub: stub.RevertVolumes, request)

    async def erase(self, array: str, vm: Vm, index: int) -> None:
        """Make a volume of ``vm`` empty, at its present epoch."""
        request = pb.EraseVolumeRequest(vm_number=vm.number, epoch=vm.epoch, index=index)
        await self._call(array, lambda stub: stub.EraseVolume, request)

    async def uses(self, array: str, vm_number: int) -> dict[int, SnapshotUse]:
        """Return the snapshots of a VM on ``array``, by number."""
        request = pb.ListSnapshotsRequest(vm_number=vm_number)
        reply = await self._call(array, lambda stub: stub.ListSnapshots, request)
        uses = map(SnapshotUse, reply.stored_bytes, reply.memory)
        return dict(zip(reply.snapshot, uses, strict=True))


class ArraysSlow(FusionError):
    """The arrays of a running VM did not take a snapshot within the pause of its guest."""


class SnapshotHosts:
    """Requests to hosts to take snapshots of running VMs."""

    def __init__(self, network: Network, clock: Clock, *, interval_s: float) -> None:
        self._stubs = Stubs(network, snapshots_pb2_grpc.HostSnapshotsStub)
        self._agents = Stubs(network, agent_pb2_grpc.AgentStub)
        self._clock = clock
        self._interval_s = interval_s

    async def take(self, host: Host, incarnation: int, snapshot: VmSnapshot) -> None:
        """Have ``host`` take a snapshot. After any failure, arrays may have pieces of it.

        Raises ``ArraysSlow`` if another attempt may succeed.
        """
        request = snapshots_pb2.PauseAndTakeRequest(
            host=host.name,
            incarnation=incarnation,
            vm_number=snapshot.vm.number,
            epoch=snapshot.epoch,
            snapshot=snapshot.number,
            memory=snapshot.memory,
            consistent=snapshot.consistent,
        )
        for attempt in range(ATTEMPTS):
            if attempt:
                await self._clock.sleep(self._interval_s)
            try:
                stub = self._stubs[host.name]
                reply = await stub.PauseAndTake(request, timeout=self._interval_s)
            except grpc.aio.AioRpcError as failure:
                error = error_of(failure)
                if isinstance(error, Refused | NotFound | InvalidInput):
                    raise error from None
                why = describe_failure(failure, f"host {host.name}")
                continue
            if reply.missing:
                raise ArraysSlow(reply.missing)
            return
        raise FusionError(why)

    async def follow(self, host: Host, snapshot: VmSnapshot) -> agent_pb2.ImageOrderProgress | None:
        """Return the progress of the memory, after a heartbeat interval or at its end.

        ``None`` if ``host`` does not answer. Raises ``NotFound`` if it does not store the memory.
        """
        request = agent_pb2.FollowImageOrderRequest(order=f"snapshot-{snapshot.number}")
        try:
            limit_s = ATTEMPTS * self._interval_s
            return await self._agents[host.name].FollowImageOrder(request, timeout=limit_s)
        except grpc.aio.AioRpcError as failure:
            error = error_of(failure)
            if isinstance(error, NotFound):
                raise NotFound(f"host {host.name} is no longer saving its memory") from None
            return None
