"""Requests to arrays for the content of VMs, repeated while an array does not answer."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from cluster.roles.vrm.agents.array_client import ArrayCalls, answer_of, repeat_while_silent
from cluster.rpc.v1 import images_pb2, images_pb2_grpc, storage_pb2, transfers_pb2_grpc
from cluster.rpc.v1 import transfers_pb2 as pb
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Plane, Stubs

#: Calls to an array until it counts as silent.
ATTEMPTS = 5


class TransferArrays(ArrayCalls[transfers_pb2_grpc.VolumeContentsStub]):
    """Requests to arrays by name; all can be repeated.

    An array has ``limit_s`` for an answer. After that a request is repeated, and
    ``ArrayUnavailable`` ends the last attempt. Errors of the array are raised at once.
    """

    def __init__(self, network: Network, clock: Clock, *, limit_s: float, retry_s: float) -> None:
        super().__init__(network, transfers_pb2_grpc.VolumeContentsStub, limit_s)
        self._images = Stubs(network, images_pb2_grpc.ImagesStub, Plane.STORAGE)
        self._clock = clock
        self._retry_s = retry_s

    async def read_blocks(self, array: str, request: pb.ReadBlocksRequest) -> pb.ReadBlocksReply:
        return await self.insist(lambda: self._call(array, lambda stub: stub.ReadBlocks, request))

    async def count_changes(
        self, array: str, request: pb.CountChangesRequest
    ) -> pb.CountChangesReply:
        """Return what disk loads have written. This request alone is not repeated."""
        return await self._call(array, lambda stub: stub.CountChanges, request)

    async def write_blocks(self, array: str, request: storage_pb2.WriteRequest) -> None:
        await self.insist(lambda: self._call(array, lambda stub: stub.WriteBlocks, request))

    async def read_memory(
        self, array: str, request: images_pb2.ReadMemoryRequest
    ) -> images_pb2.MemoryPart | None:
        """Return the part at which ``request`` begins; ``None`` after the last one."""

        async def read() -> images_pb2.MemoryPart | None:
            replies = self._images[array].ReadMemory(request, timeout=self._limit_s)
            async for reply in replies:
                return reply.part
            return None

        return await self.insist(lambda: answer_of(array, read()))

    async def write_memory(self, array: str, request: images_pb2.WriteMemoryRequest) -> None:
        stub = self._images[array]
        await self.insist(
            lambda: answer_of(array, stub.WriteMemory(request, timeout=self._limit_s))
        )

    async def insist[Reply](self, call: Callable[[], Awaitable[Reply]]) -> Reply:
        """Return the result of ``call``, which is repeated while its array does not answer."""
        return await repeat_while_silent(call, ATTEMPTS, clock=self._clock, gap_s=self._retry_s)
