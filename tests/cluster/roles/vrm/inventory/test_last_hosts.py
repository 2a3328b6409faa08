"""Last hosts of VMs that are on none: how clients list them, also after a restart of the VRM."""

from __future__ import annotations

from dataclasses import replace

import grpc
import pytest

from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.spec import PlannedVm
from tests.support.availability.ha_world import disk_vm, ended, in_a_datacenter, place, stored
from tests.support.worlds.virtual_time import in_virtual_time
from tests.support.worlds.vrm_world import STOPPED, World, datacenter, host, launched, vm


async def last_hosts(world: World) -> dict[str, str]:
    return {name: each.last_host for name, each in (await world.vms()).items()}


async def listed(world: World, *hosts: str, **query: str) -> list[str]:
    """Return the names of the VMs that were last on one of ``hosts``."""
    wanted = vrm_pb2.ListVmsQuery(last_hosts=hosts, **query)
    return [each.spec.name for each in (await world.stub.ListVms(wanted)).vms]


async def restart_vrm(world: World) -> None:
    world.vrm.kill()
    await world.vrm_on()


async def stop(world: World, name: str) -> None:
    force = common_pb2.STOP_MODE_FORCE
    await world.end(await world.stub.StopVm(vrm_pb2.VmOrder(vm=name, mode=force)))
    assert await world.state(name) == STOPPED


def test_a_vm_that_never_ran_has_the_host_to_which_it_is_pinned() -> None:
    async def scenario() -> None:
        pinned = replace(vm("pinned"), pinned_to="cna-02")
        vms = [PlannedVm(each, each.name, start=False) for each in (pinned, vm("free"))]
        async with launched(datacenter([host("cna-01"), host("cna-02")], vms)) as world:
            await world.launched()
            for _ in range(2):
                assert await last_hosts(world) == {"pinned": "cna-02", "free": ""}
                assert await listed(world, "cna-02") == ["pinned"]
                assert await listed(world, "cna-01") == []
                await restart_vrm(world)
            # It can start only there from now on.
            order = vrm_pb2.ReconfigureVmOrder(vm="pinned", mask={"paths": ["pinned_to"]})
            order.spec.pinned_to = "cna-01"
            await world.launched()
            await world.end(await world.stub.ReconfigureVm(order))
            for _ in range(2):
                assert await listed(world, "cna-01") == ["pinned"]
                await restart_vrm(world)

    in_virtual_time(scenario())


def test_it_follows_a_vm_through_failovers_and_migrations() -> None:
    async def scenario(world: World) -> None:
        assert await last_hosts(world) == {"web-0": "", "web-1": ""}
        lost = await place(world, "web-0")
        await world.off(lost)
        await ended(world)
        (there,) = {await place(world, "web-0")} - {lost}
        await stop(world, "web-0")
        assert (await last_hosts(world))["web-0"] == there
        source = await place(world, "web-1")
        (free,) = {"cna-01", "cna-02", "cna-03"} - {lost, source}
        move = vrm_pb2.MigrateVmOrder(vm="web-1", host=free)
        assert not (await world.end(await world.stub.MigrateVm(move))).reason
        await stop(world, "web-1")
        for _ in range(2):
            assert await last_hosts(world) == {"web-0": there, "web-1": free}
            assert await listed(world, there, free) == ["web-0", "web-1"]
            assert await listed(world, lost) == []
            assert await listed(world, there, free, host=free) == []
            await restart_vrm(world)

    in_a_datacenter(stored([disk_vm("web-0"), disk_vm("web-1")]), scenario)


def test_an_unknown_host_is_refused() -> None:
    async def scenario(world: World) -> None:
        with pytest.raises(grpc.aio.AioRpcError, match="host 'cna-9' not found"):
            await listed(world, "cna-01", "cna-9")

    in_a_datacenter(stored([disk_vm("web-0")]), scenario)
