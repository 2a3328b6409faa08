"""Hand-over of a VM: its guest, its ledger and the calls of its clients are frozen.

The agent has both hosts, and the tests carry out the steps.
"""

from __future__ import annotations

import asyncio

import grpc
import pytest

from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.rpc.v1 import agent_pb2, registry_pb2, storage_pb2
from cluster.rpc.v1.power_pb2 import PowerRequest
from cluster.runtime.network import Plane
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.spec import IsolationResponse
from fusion.vms.states import VmState
from tests.cluster.roles.agent.test_guest_service import (
    DEADLINE,
    DISK,
    RAM,
    UNAVAILABLE,
    VM,
    Client,
    on_volume,
)
from tests.support.storage.storage_world import LEASE_S, RENEWAL_S, StorageWorld, disk_vm, storing
from tests.support.worlds.agent_world import host
from tests.support.worlds.virtual_time import in_virtual_time, until

SOURCE, DESTINATION = "cna-01", "cna-02"
HERE, THERE, BACK = 4, 5, 6  # the epochs of a migration
WHY = "its array has said so"


class Migration(StorageWorld):
    """Migration of VM 1 from one host to the other, step by step."""

    def __init__(self, response: IsolationResponse = IsolationResponse.LEAVE_RUNNING) -> None:
        super().__init__((host(SOURCE), 1), (host(DESTINATION), 1), response=response)

    def states(self) -> list[VmState]:
        """Return the present states of all VMs."""
        vms = self.agent._host_group.current_view().vms
        return [vms.state_of(row) for row in range(len(vms))]

    async def begin(self) -> VmCopy:
        """Start the VM and its migration; return the copy at the source."""
        await self.run_vms(disk_vm(), epoch=HERE)
        with self.agent._host_group.change() as fleet:
            fleet.migrations.begin_migration(SOURCE, 1)
            fleet.migrations.expect(DESTINATION, 1, disk_vm())
        return self.held()

    def freeze(self) -> None:
        self.agent.copies.freeze([self.held()], FreezeCause.HAND_OVER, lambda _: WHY)

    async def ask(self, to_epoch: int) -> float:
        """Request the VM from the array; return the end of its lease."""
        sent_s = self.clock.now()
        request = storage_pb2.HandOverRequest(vm_number=1, from_epoch=HERE, to_epoch=to_epoch)
        reply = await self.stub().HandOver(request)
        assert reply.granted
        return sent_s + reply.lease_s

    async def move(self) -> None:
        """Resume the VM at the destination, and drop it at the source."""
        ledger, copies = (
            self.agent._storage.ledgers.transfer.export_ledger(SOURCE, 1),
            self.agent.copies,
        )
        until_s = await self.ask(THERE)
        spec = disk_vm()
        with self.agent._host_group.change() as fleet:
            fleet.migrations.arrive(
                DESTINATION, 1, spec, 1, fleet.migrations.counters_of(SOURCE, 1)
            )
            copies.add(
                VmCopy(DESTINATION, 1, spec.name, THERE, spec.volumes, until_s={"san-1": until_s})
            )
        self.agent._storage.ledgers.transfer.import_ledger(DESTINATION, 1, ledger)
        copies.drop_handed_over(self.held())

    async def take_back(self) -> None:
        """Resume the VM at the source."""
        copy, copies = self.held(), self.agent.copies
        copies.reclaim(copy, BACK, "san-1", await self.ask(BACK))
        copies.unfreeze([copy], FreezeCause.HAND_OVER, WHY)
        with self.agent._host_group.change() as fleet:
            fleet.migrations.end_migration(SOURCE, 1)


def test_the_guest_answers_until_it_is_frozen_and_its_calls_wait_from_then_on() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            await world.begin()
            client = Client(world)
            assert await client.append(1, RAM) == HERE
            assert await client.append(2, DISK) == HERE
            world.freeze()
            waiting = [
                asyncio.ensure_future(client.append(3, RAM, limit_s=9.0)),
                asyncio.ensure_future(client.append(4, DISK, limit_s=9.0)),
            ]
            assert await client.append(5, RAM, limit_s=0.5) is DEADLINE
            assert not any(one.done() for one in waiting)
            await world.move()
            moved_s = world.clock.now()
            assert await asyncio.gather(*waiting) == [UNAVAILABLE, UNAVAILABLE]
            assert await client.append(3, RAM) == THERE
            assert await client.ledger() == [1, 2, 3]
            assert world.clock.now() == pytest.approx(moved_s, abs=0.01), "nothing was read back"

    in_virtual_time(scenario())


