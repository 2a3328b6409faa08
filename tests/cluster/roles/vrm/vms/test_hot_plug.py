"""Size of running VMs: changed at once, or at the next restart."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import grpc
import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.settings.hot_plug import GuestSystem
from fusion.spec import GIB, PlannedVm
from tests.support.worlds.virtual_time import in_virtual_time, until
from tests.support.worlds.vrm_world import World, datacenter, host, launched, vm

SUCCEEDED = vrm_pb2.TASK_STATUS_SUCCEEDED


def change(
    which: str, fields: Sequence[str], *, at_restart: bool = False, **values: Any
) -> vrm_pb2.ReconfigureVmOrder:
    return vrm_pb2.ReconfigureVmOrder(
        vm=which,
        spec=common_pb2.VmSpec(**values),
        mask=FieldMask(paths=fields),
        at_restart=at_restart,
    )


async def changed(world: World, order: vrm_pb2.ReconfigureVmOrder) -> vrm_pb2.Vm:
    """Return the VM after ``order`` has succeeded."""
    task = await world.end(await world.stub.ReconfigureVm(order))
    assert task.status == SUCCEEDED, task.reason
    return (await world.vms())[order.vm]


def with_guests(scenario: Any, **guests: GuestSystem) -> None:
    vms = [
        PlannedVm(replace(vm(name), guest_system=system), name, start=True)
        for name, system in guests.items()
    ]

    async def run() -> None:
        async with launched(datacenter([host("cna-01"), host("cna-02")], vms)) as world:
            await world.launched()
            await scenario(world)

    in_virtual_time(run())


def test_a_linux_guest_takes_vcpus_and_memory_at_once() -> None:
    async def scenario(world: World) -> None:
        order = change("web", ["vcpus", "memory_bytes"], vcpus=4, memory_bytes=5 * GIB)
        web = await changed(world, order)
        assert (web.spec.vcpus, web.spec.memory_bytes) == (4, 5 * GIB)
        assert not web.HasField("at_restart")

        async def busy() -> bool:
            seen = (await world.vms())["web"]
            return seen.cpu_demand_mhz == pytest.approx(
                4 * seen.spec.vcpu_mhz * seen.spec.workload.constant.percent / 100
            )

        await until(busy)

    with_guests(scenario, web=GuestSystem.LINUX)


@pytest.mark.parametrize("restart", ["reboot", "stop"])
def test_others_wait_for_the_next_restart(restart: str) -> None:
    async def scenario(world: World) -> None:
        order = change("old", ["vcpus", "memory_bytes"], vcpus=3, memory_bytes=5 * GIB)
        old = await changed(world, order)
        assert (old.spec.vcpus, old.at_restart.spec.vcpus) == (vm("old").vcpus, 3)
        if restart == "reboot":
            await world.end(await world.stub.RebootVm(vrm_pb2.VmOrder(vm="old")))
        else:
            await world.end(await world.stub.StopVm(vrm_pb2.VmOrder(vm="old")))
            await world.end(await world.stub.StartVm(vrm_pb2.VmOrder(vm="old")))

        async def applied() -> bool:
            return not (await world.vms())["old"].HasField("at_restart")

        await until(applied)
        spec = (await world.vms())["old"].spec
        assert (spec.vcpus, spec.memory_bytes) == (3, 5 * GIB)

    with_guests(scenario, old=GuestSystem.OTHER)


def test_a_later_change_replaces_one_that_waits() -> None:
    async def scenario(world: World) -> None:
        await changed(world, change("web", ["vcpus"], vcpus=4, at_restart=True))
        web = await changed(
            world, change("web", ["memory_bytes"], memory_bytes=GIB, at_restart=True)
        )
        assert sorted(web.at_restart.mask.paths) == ["memory_bytes", "vcpus"]
        web = await changed(world, change("web", ["vcpus"], vcpus=2))
        assert (web.spec.vcpus, list(web.at_restart.mask.paths)) == (2, ["memory_bytes"])

    with_guests(scenario, web=GuestSystem.LINUX)


def test_the_reservation_of_all_memory_follows_its_size() -> None:
    async def scenario(world: World) -> None:
        size = (await world.vms())["web"].spec.memory_bytes
        reserved = ["memory_reservation_bytes"]
        await changed(world, change("web", reserved, memory_reservation_bytes=size))
        web = await changed(world, change("web", ["memory_bytes"], memory_bytes=size + GIB))
        assert web.spec.memory_reservation_bytes == size + GIB
        await changed(world, change("web", ["memory_bytes"], memory_bytes=GIB, at_restart=True))
        web = await changed(world, change("web", ["vcpus"], vcpus=4))
        assert web.spec.vcpus == 4

    with_guests(scenario, web=GuestSystem.LINUX)


def test_what_does_not_fit_the_host_is_refused() -> None:
    async def scenario(world: World) -> None:
        before = (await world.vms())["web"].spec
        with pytest.raises(grpc.aio.AioRpcError, match="free, but") as caught:
            await world.stub.ReconfigureVm(change("web", ["memory_bytes"], memory_bytes=15 * GIB))
        assert caught.value.code() is grpc.StatusCode.FAILED_PRECONDITION
        assert (await world.vms())["web"].spec == before

    with_guests(
        scenario,
        web=GuestSystem.LINUX,
        a=GuestSystem.LINUX,
        b=GuestSystem.LINUX,
        c=GuestSystem.LINUX,
    )


def test_a_change_must_suit_those_that_wait() -> None:
    """Otherwise no host could start the VM again."""

    async def scenario(world: World) -> None:
        size = (await world.vms())["old"].spec.memory_bytes
        smaller = change("old", ["memory_bytes"], memory_bytes=size // 2, at_restart=True)
        await changed(world, smaller)
        reserved = change("old", ["memory_reservation_bytes"], memory_reservation_bytes=size - 1)
        with pytest.raises(grpc.aio.AioRpcError, match="after the next restart"):
            await world.stub.ReconfigureVm(reserved)
        assert (await world.vms())["old"].spec.memory_reservation_bytes == 0

    with_guests(scenario, old=GuestSystem.OTHER)
