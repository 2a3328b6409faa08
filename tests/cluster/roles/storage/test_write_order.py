"""Late duplicates of writes, from a guest that overwrites its blocks."""

from __future__ import annotations

import grpc

from cluster.rpc.v1 import storage_pb2 as pb
from fusion.spec import GIB
from tests.support.storage.array_world import ArrayWorld, fails_with, running
from tests.support.worlds.virtual_time import in_virtual_time

BARRED = grpc.StatusCode.FAILED_PRECONDITION


async def write(world: ArrayWorld, data: bytes, order: int, epoch: int = 4) -> None:
    block = pb.Block(offset=0, size_bytes=4096, data=data)
    request = pb.WriteRequest(vm_number=1, epoch=epoch, blocks=[block], order=order)
    await world.stub.Write(request)


def test_an_earlier_write_does_not_replace_a_later_one() -> None:
    async def scenario() -> None:
        async with running() as world:
            await world.create(1, GIB)
            await world.open({1: 4})
            await write(world, b"first", 7)
            await write(world, b"second", 8)
            await write(world, b"second", 8)
            with fails_with(BARRED, "write 8 to volume 0 of VM i-00000001 was already applied"):
                await write(world, b"first", 7)
            assert await world.read(1, 4) == {0: b"second"}
            await write(world, b"without an order", 0)
            await world.open({1: 5})
            await write(world, b"on the standby", 1, epoch=5)
            assert await world.read(1, 5) == {0: b"on the standby"}

    in_virtual_time(scenario())
