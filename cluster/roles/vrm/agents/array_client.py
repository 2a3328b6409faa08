"""Client for requests to storage arrays; each is sent once."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence

import grpc

from cluster.roles.vrm.inventory.records import Vm
from cluster.rpc.errors import describe_failure, error_of, reason_of
from cluster.rpc.v1 import storage_pb2, storage_pb2_grpc
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Plane, Stubs
from fusion.base.reasons import typed_reason
from fusion.errors import FusionError, InvalidInput, NotFound, Refused
from fusion.spec import ArraySpec
from fusion.storage.catalog import Catalog


class ArrayUnavailable(FusionError):
    """An array did not answer in time; it may or may not have executed the request."""


class ArrayCalls[Stub]:
    """Requests of one service to arrays, by name.

    Each raises ``ArrayUnavailable`` if the array does not answer within ``limit_s``, and the
    array's own error if it refuses.
    """

    def __init__(
        self, network: Network, stub: Callable[[grpc.aio.Channel], Stub], limit_s: float
    ) -> None:
        self._stubs = Stubs(network, stub, Plane.STORAGE)
        self._limit_s = limit_s

    async def _call[Reply](
        self,
        array: str,
        method: Callable[[Stub], Callable[..., Awaitable[Reply]]],
        request: object,
        limit_s: float = 0.0,
    ) -> Reply:
        call = method(self._stubs[array])
        return await answer_of(array, call(request, timeout=limit_s or self._limit_s))


class ArrayClient(ArrayCalls[storage_pb2_grpc.StorageArrayStub]):
    """Requests to the arrays of a datacenter for the volumes and epochs of VMs."""

    def __init__(self, specs: Sequence[ArraySpec], network: Network, *, limit_s: float) -> None:
        super().__init__(network, storage_pb2_grpc.StorageArrayStub, limit_s)
        #: Datastores; those of ``Agents.arrays`` follow changes, in place, as do these mappings.
        self.catalog = Catalog(specs)
        self.specs = self.catalog.arrays
        self.array_of = self.catalog.array_of
        self.capacity_bytes = self.catalog.capacity_bytes

    async def create_volumes(self, array: str, vms: Sequence[Vm]) -> dict[int, str]:
        """Create the volumes of ``vms`` on ``array``; return refusals by number of VM."""
        request = storage_pb2.CreateVolumesRequest()
        for vm in vms:
            for index, volume in vm.spec.indexed_volumes():
                if volume.array == array:
                    request.vm_number.append(vm.number)
                    request.index.append(index)
                    request.datastore.append(volume.datastore)
                    request.size_bytes.append(volume.size_bytes)
                    request.thin.append(volume.thin)
                    request.data_bytes.append(volume.data_bytes)
                    if array in self.specs and self.specs[array].on_hosts:
                        request.vm_name.append(vm.name)
        if not any(request.data_bytes):
            request.ClearField("data_bytes")
        reply = await self._call(array, lambda stub: stub.CreateVolumes, request)
        return {
            refusal.vm_number: typed_reason(refusal.reason, refusal.lacks_room)
            for refusal in reply.refusals
        }

    async def delete_volumes(self, array: str, numbers: Sequence[int]) -> None:
        """Delete all volumes on ``array`` of the VMs with ``numbers``."""
        request = storage_pb2.DeleteVolumesRequest(vm_number=numbers)
        await self._call(array, lambda stub: stub.DeleteVolumes, request)

    async def fence(self, array: str, epoch_of: Mapping[int, int]) -> dict[int, float]:
        """Bar all epochs below those of ``epoch_of``, which has VMs by number.

        Returns for each VM the seconds for which a lease of a barred epoch may still run.
        """
        request = storage_pb2.FenceRequest(vm_number=list(epoch_of), epoch=list(epoch_of.values()))
        reply = await self._call(array, lambda stub: stub.Fence, request)
        return dict(zip(epoch_of, reply.remaining_s, strict=True))

    async def epoch(self, vm: Vm) -> int:
        """Return the epoch of ``vm`` on its home array, that of its first volume.

        During a migration, this array decides which host owns the VM.
        """
        request = storage_pb2.ReadEpochsRequest(vm_number=[vm.number])
        reply = await self._call(vm.spec.arrays[0], lambda stub: stub.ReadEpochs, request)
        return reply.epoch[0]

    async def heartbeats(self, array: str) -> storage_pb2.ReadHeartbeatsReply:
        request = storage_pb2.ReadHeartbeatsRequest()
        return await self._call(array, lambda stub: stub.ReadHeartbeats, request)

    async def datastores(
        self, array: str, names: Sequence[str] = ()
    ) -> storage_pb2.ListDatastoresReply:
        request = storage_pb2.ListDatastoresRequest(names=names)
        return await self._call(array, lambda stub: stub.ListDatastores, request)

    async def _call[Reply](
        self,
        array: str,
        method: Callable[[storage_pb2_grpc.StorageArrayStub], Callable[..., Awaitable[Reply]]],
        request: object,
        limit_s: float = 0.0,
    ) -> Reply:
        if array not in self.specs:
            raise ArrayUnavailable(f"storage {array} not found in this datacenter")
        return await super()._call(array, method, request, limit_s)


class HomeArrayClient(ArrayClient):
    """Requests to the arrays that decide who has a VM."""

    async def hand_over(self, vm: Vm, from_epoch: int, to_epoch: int) -> storage_pb2.HandOverReply:
        """Change the epoch of ``vm`` if it is ``from_epoch``."""
        request = storage_pb2.HandOverRequest(
            vm_number=vm.number, from_epoch=from_epoch, to_epoch=to_epoch
        )
        return await self._call(vm.spec.arrays[0], lambda stub: stub.HandOver, request)


async def answer_of[Reply](array: str, call: Awaitable[Reply]) -> Reply:
    """Return the answer of ``array`` to a call.

    Raises the array's own error if it refuses or has no room, and ``ArrayUnavailable`` if it does
    not answer.
    """
    try:
        return await call
    except grpc.aio.AioRpcError as failure:
        error = error_of(failure)
        if isinstance(error, Refused | NotFound | InvalidInput):
            raise error from None
        if failure.code() is grpc.StatusCode.RESOURCE_EXHAUSTED:
            raise Refused(reason_of(failure) or f"storage {array} is full") from None
        raise ArrayUnavailable(describe_failure(failure, f"storage {array}")) from failure


async def repeat_while_silent[Reply](
    request: Callable[[], Awaitable[Reply]], attempts: int, *, clock: Clock, gap_s: float
) -> Reply:
    """Return the answer to ``request``, which is sent again while its array does not answer.

    Raises ``ArrayUnavailable`` after the last of the ``attempts``.
    """
    for _ in range(attempts - 1):
        try:
            return await request()
        except ArrayUnavailable:
            await clock.sleep(gap_s)
    return await request()
