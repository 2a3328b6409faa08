"""Snapshots and clones over the protocol of an array, with their data, across its restarts."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

import grpc
import numpy as np
import pytest

from cluster.rpc.v1 import images_pb2 as pb
from cluster.rpc.v1 import storage_pb2
from fusion.base import seeds
from fusion.spec import GIB
from tests.cluster.roles.storage.test_memory_images import load, save
from tests.support.storage.array_world import ArrayWorld, fails_with, running, slow
from tests.support.worlds.virtual_time import in_virtual_time

REFUSED = grpc.StatusCode.FAILED_PRECONDITION
INVALID = grpc.StatusCode.INVALID_ARGUMENT
NOT_FOUND = grpc.StatusCode.NOT_FOUND
FULL = grpc.StatusCode.RESOURCE_EXHAUSTED

BLOCK = 4096


async def given(world: ArrayWorld, vm: int = 1, thin: bool = True) -> None:
    """Make a volume for a VM, and open it at epoch 1."""
    await world.create(vm, GIB, thin=thin)
    await world.open({vm: 1})


async def take(world: ArrayWorld, snapshot: int, vm: int = 1, epoch: int = 1) -> None:
    await world.snapshots.TakeSnapshot(
        pb.TakeSnapshotRequest(vm_number=vm, epoch=epoch, snapshot=snapshot)
    )


async def drop(world: ArrayWorld, snapshot: int, vm: int = 1) -> None:
    await world.snapshots.DropSnapshot(pb.DropSnapshotRequest(vm_number=vm, snapshot=snapshot))


async def revert(
    world: ArrayWorld, snapshot: int, vm: int = 1, epoch: int = 1, image: int = 0
) -> None:
    await world.snapshots.RevertVolumes(
        pb.RevertVolumesRequest(vm_number=vm, epoch=epoch, snapshot=snapshot, image_epoch=image)
    )


async def clone(
    world: ArrayWorld,
    snapshot: int,
    *vms: int,
    source: int = 1,
    linked: bool = True,
    epoch: int = 1,
) -> None:
    await world.snapshots.CloneVolumes(
        pb.CloneVolumesRequest(
            vm_number=vms,
            epoch=[1] * len(vms),
            source=source,
            snapshot=snapshot,
            linked=linked,
        )
    )


async def delete(world: ArrayWorld, *vms: int) -> None:
    await world.stub.DeleteVolumes(storage_pb2.DeleteVolumesRequest(vm_number=vms))


class FullCopies:
    """Random operations on an array, each repeated on dictionaries that are copied as a whole."""

    KINDS = ("write", "take", "drop", "revert", "clone", "delete")
    SHARES = (0.4, 0.2, 0.15, 0.1, 0.1, 0.05)

    def __init__(self, world: ArrayWorld, chance: np.random.Generator) -> None:
        self.world = world
        self.chance = chance
        self.live: dict[int, dict[int, bytes]] = {1: {}}  # by VM
        self.kept: dict[tuple[int, int], dict[int, bytes]] = {}  # by VM and snapshot
        self.steps = 0

    async def step(self) -> None:
        self.steps += 1
        vm = int(self.chance.choice(sorted(self.live)))
        kind = str(self.chance.choice(self.KINDS, p=self.SHARES))
        there = [snapshot for owner, snapshot in self.kept if owner == vm]
        if kind in ("write", "take", "delete"):
            await getattr(self, kind)(vm)
        elif there:
            await getattr(self, kind)(vm, int(self.chance.choice(there)))

    async def write(self, vm: int) -> None:
        offsets = self.chance.integers(8, size=int(self.chance.integers(1, 5))).tolist()
        data = {BLOCK * offset: b"%d" % self.steps for offset in offsets}
        await self.world.write(vm, 1, *data.items())
        self.live[vm] |= data

    async def take(self, vm: int) -> None:
        await take(self.world, self.steps, vm)
        self.kept[vm, self.steps] = dict(self.live[vm])

    async def drop(self, vm: int, snapshot: int) -> None:
        with suppress_refusal("linked clones"):
            await drop(self.world, snapshot, vm)
            del self.kept[vm, snapshot]

    async def revert(self, vm: int, snapshot: int) -> None:
        await revert(self.world, snapshot, vm)
        self.live[vm] = dict(self.kept[vm, snapshot])

    async def clone(self, vm: int, snapshot: int) -> None:
        new = max(self.live) + 1
        if len(self.live) < 5:
            linked = bool(self.chance.integers(2))
            await clone(self.world, snapshot, new, source=vm, linked=linked)
            await self.world.open({new: 1})
            self.live[new] = dict(self.kept[vm, snapshot])

    async def delete(self, vm: int) -> None:
        if len(self.live) > 1:
            with suppress_refusal("linked clone"):
                await delete(self.world, vm)
                del self.live[vm]
                self.kept = {key: data for key, data in self.kept.items() if key[0] != vm}

    async def check(self) -> None:
        facts = self.world.facts
        for vm, content in self.live.items():
            assert await self.world.read(vm, 1) == content
            assert set(facts.offsets(vm, 0)) == set(content)
        for (vm, snapshot), content in self.kept.items():
            assert facts.snapshot_data(vm, snapshot, 0) == content
        entries = {(vm, data) for vm, its in self.live.items() for data in its.values()}
        assert set(facts.entries(0)) == entries


@contextmanager
def suppress_refusal(said: str) -> Iterator[None]:
    """Accept that the request in the block is refused, with ``said`` as the reason."""
    try:
        yield
    except grpc.aio.AioRpcError as refusal:
        assert said in str(refusal.details())


@pytest.mark.seeds(0)
def test_data_equals_that_of_full_copies_whatever_happens(seed: int, is_listed: bool) -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            copies = FullCopies(world, seeds.generator(seed, "snapshots"))
            for number in range(150):
                await copies.step()
                if number % 7 == 0:
                    before = world.facts.datastores(), world.facts.image_use()
                    await world.restart()
                    assert (world.facts.datastores(), world.facts.image_use()) == before
                await copies.check()
            if is_listed:
                assert copies.kept
            (store,) = world.process.stores._opened
            stored = store.execute("SELECT sum(size_bytes) FROM blocks").fetchone()
            assert stored == ((await world.datastore()).allocated_bytes,)

    in_virtual_time(scenario())


def test_a_block_that_a_write_frees_stays_free_after_a_restart() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            for snapshot in (1, 2):
                await world.write(1, 1, (0, b"old"))
                await take(world, snapshot)
            await revert(world, 1)
            await drop(world, 1)  # only the volume still reads its block
            await world.write(1, 1, (0, b"new"))
            before = world.facts.datastores()
            await world.restart()
            assert world.facts.datastores() == before

    in_virtual_time(scenario())


def test_a_snapshot_is_taken_only_at_the_current_epoch_and_not_once_it_was_dropped() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            await world.write(1, 1, (0, b"old"))
            await take(world, 1)
            await take(world, 1)
            await drop(world, 2)
            await world.restart()
            with fails_with(REFUSED, "snapshot 2 of VM i-00000001 was dropped; use a new number"):
                await take(world, 2)
            await world.fence(1, 2)
            with fails_with(REFUSED, "is at epoch 2 here, so epoch 1 is fenced"):
                await take(world, 3)
            with fails_with(REFUSED, "1 is fenced"):
                await revert(world, 1)
            await take(world, 3, epoch=2)
            (store,) = world.process.stores._opened
            assert store.execute("SELECT * FROM dropped_snapshots").fetchall() == []
            assert world.facts.snapshots(1) == [1, 3]

    in_virtual_time(scenario())


def test_a_vm_returns_to_its_memory_and_volumes_of_one_instant() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            await world.write(1, 1, (0, b"then"))
            with fails_with(NOT_FOUND, "snapshot 1 of VM i-00000001 not found here"):
                await save(world, (0, b"ram"), epoch=1, image=0, snapshot=1)
            await take(world, 1)
            await save(world, (0, b"ram"), epoch=1, image=0, snapshot=1)
            await world.write(1, 1, (0, b"now"), (BLOCK, b"more"))
            await world.fence(1, 2)
            with fails_with(REFUSED, "is incomplete: it has only 1 parts"):
                await revert(world, 1, epoch=2, image=3)
            assert await world.read(1, 2) == {0: b"now", BLOCK: b"more"}
            await save(world, (1, b"ram2"), epoch=2, image=0, snapshot=1, total=2)
            listed = await world.snapshots.ListSnapshots(pb.ListSnapshotsRequest(vm_number=1))
            assert (list(listed.snapshot), list(listed.memory)) == ([1], [True])
            assert list(listed.stored_bytes) == [BLOCK + 2 * (1 << 20)]
            with fails_with(INVALID, "image_epoch: 2 must be higher than epoch 2"):
                await revert(world, 1, epoch=2, image=2)
            taken = (await world.datastore()).allocated_bytes
            for _ in range(2):
                await revert(world, 1, epoch=2, image=3)
                await world.restart()
            assert (await world.datastore()).allocated_bytes == taken - 2 * BLOCK
            handed = await world.stub.HandOver(
                storage_pb2.HandOverRequest(vm_number=1, from_epoch=2, to_epoch=3)
            )
            assert handed.granted
            with fails_with(REFUSED, "2 is fenced"):
                await revert(world, 1, epoch=2, image=3)
            await drop(world, 1)
            assert await load(world, image=3) == [(0, b"ram"), (1, b"ram2")]
            assert await world.read(1, 3) == {0: b"then"}
            await world.fence(1, 4)
            assert (await world.datastore()).allocated_bytes == BLOCK

    in_virtual_time(scenario())


def test_a_hundred_linked_clones_take_no_space_and_begin_with_the_memory_of_the_image() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            await world.write(1, 1, *((BLOCK * n, b"%d" % n) for n in range(1000)))
            await take(world, 1)
            await save(world, (0, b"ram"), epoch=1, image=0, snapshot=1, total=1)
            before = (await world.datastore()).allocated_bytes
            clones = range(2, 102)
            request = pb.CloneVolumesRequest(
                vm_number=clones,
                epoch=[1] * 100,
                image_epoch=[2] * 100,
                source=1,
                snapshot=1,
                linked=True,
            )
            for _ in range(2):
                await world.snapshots.CloneVolumes(request)
            assert (await world.datastore()).allocated_bytes == before
            assert (await world.datastore()).volumes == 101
            await world.restart()
            handed = await world.stub.HandOver(
                storage_pb2.HandOverRequest(vm_number=50, from_epoch=1, to_epoch=2)
            )
            assert handed.granted
            assert await load(world, image=2, vm=50) == [(0, b"ram")]
            await world.write(50, 2, (0, b"mine"))
            assert (await world.read(50, 2))[0] == b"mine"
            assert (await world.read(1, 1))[0] == b"0"
            with fails_with(
                REFUSED, "snapshot 1 of VM i-00000001 is the base image for 100 linked"
            ):
                await drop(world, 1)
            with fails_with(REFUSED, "holds the base image for linked clone i-00000002"):
                await delete(world, 1)
            await delete(world, *clones)
            assert (await world.datastore()).allocated_bytes == before
            await delete(world, 1)
            assert (await world.datastore()).allocated_bytes == 0

    in_virtual_time(scenario())


def test_a_clone_that_was_given_up_is_not_made_by_a_late_request() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            await take(world, 1)
            await world.fence(2, 2)
            await delete(world, 2)
            with fails_with(REFUSED, "VM i-00000002 was abandoned at epoch 1; use a new VM"):
                await clone(world, 1, 2, 3)
            assert (await world.datastore()).volumes == 1

    in_virtual_time(scenario())


def test_a_clone_gets_a_new_image_only_at_the_epoch_of_its_start() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            await world.write(1, 1, (0, b"v1"))
            await take(world, 1)
            await world.write(1, 1, (0, b"v2"))
            await take(world, 2)
            await clone(world, 1, 2)
            await world.write(2, 1, (BLOCK, b"mine"))
            update = pb.ChangeImageRequest(vm_number=2, epoch=2, source=1, snapshot=2)
            with fails_with(REFUSED, "is still at epoch 1 here, not 2"):
                await world.snapshots.ChangeImage(update)
            await world.fence(2, 2)
            await world.snapshots.ChangeImage(update)
            assert await world.read(2, 2) == {0: b"v2"}
            await drop(world, 1)
            await world.restart()
            assert await world.read(2, 2) == {0: b"v2"}

    in_virtual_time(scenario())


def test_full_clones_take_time_and_space_and_do_not_begin_without_room() -> None:
    async def scenario() -> None:
        async with running() as world:
            await given(world)
            await world.write(1, 1, (0, b"large"), size_bytes=GIB)
            await take(world, 1)
            begun_s = world.clock.now()
            await clone(world, 1, 2, linked=False)
            assert world.clock.now() - begun_s == pytest.approx(4096 * 0.0005, rel=0.1)
            assert (await world.datastore()).allocated_bytes == 2 * GIB
            with fails_with(FULL, "8 GiB of 10 GiB is free, but 9 GiB is needed"):
                await clone(world, 1, *range(3, 12), linked=False)
            assert (await world.datastore()).volumes == 2
            await drop(world, 1)
            await delete(world, 1)
            assert await world.read(2, 1) == {0: b"large"}

    in_virtual_time(scenario())


def test_clones_are_made_for_all_vms_or_none_when_the_array_is_killed() -> None:
    async def scenario() -> None:
        async with running(slow(1.0)) as world:
            await given(world)
            await world.write(1, 1, (0, b"x"))
            await take(world, 1)
            making = asyncio.ensure_future(clone(world, 1, 2, 3, linked=False))
            await world.clock.sleep(0.001)
            await world.restart()
            with fails_with(grpc.StatusCode.UNAVAILABLE):
                await making
            assert (await world.datastore()).volumes == 1
            for _ in range(2):
                await clone(world, 1, 2, 3, linked=False)
            await world.restart()
            assert (await world.datastore()).allocated_bytes == 3 * BLOCK
            assert await world.read(3, 1) == {0: b"x"}

    in_virtual_time(scenario())
