"""GPUs that operators give to VMs, which get them at their next restart."""

from __future__ import annotations

from dataclasses import replace

import grpc
import pytest

from cluster.rpc.v1 import devices_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.devices_pb2_grpc import DevicesStub
from cluster.runtime.parties import VRM
from fusion.settings.gpus import HostGpus
from fusion.spec import PlannedVm
from tests.support.worlds.virtual_time import in_virtual_time, until
from tests.support.worlds.vrm_world import World, datacenter, host, launched, vm

HOSTS = [replace(host("cna-01"), gpus=HostGpus("a40", passthrough=1, shared=1)), host("cna-02")]


def test_a_gpu_is_attached_at_the_next_restart_and_to_one_vm() -> None:
    vms = [PlannedVm(vm(name), name, start=True) for name in ("web", "db")]

    async def run() -> None:
        async with launched(datacenter(HOSTS, vms)) as world:
            await world.launched()
            await scenario(world, DevicesStub(world.operator.channel(VRM)))

    async def refusal(call: grpc.aio.UnaryUnaryCall) -> str:
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await call
        return str(caught.value.details())

    async def scenario(world: World, stub: DevicesStub) -> None:
        why = await refusal(stub.AttachGpu(pb.AttachGpuOrder(vm="web", gpu="t4")))
        assert "has no dedicated 't4' GPU; its hosts have: 1 a40 for one VM each" in why
        await world.end(await stub.AttachGpu(pb.AttachGpuOrder(vm="web", gpu="a40")))
        web = (await world.vms())["web"]
        assert (web.spec.gpu, web.at_restart.spec.gpu) == ("", "a40")
        for order in (world.stub.StopVm, world.stub.StartVm):
            await world.end(await order(vrm_pb2.VmOrder(vm="web")))
        web = (await world.vms())["web"]
        assert (web.spec.gpu, web.host) == ("a40", "cna-01")
        why = await refusal(stub.AttachGpu(pb.AttachGpuOrder(vm="db", gpu="a40")))
        assert "are in use by web; detach one first" in why
        shared = pb.AttachGpuOrder(vm="db", gpu="a40", shared=True, percent=80)
        await world.end(await stub.AttachGpu(shared))
        for order in (world.stub.StopVm, world.stub.StartVm):
            await world.end(await order(vrm_pb2.VmOrder(vm="db")))

        async def used() -> bool:
            (there,) = (await stub.ListGpus(pb.ListGpusQuery())).hosts
            return {user.vm: round(user.used_percent) for user in there.users} == {
                "web": 0,
                "db": 40,  # its processors are half busy
            }

        await until(used)
        await world.end(await stub.DetachGpu(pb.DetachGpuOrder(vm="web")))
        assert (await world.vms())["web"].at_restart.mask.paths == ["gpu"]
        await world.end(await stub.DetachGpu(pb.DetachGpuOrder(vm="db")))
        for name in ("web", "db"):
            await world.end(await world.stub.StopVm(vrm_pb2.VmOrder(vm=name)))
        found = await world.vms()
        assert [(found[name].spec.gpu, found[name].spec.gpu_shared) for name in ("web", "db")] == [
            ("", False)
        ] * 2
        assert "doesn't have a GPU" in await refusal(stub.DetachGpu(pb.DetachGpuOrder(vm="web")))

    in_virtual_time(run())


def test_a_gpu_waits_while_the_vm_is_on_a_host_without_one() -> None:
    vms = [PlannedVm(vm("web"), "web", start=True), PlannedVm(vm("db"), "db", start=True)]

    async def run() -> None:
        async with launched(datacenter(HOSTS, vms)) as world:
            await world.launched()
            (away,) = (vm for vm in (await world.vms()).values() if vm.host == "cna-02")
            order, name = vrm_pb2.VmOrder(vm=away.id), away.spec.name
            shared = pb.AttachGpuOrder(vm=away.id, gpu="a40", shared=True, percent=50)
            stub = DevicesStub(world.operator.channel(VRM))
            await world.end(await stub.AttachGpu(shared))
            await world.end(await world.stub.RebootVm(order))
            assert (await world.vms())[name].spec.gpu == ""
            messages = [event.message for event in await world.events()]
            assert any(
                text.endswith(
                    "remain pending: gpu: host cna-02 does not have a shared a40 GPU; start the "
                    "VM elsewhere"
                )
                for text in messages
            )
            for change in (world.stub.StopVm, world.stub.StartVm):
                await world.end(await change(order))
            found = (await world.vms())[name]
            assert (found.spec.gpu, found.host) == ("a40", "cna-01")

    in_virtual_time(run())


def test_no_gpu_is_attached_where_no_host_has_any() -> None:
    async def run() -> None:
        vms = [PlannedVm(vm("web"), "web", start=True)]
        async with launched(datacenter([host("cna-01")], vms)) as world:
            await world.launched()
            stub = DevicesStub(world.operator.channel(VRM))
            with pytest.raises(grpc.aio.AioRpcError, match="no host in cluster production has"):
                await stub.AttachGpu(pb.AttachGpuOrder(vm="web", gpu="a40"))

    in_virtual_time(run())