def test_entries_in_memory_survive_and_are_written_at_the_destination() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            await world.begin()
            client = Client(world)
            assert [await client.append(number, RAM) for number in (1, 2, 3)] == [HERE] * 3
            world.freeze()
            await world.at(world.clock.now() + 6.0)
            assert on_volume(world) == 0, "it keeps still, for however long that is"
            await world.move()
            await until(lambda: on_volume(world) == 3, "all is on the volume")
            world.agent.crash_guest(DESTINATION, 1)
            assert await client.ledger() == [1, 2, 3]
            assert await client.append(4, DISK) == THERE
            assert on_volume(world) == 4

    in_virtual_time(scenario())


def test_the_vm_resumes_at_the_source_without_any_loss() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            copy = await world.begin()
            client = Client(world)
            assert await client.append(1, RAM) == HERE
            world.freeze()
            waiting = [
                asyncio.ensure_future(client.append(2, RAM, limit_s=9.0)),
                asyncio.ensure_future(client.append(3, DISK, limit_s=9.0)),
            ]
            world.agent._storage.ledgers.transfer.export_ledger(SOURCE, 1)
            await world.at(world.clock.now() + 2.0)
            assert not any(one.done() for one in waiting)
            await world.take_back()
            back_s = world.clock.now()
            assert await asyncio.gather(*waiting) == [BACK, BACK]
            assert world.clock.now() == pytest.approx(back_s, abs=0.01)
            assert await client.ledger() == [1, 2, 3]
            assert world.states() == [VmState.RUNNING]
            assert copy.epoch == world.held().epoch == BACK
            await world.at(world.clock.now() + 3 * LEASE_S)
            assert on_volume(world) == 3
            assert await client.append(4, DISK) == BACK
            assert not world.notices()

    in_virtual_time(scenario())


@pytest.mark.parametrize("moved", [True, False])
def test_an_entry_under_way_to_the_volume_is_written_once(moved: bool) -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            await world.begin()
            client = Client(world)
            assert await client.append(1, DISK) == HERE
            world.fabric.wires.cut(
                "san-1", "chassis-1", Plane.STORAGE
            )  # without an acknowledgement
            waiting = asyncio.ensure_future(client.append(2, DISK, limit_s=9.0))
            await until(lambda: on_volume(world) == 2, "the write")
            world.freeze()
            if moved:
                await world.move()
            else:
                await world.take_back()
            world.fabric.wires.mend("san-1", "chassis-1", Plane.STORAGE)
            assert await waiting == (UNAVAILABLE if moved else BACK)
            assert await client.append(2, DISK) == (THERE if moved else BACK)
            assert await client.append(3, DISK) == (THERE if moved else BACK)
            assert on_volume(world) == 3
            assert await client.ledger() == [1, 2, 3]

    in_virtual_time(scenario())


@pytest.mark.parametrize("moved", [True, False])
def test_a_write_after_the_end_of_its_epoch_voids_no_copy(moved: bool) -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            await world.begin()
            client = Client(world)
            assert await client.append(1, DISK) == HERE
            world.fabric.wires.cut("chassis-1", "san-1", Plane.STORAGE)
            waiting = asyncio.ensure_future(client.append(2, DISK, limit_s=9.0))
            await world.at(world.clock.now() + 0.1)
            world.freeze()
            if moved:
                ledger = world.agent._storage.ledgers.transfer.export_ledger(SOURCE, 1)
                await world.ask(THERE)
            else:
                await world.take_back()
            world.fabric.wires.mend("chassis-1", "san-1", Plane.STORAGE)
            if moved:
                await world.at(world.clock.now() + 1.0)
                assert not waiting.done()
                assert ledger
                assert world.agent.copies.has(world.held()), "whoever hands it over drops it"
                world.agent.copies.drop_handed_over(world.held())
                assert await waiting is UNAVAILABLE
                assert on_volume(world) == 1
            else:
                assert await waiting == BACK
                assert on_volume(world) == 2
            assert not world.notices()

    in_virtual_time(scenario())


