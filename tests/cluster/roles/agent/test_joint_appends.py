"""Entries for several guests in one message, answered where possible at once."""

from __future__ import annotations

import asyncio

import grpc
import pytest

from cluster.rpc.v1 import service_pb2, service_pb2_grpc
from cluster.runtime.network import Plane
from cluster.simulated.network.network import SimulatedNetwork
from cluster.telemetry.metrics.storage import Operation
from fusion.spec import ArraySpec, DatastoreSpec
from fusion.vms.states import vm_id
from tests.support.storage.storage_world import (
    LEASE_S,
    SAN_1,
    SAN_2,
    StorageWorld,
    disk_vm,
    storing,
)
from tests.support.worlds.virtual_time import in_virtual_time, until

RAM, DISK = service_pb2.DURABILITY_RAM, service_pb2.DURABILITY_DISK

#: Room for five entries.
SMALL = ArraySpec("san-1", (DatastoreSpec("ds-1", 5 * 4096),))


class Client:
    """Client of VMs 1 to 3 that appends to several ledgers at once."""

    def __init__(self, world: StorageWorld) -> None:
        channel = SimulatedNetwork(world.fabric, "gateway").channel("chassis-1", Plane.SERVICE)
        self._guest = service_pb2_grpc.GuestStub(channel)

    async def append(
        self,
        number: int,
        vms: tuple[int, ...] = (1, 2, 3),
        durability: service_pb2.Durability.ValueType = DISK,
        limit_s: float = 9.0,
    ) -> list[int]:
        """Append an entry to the ledger of each VM; return the epochs of the answer."""
        request = service_pb2.AppendTogetherRequest(
            vm_number=vms,
            client=["c1"] * len(vms),
            number=[number] * len(vms),
            size_bytes=[4096] * len(vms),
            durability=[durability] * len(vms),
        )
        return list((await self._guest.AppendTogether(request, timeout=limit_s)).epoch)

    async def append_alone(self, vm: int, number: int) -> int:
        request = service_pb2.AppendRequest(
            vm=vm_id(vm), client="c1", number=number, size_bytes=4096, durability=DISK
        )
        return (await self._guest.Append(request, timeout=9.0)).epoch

    async def ledger(self, vm: int) -> tuple[list[int], list[int]]:
        request = service_pb2.ReadLedgerRequest(vm=vm_id(vm), client="c1")
        reply = await self._guest.ReadLedger(request, timeout=9.0)
        return list(reply.first), list(reply.last)


async def known_guests(world: StorageWorld) -> Client:
    """Run VMs 1 to 3 at epoch 4, each with entry 1 in its ledger, already read into memory."""
    await world.run_vms(*(disk_vm(f"vm-{number}") for number in (1, 2, 3)), epoch=4)
    client = Client(world)
    for vm in (1, 2, 3):
        assert await client.append_alone(vm, 1) == 4
    return client


def on_volumes(world: StorageWorld, array: str = "san-1") -> list[int]:
    """Return the number of blocks that an array has of each VM."""
    facts = world.roles[array].facts
    assert facts is not None
    return [len(facts.offsets(vm, 0)) for vm in (1, 2, 3)]


def test_entries_of_several_guests_are_written_with_one_message() -> None:
    async def scenario() -> None:
        async with storing(StorageWorld()) as world:
            client = await known_guests(world)
            calls = world.fabric.calls
            assert await client.append(2) == [4, 4, 4]
            assert (world.fabric.calls - calls, on_volumes(world)) == (2, [2, 2, 2])
            assert world.roles["san-1"]._counts.total[Operation.WRITE] == 6, "one for each VM"
            assert await client.append(2) == [4, 4, 4], "they are there"
            assert on_volumes(world) == [2, 2, 2]

    in_virtual_time(scenario())


def test_entries_of_memory_are_written_with_the_next_durable_one() -> None:
    async def scenario() -> None:
        async with storing(StorageWorld()) as world:
            client = await known_guests(world)
            assert await client.append(2, (1, 2), RAM) == [4, 4]
            assert on_volumes(world) == [1, 1, 1]
            assert await client.append(3, (1,)) == [4]
            assert on_volumes(world) == [3, 1, 1]
            await world.at(world.clock.now() + 5.1)
            assert on_volumes(world) == [3, 2, 1]

    in_virtual_time(scenario())


def test_guests_without_their_ledger_in_memory_need_separate_calls() -> None:
    async def scenario() -> None:
        async with storing(StorageWorld()) as world:
            client = await known_guests(world)
            world.agent.crash_guest("cna-01", 2)
            assert await client.append(2, (1, 2, 9)) == [4, 0, 0]
            assert await client.append_alone(2, 2) == 4
            assert await client.append(3) == [4, 4, 4]

    in_virtual_time(scenario())


