"""Memory images of hibernated VMs: valid at one epoch, durable, and never left over."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import grpc
import pytest

from cluster.live.actors.stores import LiveStores
from cluster.roles.storage.store import _TABLES, ArrayStore
from cluster.rpc.v1 import images_pb2 as pb
from cluster.rpc.v1 import storage_pb2
from cluster.runtime.stores import opening
from fusion.base import seeds
from fusion.spec import GIB, DatastoreSpec
from tests.support.storage.array_world import SAN_1, ArrayWorld, fails_with, running, slow
from tests.support.worlds.virtual_time import in_virtual_time

REFUSED = grpc.StatusCode.FAILED_PRECONDITION
INVALID = grpc.StatusCode.INVALID_ARGUMENT
FULL = grpc.StatusCode.RESOURCE_EXHAUSTED
NOT_FOUND = grpc.StatusCode.NOT_FOUND

KIB, MIB = 1 << 10, 1 << 20
NOW, IMAGE, BACK = 4, 5, 6  # the epochs of a hibernation


async def given(world: ArrayWorld) -> None:
    """Make a volume for VM 1, and open it for a host."""
    await world.create(1, GIB)
    await world.open({1: NOW})


async def save(
    world: ArrayWorld,
    *parts: tuple[int, bytes],
    total: int = 0,
    epoch: int = NOW,
    image: int = IMAGE,
    size_bytes: int = MIB,
    datastore: str = "",
    vm: int = 1,
    snapshot: int = 0,
) -> int:
    """Write parts of the memory of a VM; return how many there are."""
    reply = await world.images.WriteMemory(
        pb.WriteMemoryRequest(
            vm_number=vm,
            epoch=epoch,
            image_epoch=image,
            datastore=datastore,
            parts=[
                pb.MemoryPart(number=n, stored_bytes=size_bytes, data=data) for n, data in parts
            ],
            total_parts=total,
            snapshot=snapshot,
        )
    )
    return reply.parts


async def load(
    world: ArrayWorld, image: int = IMAGE, from_part: int = 0, at_most: int = 0, vm: int = 1
) -> list[tuple[int, bytes]]:
    request = pb.ReadMemoryRequest(
        vm_number=vm, image_epoch=image, from_part=from_part, at_most=at_most
    )
    return [(each.part.number, each.part.data) async for each in world.images.ReadMemory(request)]


async def hand_over(world: ArrayWorld, from_epoch: int, to_epoch: int) -> bool:
    reply = await world.stub.HandOver(
        storage_pb2.HandOverRequest(vm_number=1, from_epoch=from_epoch, to_epoch=to_epoch)
    )
    return reply.granted


async def taken(world: ArrayWorld) -> int:
    return (await world.datastore()).allocated_bytes


def rows(world: ArrayWorld) -> Sequence[int]:
    """Return the number of rows in each table of images."""
    (store,) = world.process.stores._opened
    tables = ("memories", "memory_parts", "memory_images")
    return [store.execute(f"SELECT count(*) FROM {table}").fetchone()[0] for table in tables]


def test_a_vm_hibernates_and_wakes_over_restarts_of_the_array() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            assert await save(world, (2, b"c"), (0, b"a")) == 2
            await world.restart()
            assert await save(world, (1, b"b"), total=3) == 3
            assert await save(world, (1, b"b"), total=3) == 3  # repeated
            assert await taken(world) == 3 * MIB
            assert await hand_over(world, NOW, IMAGE)
            await world.restart()
            assert world.facts.memory_images(1) == {IMAGE: {0: b"a", 1: b"b", 2: b"c"}}
            assert await taken(world) == 3 * MIB
            assert await load(world) == [(0, b"a"), (1, b"b"), (2, b"c")]
            assert await load(world, from_part=1, at_most=1) == [(1, b"b")]
            assert await load(world, from_part=2, at_most=5) == [(2, b"c")]
            assert await hand_over(world, IMAGE, IMAGE + 2)
            assert await taken(world) == 0
            assert rows(world) == [0, 0, 0]
            with fails_with(
                REFUSED, "is at epoch 7 here, so its memory image for epoch 5 is no longer valid"
            ):
                await load(world)

    in_virtual_time(scenario())


@pytest.mark.parametrize("end", ["back", "fence", "open", "delete"])
def test_an_image_that_cannot_become_valid_is_dropped_without_a_request(end: str) -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            await save(world, (0, b"a"), total=1)
            if end == "back":
                assert await hand_over(world, NOW, BACK)
            elif end == "fence":
                await world.fence(1, BACK)
            elif end == "open":
                await world.open({1: BACK})
            else:
                await world.stub.DeleteVolumes(storage_pb2.DeleteVolumesRequest(vm_number=[1]))
            assert await taken(world) == 0
            assert rows(world) == [0, 0, 0]
            with fails_with(NOT_FOUND if end == "delete" else REFUSED):
                await save(world, (0, b"late"))
            await world.restart()
            assert await taken(world) == 0

    in_virtual_time(scenario())


def test_images_of_other_vms_and_of_a_later_attempt_stay() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            await world.create(2, GIB)
            await world.open({2: 1})
            await save(world, (0, b"other"), vm=2, epoch=1, image=2)
            await save(world, (0, b"old"))
            await save(world, (0, b"new"), image=8, total=1)
            await world.fence(1, BACK)
            assert await taken(world) == 2 * MIB
            assert await hand_over(world, BACK, 8)
            assert await load(world, image=8) == [(0, b"new")]

    in_virtual_time(scenario())


def test_only_the_holder_of_the_current_epoch_writes() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            with fails_with(REFUSED, "is at epoch 4 here, so epoch 3 is fenced"):
                await save(world, (0, b"a"), epoch=3)
            with fails_with(REFUSED, "not 5"):
                await save(world, (0, b"a"), epoch=5, image=6)
            await save(world, (0, b"a"), total=1)
            assert await hand_over(world, NOW, IMAGE)
            with fails_with(REFUSED):
                await save(world, (0, b"late"))
            assert await load(world) == [(0, b"a")]
            assert await taken(world) == MIB

    in_virtual_time(scenario())


def test_an_incomplete_image_is_not_committed() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            await save(world, (0, b"a"))
            assert not await hand_over(world, NOW, IMAGE)
            await save(world, (2, b"c"), total=3)
            await world.restart()
            assert not await hand_over(world, NOW, IMAGE)
            assert world.facts.memory_images(1) == {IMAGE: None}
            assert world.facts.epoch(1) == NOW
            with fails_with(REFUSED, "its memory image for epoch 5 is not valid yet"):
                await load(world)
            assert await hand_over(world, NOW, BACK)
            assert not await hand_over(world, NOW, IMAGE)

    in_virtual_time(scenario())


def test_an_image_that_becomes_void_while_it_is_read_ends_with_an_error() -> None:
    async def scenario() -> None:
        async with running(slow(1.0)) as world:
            await given(world)
            await save(world, (0, b"a"), (1, b"b"), total=2, size_bytes=KIB)
            await hand_over(world, NOW, IMAGE)
            reading = asyncio.ensure_future(load(world))
            await world.clock.sleep(0.001)
            await world.fence(1, BACK)
            with fails_with(REFUSED, "is no longer valid"):
                await reading

    in_virtual_time(scenario())


def test_an_image_that_does_not_fit_changes_nothing_and_holds_no_vm_up() -> None:
    async def scenario() -> None:
        async with running(replace(SAN_1, datastores=(DatastoreSpec("ds-1", 3 * MIB),))) as world:
            await given(world)
            await save(world, (0, b"a"), (1, b"b"))
            with fails_with(FULL, "datastore ds-1 is full: 1 MiB of 3 MiB is free, but 2 MiB is"):
                await save(world, (1, b"B"), (2, b"c"), (3, b"d"))
            assert await taken(world) == 2 * MIB
            assert list((await world.renew({1: NOW})).full) == []
            await save(world, (2, b"c"), total=3)
            assert await hand_over(world, NOW, IMAGE)
            assert await load(world) == [(0, b"a"), (1, b"b"), (2, b"c")]

    in_virtual_time(scenario())


def test_impossible_requests_are_refused_with_a_reason() -> None:
    async def scenario() -> None:
        async with running() as world:
            with fails_with(
                NOT_FOUND, "VM i-00000001 has no volumes here; use the array that holds its"
            ):
                await save(world, (0, b"a"))
            await given(world)
            with fails_with(INVALID, "image_epoch: 4 must be higher than the VM's epoch, 4"):
                await save(world, (0, b"a"), image=NOW)
            with fails_with(INVALID, "image_epoch: must be from 1 to"):
                await save(world, (0, b"a"), image=1 << 63)
            with fails_with(
                INVALID, "datastore 'ds-9' not found on array san-1; it has ds-1, ds-2"
            ):
                await save(world, (0, b"a"), datastore="ds-9")
            with fails_with(INVALID, "part 2 is out of range for 2 parts numbered from 0"):
                await save(world, (2, b"a"), total=2)
            with fails_with(INVALID, "stored_bytes: too large for one part of a memory image"):
                await save(world, (0, b"a"), size_bytes=1 << 63)
            assert rows(world) == [0, 0, 0]
            await save(world, (0, b"a"), total=1)
            with fails_with(REFUSED, "is on datastore ds-1, not on ds-2"):
                await save(world, (0, b"a"), datastore="ds-2")
            with fails_with(REFUSED, "the memory image has 1 parts, not 2"):
                await save(world, (1, b"b"), total=2)
            await world.fence(1, IMAGE)
            await world.fence(1, BACK)
            assert await taken(world) == 0
            await hand_over(world, BACK, BACK + 1)
            with fails_with(NOT_FOUND, "memory image of VM i-00000001 at epoch 7 not found here"):
                await load(world, image=BACK + 1)

    in_virtual_time(scenario())


@pytest.mark.seeds(0, 1, 2)
def test_an_image_is_whole_though_the_array_is_killed_again_and_again(
    seed: int, is_listed: bool
) -> None:
    async def scenario() -> None:
        chance = seeds.generator(seed, "kills")
        async with running(replace(SAN_1, iops=20.0, service_s=0.1)) as world:

            async def write(part: int) -> None:
                while True:
                    try:
                        await save(world, (part, b"%d" % part), total=30, size_bytes=MIB)
                    except grpc.aio.AioRpcError:
                        await world.clock.sleep(0.1)
                    else:
                        return

            await given(world)
            await write(0)
            writes = asyncio.gather(*map(write, range(1, 30)))
            kills = 0
            while not writes.done():
                assert not await hand_over(world, NOW, IMAGE)
                await world.clock.sleep(float(chance.exponential(0.5)))
                await world.restart()
                kills += 1
            if is_listed:
                assert kills > 3
            assert await taken(world) == 30 * MIB
            assert await hand_over(world, NOW, IMAGE)
            assert await load(world) == [(part, b"%d" % part) for part in range(30)]
            await world.fence(1, BACK)
            assert rows(world) == [0, 0, 0]

    in_virtual_time(scenario())


def test_a_large_part_occupies_one_channel_for_long() -> None:
    async def scenario() -> None:
        async with running(slow(0.01)) as world:
            await given(world)
            begun_s = world.clock.now()
            await save(world, (0, b"a"), size_bytes=GIB)
            assert world.clock.now() - begun_s == pytest.approx(4096 * 0.01, rel=0.1)

    in_virtual_time(scenario())


def test_a_store_of_the_first_schema_gets_the_tables(tmp_path: Path) -> None:
    stores = LiveStores(tmp_path)
    with opening(stores, "san-1", (_TABLES,), title="x") as connection:
        connection.execute("INSERT INTO locks VALUES (1, 3)")
        connection.commit()
        connection.close()
    store = ArrayStore.open(stores, "san-1", lambda _: None)
    assert store.epochs() == [(1, 3)]
    assert store.images.names() == []