def test_a_ledger_that_was_not_read_yet_is_read_at_the_destination() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            await world.begin()
            client = Client(world)
            assert await client.append(1, DISK) == HERE
            with world.agent._host_group.change() as fleet:
                fleet.migrations.end_migration(SOURCE, 1)
            world.agent.crash_guest(SOURCE, 1)
            with world.agent._host_group.change() as fleet:
                fleet.migrations.begin_migration(SOURCE, 1)
            world.freeze()
            assert world.agent._storage.ledgers.transfer.export_ledger(SOURCE, 1) == b"", (
                "that was another boot's"
            )
            await world.move()
            assert await client.ledger() == [1]
            assert await client.append(2, DISK) == THERE

    in_virtual_time(scenario())


def test_the_ledger_of_a_guest_that_still_writes_is_not_exported() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            await world.begin()
            ledgers = world.agent._storage.ledgers
            with pytest.raises(Refused, match="i-00000001 hasn't been handed over; its guest may"):
                ledgers.transfer.export_ledger(SOURCE, 1)
            with pytest.raises(NotFound, match="VM i-00000001, which is not on host cna-02"):
                ledgers.transfer.import_ledger(DESTINATION, 1, b"{}")
            with pytest.raises(InvalidInput, match="damaged"):
                ledgers.transfer.import_ledger(SOURCE, 1, b"{}")

    in_virtual_time(scenario())


def test_a_hand_over_is_only_reported_as_a_migration() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            await world.begin()
            world.freeze()
            await world.at(world.clock.now() + 5.0)
            row = (await world.listed())[VM]
            assert row.held == registry_pb2.HOLD_CAUSE_UNSPECIFIED
            assert world.states() == [VmState.MIGRATING]
            assert not world.vrm.reports[-1].vms.held_vm
            await world.take_back()
            await world.at(world.clock.now() + 5.0)
            assert not world.notices()

    in_virtual_time(scenario())


def test_barred_renewals_do_not_void_a_copy_during_its_hand_over() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            copy = await world.begin()
            world.freeze()
            await world.ask(THERE)
            await world.at(world.clock.now() + 2 * RENEWAL_S)
            assert world.agent.copies.has(copy)
            assert not world.notices()
            world.agent.copies.drop_handed_over(copy)
            world.agent.copies.drop_handed_over(copy)
            assert world.states() == []
            await world.at(world.clock.now() + 5.0)
            assert not world.notices()

    in_virtual_time(scenario())


def test_a_bar_on_the_last_epoch_does_not_void_a_reclaimed_copy() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            copy = await world.begin()
            await world.at(8.0)
            world.fabric.wires.cut("chassis-1", "san-1", Plane.STORAGE)  # holds the renewal of 9 s
            await world.at(10.0)
            world.freeze()
            await world.take_back()
            world.fabric.wires.mend("chassis-1", "san-1", Plane.STORAGE)
            await world.at(11.0)
            assert world.agent.copies.has(copy)
            await world.at(11.0 + 3 * LEASE_S)
            assert world.states() == [VmState.RUNNING]
            assert not world.notices()
            facts = world.roles["san-1"].facts
            assert facts is not None
            assert facts.epoch(1) == BACK

    in_virtual_time(scenario())


def test_a_reclaimed_copy_is_renewed_at_its_new_epoch() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            copy = await world.begin()
            world.freeze()
            await world.at(RENEWAL_S + 1.0)
            world.agent.copies.reclaim(copy, BACK, "san-1", await world.ask(BACK))
            await world.at(world.clock.now() + 3 * LEASE_S)
            assert copy.leased(world.clock.now())
            assert not world.notices(), "it always was"

    in_virtual_time(scenario())


