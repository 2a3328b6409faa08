"""Orders to hibernate and to wake, between a host and the arrays of a VM."""

from __future__ import annotations

from typing import Any

import grpc
import pytest

from cluster.roles.agent.hibernation.memory_image import FIRST_BYTES, MOST_BYTES, PART_S, next_bytes
from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.rpc.v1 import common_pb2
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.vms.states import VmState
from tests.support.migration.agent_migration_world import (
    EPOCH,
    SOURCE,
    VM,
    MigrationWorld,
    busy_vm,
    migrating,
)
from tests.support.storage.array_world import fails_with
from tests.support.storage.storage_world import SAN_1, SAN_2
from tests.support.worlds.virtual_time import in_virtual_time

REFUSED, INVALID = grpc.StatusCode.FAILED_PRECONDITION, grpc.StatusCode.INVALID_ARGUMENT
NOT_FOUND = grpc.StatusCode.NOT_FOUND
IMAGE, BACK, AWAKE = EPOCH + 1, EPOCH + 2, EPOCH + 3
DONE, FAILED = pb.IMAGE_ORDER_OUTCOME_DONE, pb.IMAGE_ORDER_OUTCOME_FAILED


def hibernation(world: MigrationWorld, **other: Any) -> pb.HibernateVmRequest:
    usual = {"vm": VM, "order": "o-1", "epoch": EPOCH, "image_epoch": IMAGE, "epoch_back": BACK}
    return pb.HibernateVmRequest(command=world.command(SOURCE), **usual | other)


def waking(world: MigrationWorld, order: str = "o-2", epoch: int = AWAKE) -> pb.WakeVmRequest:
    spec = vm_to_message(busy_vm(*world._specs.values()))
    domain = pb.Domain(vm=VM, seed=1, spec=spec, epoch=epoch)
    command = world.command(SOURCE)
    return pb.WakeVmRequest(command=command, order=order, image_epoch=IMAGE, domain=domain)


async def ended(world: MigrationWorld, order: str) -> pb.ImageOrderProgress:
    """Return the outcome of an order."""
    while True:
        progress = await world.orders.FollowImageOrder(pb.FollowImageOrderRequest(order=order))
        if progress.outcome:
            return progress


@pytest.mark.parametrize("arrays", [(SAN_1,), (SAN_1, SAN_2)], ids=["one array", "two arrays"])
def test_a_vm_hibernates_and_wakes_once(arrays: Any) -> None:
    async def scenario() -> None:
        async with migrating(MigrationWorld(arrays=arrays)) as world:
            assert (await world.orders.HibernateVm(hibernation(world))).state == (
                common_pb2.VM_STATE_HIBERNATING
            )
            assert world.states_at(world.agent) == {VM: VmState.HIBERNATING}
            again = await world.orders.HibernateVm(hibernation(world))
            assert again.state == common_pb2.VM_STATE_HIBERNATING, "it joins the order"
            hibernated = await ended(world, "o-1")
            assert (hibernated.outcome, hibernated.epoch) == (DONE, IMAGE)
            assert hibernated.done_bytes == hibernated.total_bytes > 0
            assert (world.states_at(world.agent), world.array_epoch()) == ({}, IMAGE)

            await world.orders.WakeVm(waking(world))
            assert (await ended(world, "o-2")).outcome == DONE
            assert world.states_at(world.agent) == {VM: VmState.RUNNING}
            assert [world.array_epoch(each.name) for each in arrays] == [AWAKE] * len(arrays)
            (left,), (arrived,) = (
                world.agent.memory_digests.left,
                world.agent.memory_digests.arrived,
            )
            assert (left.migration, left.digest) == (arrived.migration, arrived.digest)

            await world.orders.StopVm(
                pb.StopVmRequest(
                    command=world.command(SOURCE), vm=VM, mode=common_pb2.STOP_MODE_FORCE
                )
            )
            await world.orders.WakeVm(waking(world, "o-3", AWAKE + 1))
            void = await ended(world, "o-3")
            assert void.outcome == FAILED
            assert "no longer valid" in void.reason
            assert not world.agent._host_group.current_view().hosts.memory_expected_bytes.any()

    in_virtual_time(scenario())


def test_orders_for_another_copy_are_refused_and_change_nothing() -> None:
    async def scenario() -> None:
        async with migrating(MigrationWorld()) as world:
            for status, other in (
                (REFUSED, {"epoch": EPOCH - 1}),
                (INVALID, {"epoch_back": IMAGE}),
                (INVALID, {"order": ""}),
                (NOT_FOUND, {"vm": "i-00000009"}),
            ):
                with fails_with(status, "VM|order"):
                    await world.orders.HibernateVm(hibernation(world, **other))
            with fails_with(REFUSED, "has VM i-00000001"):
                await world.orders.WakeVm(waking(world))
            with fails_with(NOT_FOUND, "command 'o-9'"):
                await world.orders.FollowImageOrder(pb.FollowImageOrderRequest(order="o-9"))
            assert world.states_at(world.agent) == {VM: VmState.RUNNING}

    in_virtual_time(scenario())


def test_parts_grow_until_an_array_takes_long_enough_for_them() -> None:
    assert next_bytes(FIRST_BYTES, PART_S) == FIRST_BYTES
    assert next_bytes(FIRST_BYTES, PART_S / 100) == 8 * FIRST_BYTES
    assert next_bytes(FIRST_BYTES, 4 * PART_S) == FIRST_BYTES // 4
    assert next_bytes(MOST_BYTES, 0.0) == MOST_BYTES
    assert next_bytes(PAGE_BYTES, 100.0) == PAGE_BYTES
