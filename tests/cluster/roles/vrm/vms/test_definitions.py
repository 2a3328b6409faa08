"""Definitions of clients: the VRM returns them as they were, and nobody else gets them."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

import grpc
import pytest

from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import common_pb2, vrm_pb2
from tests.support.worlds.virtual_time import in_virtual_time, until
from tests.support.worlds.vrm_world import World, datacenter, host, launched, vm

XML = "<domain type='kvm'>\r\n  <name>wéb</name>\n\t<!-- as typed -->\n</domain>\n"
SUCCEEDED = vrm_pb2.TASK_STATUS_SUCCEEDED


def in_a_lab(scenario: Callable[[World], Awaitable[None]]) -> None:
    async def run() -> None:
        async with launched(datacenter([host("cna-01")])) as world:
            await world.launched()
            await scenario(world)

    in_virtual_time(run())


async def create(world: World, name: str, definition: str) -> None:
    request = vrm_pb2.CreateVmRequest(spec=vm_to_message(vm(name)), definition=definition)
    assert (await world.end(await world.stub.CreateVm(request))).status == SUCCEEDED


async def listed(world: World, **query: object) -> vrm_pb2.ListVmsAnswer:
    return await world.stub.ListVms(vrm_pb2.ListVmsQuery(definitions=True, **query))


async def definitions(world: World) -> dict[str, str]:
    return {each.spec.name: each.definition for each in (await listed(world)).vms}


def change(name: str, **values: object) -> vrm_pb2.ReconfigureVmOrder:
    return vrm_pb2.ReconfigureVmOrder(vm=name, **values)


def test_a_definition_comes_back_as_it_was() -> None:
    async def scenario(world: World) -> None:
        await create(world, "web", XML)
        await create(world, "db", "")
        for _ in range(2):
            assert await definitions(world) == {"web": XML, "db": ""}
            assert not any(each.definition for each in (await world.vms()).values())
            status = await world.stub.GetStatus(vrm_pb2.GetStatusRequest())
            assert not any(each.definition for each in status.vms)
            world.vrm.kill()
            await world.vrm_on()
        for order, then in (
            (change("db", definition="<domain/>"), {"web": XML, "db": "<domain/>"}),
            (change("db", mask={"paths": ["ha"]}), {"web": XML, "db": "<domain/>"}),
            (change("web", definition=""), {"web": "", "db": "<domain/>"}),
        ):
            await world.launched()
            task = await world.end(await world.stub.ReconfigureVm(order))
            assert (task.kind, task.status) == ("vm.reconfigure", SUCCEEDED), task.reason
            assert await definitions(world) == then
        await world.end(await world.stub.DeleteVm(vrm_pb2.VmOrder(vm="db")))
        assert world.vrm_store().execute("SELECT * FROM definitions").fetchall() == []

    in_a_lab(scenario)


def test_it_changes_with_other_settings_or_not_at_all() -> None:
    async def scenario(world: World) -> None:
        await create(world, "web", "old")
        spec = common_pb2.VmSpec(memory_bytes=3 << 30)
        order = change("web", spec=spec, mask={"paths": ["memory_bytes"]}, definition="3 GiB")
        assert (await world.end(await world.stub.ReconfigureVm(order))).status == SUCCEEDED
        assert await definitions(world) == {"web": "3 GiB"}
        order.spec.memory_bytes, order.definition = 300 << 30, "300 GiB"
        with pytest.raises(grpc.aio.AioRpcError, match="300 GiB of memory"):
            await world.stub.ReconfigureVm(order)
        assert await definitions(world) == {"web": "3 GiB"}
        with pytest.raises(grpc.aio.AioRpcError, match="mask: empty"):
            await world.stub.ReconfigureVm(change("web"))

    in_a_lab(scenario)


def test_the_longest_has_64_kib() -> None:
    async def scenario(world: World) -> None:
        longest = "é" * (32 << 10)
        await create(world, "web", longest)
        assert await definitions(world) == {"web": longest}
        request = vrm_pb2.CreateVmRequest(spec=vm_to_message(vm("db")), definition=longest + "x")
        for call in (
            world.stub.CreateVm(request),
            world.stub.ReconfigureVm(change("web", definition=longest + "x")),
        ):
            with pytest.raises(grpc.aio.AioRpcError) as refusal:
                await call
            assert refusal.value.code() is grpc.StatusCode.INVALID_ARGUMENT
            assert "definition: 65537 bytes is over the limit of 64 KiB" in refusal.value.details()
        assert await definitions(world) == {"web": longest}

    in_a_lab(scenario)


def test_a_client_that_repeats_its_query_gets_only_new_ones() -> None:
    async def scenario(world: World) -> None:
        for name in ("web", "db"):
            await create(world, name, XML)
        first = await listed(world, revision="", without_use=True)
        assert [each.definition for each in first.vms] == [XML, XML]
        again = await listed(world, revision=first.revision, without_use=True)
        assert (again.revision, list(again.vms)) == (first.revision, [])
        for text in ("other", "", "other"):
            await world.stub.ReconfigureVm(change("db", definition=text))
            again = await listed(world, revision=again.revision, without_use=True)
            assert [(each.spec.name, each.definition) for each in again.vms] == [("db", text)]

    in_a_lab(scenario)


def test_hosts_do_not_get_it() -> None:
    async def scenario() -> None:
        facts = datacenter([host("cna-01")])
        async with launched(facts, puppets=["cna-01"]) as world:
            puppet = await world.puppet("cna-01")
            await puppet.register()
            await create(world, "web", XML)
            await world.stub.StartVm(vrm_pb2.VmOrder(vm="web"))
            await until(lambda: puppet.orders)
            assert all(b"as typed" not in order.SerializeToString() for order in puppet.orders)
            assert await definitions(world) == {"web": XML}

    in_virtual_time(scenario())