def test_a_renewed_lease_does_not_resume_a_copy_during_its_hand_over() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            copy = await world.begin()
            await world.at(10.0)
            world.freeze()
            world.fabric.wires.cut("chassis-1", "san-1", Plane.STORAGE)
            await world.at(9.0 + LEASE_S + 1.0)
            assert copy.causes == FreezeCause.HAND_OVER | FreezeCause.LEASE
            assert world.states() == [VmState.MIGRATING]
            assert (await world.listed())[VM].held == registry_pb2.HOLD_CAUSE_UNSPECIFIED
            assert not world.vrm.reports[-1].vms.held_vm
            world.fabric.wires.mend("chassis-1", "san-1", Plane.STORAGE)
            await world.at(9.0 + LEASE_S + 1.0 + RENEWAL_S)
            assert copy.causes == FreezeCause.HAND_OVER
            assert await Client(world).append(1, RAM, limit_s=1.0) is DEADLINE
            await world.take_back()
            assert await Client(world).append(1, RAM) == BACK

    in_virtual_time(scenario())


def test_a_reclaimed_copy_has_a_lease_at_once() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            copy = await world.begin()
            await world.at(10.0)
            world.freeze()
            world.fabric.wires.cut("chassis-1", "san-1", Plane.STORAGE)
            await world.at(9.0 + LEASE_S + 1.0)
            assert FreezeCause.LEASE in copy.causes
            await world.take_back()
            assert world.states() == [VmState.RUNNING]
            assert copy.lease_until_s == world.clock.now() + LEASE_S

    in_virtual_time(scenario())


def test_a_copy_frozen_for_another_cause_stays_paused() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            copy = await world.begin()
            world.agent.copies.freeze([copy], FreezeCause.SPACE, lambda _: "its datastore is full")
            assert world.states() == [VmState.PAUSED]
            world.freeze()
            assert world.states() == [VmState.MIGRATING]
            await world.take_back()
            assert world.states() == [VmState.PAUSED]
            row = (await world.listed())[VM]
            assert row.held == registry_pb2.HOLD_CAUSE_SPACE
            world.agent.copies.unfreeze([copy], FreezeCause.SPACE, "there is room")
            assert world.states() == [VmState.RUNNING]

    in_virtual_time(scenario())


@pytest.mark.parametrize("how", ["order", "power"])
def test_calls_do_not_wait_for_a_dropped_copy(how: str) -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            await world.begin()
            assert await Client(world).append(1, RAM) == HERE
            world.freeze()
            waiting = [
                asyncio.ensure_future(Client(world).append(number, RAM, limit_s=60.0))
                for number in (1, 2)
            ]
            await world.at(world.clock.now() + 1.0)
            if how == "order":
                discard = agent_pb2.DiscardVmsRequest(
                    command=world.command(), vm=[VM], epoch=[BACK + 1]
                )
                await world.orders.DiscardVms(discard)
            else:
                await world.power.Off(PowerRequest(host=SOURCE))
            began_s = world.clock.now()
            assert await asyncio.gather(*waiting) == [UNAVAILABLE, UNAVAILABLE]
            assert world.clock.now() <= began_s + RENEWAL_S
            assert await Client(world).append(3, RAM) is grpc.StatusCode.NOT_FOUND

    in_virtual_time(scenario())


def test_only_a_migrating_vm_can_be_handed_over() -> None:
    async def scenario() -> None:
        async with storing(Migration()) as world:
            await world.run_vms(disk_vm())
            with pytest.raises(Refused, match="no longer migrating"):
                world.freeze()
            assert world.states() == [VmState.RUNNING]
            assert not world.held().causes
            assert not world.agent.copies.frozen()
            assert await Client(world).append(1, RAM) == 1

    in_virtual_time(scenario())


def test_an_isolated_host_stops_no_vm_during_its_hand_over() -> None:
    async def scenario() -> None:
        async with storing(Migration(response=IsolationResponse.STOP)) as world:
            await world.begin()
            world.freeze()
            await world.vrm_down()
            await until(lambda: world.agent.counters.notices["host.isolated"], "it is isolated")
            await world.at(world.clock.now() + 20.0)
            assert world.states() == [VmState.MIGRATING]
            await world.take_back()
            await until(lambda: world.states() in ([], [VmState.STOPPED]), "it halts")

    in_virtual_time(scenario())