def test_volumes_on_several_arrays_are_written() -> None:
    async def scenario() -> None:
        async with storing(StorageWorld(arrays=(SAN_1, SAN_2))) as world:
            await world.run_vms(disk_vm("a"), disk_vm("b", SAN_2), disk_vm("c"))
            client = Client(world)
            for vm in (1, 2, 3):
                await client.append_alone(vm, 1)
            assert await client.append(2) == [1, 1, 1]
            assert (on_volumes(world), on_volumes(world, "san-2")) == ([2, 0, 2], [0, 2, 0])

    in_virtual_time(scenario())


def test_a_hanging_array_delays_no_guest_on_another_one() -> None:
    async def scenario() -> None:
        async with storing(StorageWorld(arrays=(SAN_1, SAN_2))) as world:
            await world.run_vms(disk_vm("a"), disk_vm("b", SAN_2), disk_vm("c"))
            client = Client(world)
            for vm in (1, 2, 3):
                await client.append_alone(vm, 1)
            world.fabric.wires.cut("chassis-1", "san-1", Plane.STORAGE)
            began_s = world.clock.now()
            assert await client.append(2) == [0, 1, 0]
            assert world.clock.now() < began_s + 0.3
            assert await client.append(3, (2,)) == [1]
            waiting = asyncio.ensure_future(client.append_alone(1, 2))
            await world.at(began_s + 0.6)
            world.fabric.wires.mend("chassis-1", "san-1", Plane.STORAGE)
            assert await waiting == 1
            assert await client.append(3, (1, 3)) == [1, 1]

    in_virtual_time(scenario())


def test_a_guest_with_a_barred_epoch_does_not_delay_the_others() -> None:
    async def scenario() -> None:
        async with storing(StorageWorld()) as world:
            client = await known_guests(world)
            await world.fence(2, epoch=7)
            assert await client.append(2) == [4, 0, 4]
            assert on_volumes(world) == [2, 1, 2]
            await until(lambda: world.agent.copies.get("cna-01", 2) is None, "the void copy to go")
            assert await client.append(3, (1, 3)) == [4, 4]

    in_virtual_time(scenario())


def test_a_guest_without_room_on_its_datastore_waits_alone() -> None:
    async def scenario() -> None:
        async with storing(StorageWorld(arrays=(SMALL,))) as world:
            client = await known_guests(world)
            epochs = await client.append(2)
            assert epochs == [4, 4, 0]
            await until(lambda: world.notices("vm.held"), "it to be frozen")
            assert await client.append(3, (3,)) == [0]
            await world.delete(1)
            await until(lambda: not world.held(3).causes, "the write")
            assert await client.append_alone(3, 2) == 4
            assert await client.ledger(3) == ([1], [2])

    in_virtual_time(scenario())


def test_a_guest_whose_lease_ended_meanwhile_does_not_answer() -> None:
    async def scenario() -> None:
        async with storing(StorageWorld()) as world:
            client = await known_guests(world)
            # Renewals and writes reach the array, but its answers arrive too late.
            world.fabric.wires.cut("san-1", "chassis-1", Plane.STORAGE)
            began_s = world.clock.now()
            answer = await client.append(2, limit_s=2 * LEASE_S)
            assert answer == [0, 0, 0]
            assert world.clock.now() < began_s + LEASE_S
            assert on_volumes(world) == [2, 2, 2]
            await world.at(began_s + LEASE_S + 1.0)
            assert await client.append(2, durability=RAM) == [0, 0, 0], "they are frozen"
            world.fabric.wires.mend("san-1", "chassis-1", Plane.STORAGE)
            assert await client.append_alone(1, 2) == 4
            assert await client.append(2) == [4, 4, 4]

    in_virtual_time(scenario())


def test_entries_under_way_are_written_even_if_their_clients_stop_waiting() -> None:
    async def scenario() -> None:
        async with storing(StorageWorld()) as world:
            client = await known_guests(world)
            world.fabric.wires.cut("chassis-1", "san-1", Plane.STORAGE)
            with pytest.raises(grpc.aio.AioRpcError, match="Deadline"):
                await client.append(2, limit_s=0.2)
            waiting = asyncio.ensure_future(client.append_alone(1, 3))
            await world.at(world.clock.now() + 0.5)
            world.fabric.wires.mend("chassis-1", "san-1", Plane.STORAGE)
            assert await waiting == 4
            await until(lambda: on_volumes(world) == [3, 2, 2], "the writes")
            assert await client.ledger(1) == ([1], [3])

    in_virtual_time(scenario())


def test_columns_of_different_lengths_are_refused() -> None:
    async def scenario() -> None:
        async with storing(StorageWorld()) as world:
            client = await known_guests(world)
            request = service_pb2.AppendTogetherRequest(vm_number=[1, 2], client=["c1"])
            with pytest.raises(grpc.aio.AioRpcError, match="have different lengths"):
                await client._guest.AppendTogether(request)
            assert await client.ledger(1) == ([1], [1])

    in_virtual_time(scenario())
