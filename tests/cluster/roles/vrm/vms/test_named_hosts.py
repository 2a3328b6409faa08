"""Starts on a named host: the VM runs there, or the order fails with the reason."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import replace

import grpc
import pytest

from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.runtime.network import Plane
from fusion.settings.balancing import Rule, RuleKind, Strength
from fusion.spec import Admission, AdmissionKind, ClusterSpec, Datacenter, PlannedVm
from tests.support.availability.ha_world import cut, disk_vm, ended, mend, stored
from tests.support.worlds.virtual_time import in_virtual_time, until
from tests.support.worlds.vrm_world import (
    NORMAL,
    RUNNING,
    STOPPED,
    World,
    datacenter,
    host,
    launched,
    vm,
)

SUCCEEDED = vrm_pb2.TASK_STATUS_SUCCEEDED


def order(vm: str, host: str = "") -> vrm_pb2.VmOrder:
    return vrm_pb2.VmOrder(vm=vm, host=host)


def in_a_lab(facts: Datacenter, scenario: Callable[[World], Awaitable[None]]) -> None:
    async def run() -> None:
        async with launched(facts) as world:
            await until(lambda: len(world.agents) == len(facts.hosts))
            for spec in facts.hosts:
                await world.host_is(spec.name, NORMAL)
            await world.launched()
            await scenario(world)

    in_virtual_time(run())


def lab(*vms: PlannedVm, **settings: object) -> Datacenter:
    cluster = ClusterSpec("production", **settings)
    hosts = [host("cna-01"), host("cna-02"), host("cna-03", gib=4)]
    return datacenter([*hosts, host("test-01", cluster="test")], vms, cluster, ClusterSpec("test"))


def stopped(name: str, **settings: object) -> PlannedVm:
    return PlannedVm(replace(vm(name), **settings), name, start=False)


def test_a_vm_starts_on_the_host_that_the_order_names() -> None:
    async def scenario(world: World) -> None:
        for name in ("cna-03", "cna-01", "cna-02"):
            assert (
                await world.end(await world.stub.StartVm(order("web", name)))
            ).status == SUCCEEDED
            assert (await world.vms())["web"].host == name
            await world.end(await world.stub.StopVm(order("web")))

    in_a_lab(lab(stopped("web")), scenario)


APART = Rule("apart", RuleKind.APART, ("web*",), strength=Strength.MUST)
SPARE = Admission(AdmissionKind.SPARE_HOSTS, spare_hosts=("cna-02",))
OTHER = PlannedVm(replace(vm("web-2"), pinned_to="cna-01"), "other", start=True)


@pytest.mark.parametrize(
    ("facts", "name", "why"),
    [
        (
            lab(stopped("web", memory_bytes=8 << 30)),
            "cna-03",
            "cna-03 has 4 GiB of memory left, but the VM needs 8 GiB",
        ),
        (lab(stopped("web", pinned_to="cna-01")), "cna-02", "it is pinned to cna-01"),
        (lab(stopped("web")), "test-01", "test-01 is not in cluster production"),
        (
            lab(stopped("web"), OTHER, rules=(APART,)),
            "cna-01",
            "cna-01 isn't allowed to run it (rule apart",
        ),
        (lab(stopped("web"), admission=SPARE), "cna-02", "cna-02 is reserved for failovers"),
    ],
)
def test_it_is_refused_with_the_reason(facts: Datacenter, name: str, why: str) -> None:
    async def scenario(world: World) -> None:
        tasks = len(await world.tasks())
        with pytest.raises(grpc.aio.AioRpcError) as refusal:
            await world.stub.StartVm(order("web", name))
        assert refusal.value.code() is grpc.StatusCode.FAILED_PRECONDITION
        assert "VM web (i-" in refusal.value.details()
        assert why in refusal.value.details()
        assert (len(await world.tasks()), await world.state("web")) == (tasks, STOPPED)

    in_a_lab(facts, scenario)


def test_a_host_that_is_off_or_in_maintenance_is_refused() -> None:
    async def scenario(world: World) -> None:
        off = vrm_pb2.PowerHostOrder(host="cna-01", action=vrm_pb2.POWER_ACTION_OFF)
        await world.end(await world.stub.PowerHost(off))
        await world.end(await world.stub.EnterMaintenance(vrm_pb2.MaintenanceOrder(host="cna-02")))
        for name, why in (("cna-01", "is powered-off"), ("cna-02", "is in maintenance")):
            with pytest.raises(grpc.aio.AioRpcError, match=f"{name} {why}"):
                await world.stub.StartVm(order("web", name))

    in_a_lab(lab(stopped("web")), scenario)


def test_other_orders_and_unknown_hosts_are_refused() -> None:
    async def scenario(world: World) -> None:
        stub = world.stub
        for call in (
            stub.StopVm,
            stub.RebootVm,
            stub.PauseVm,
            stub.ResumeVm,
            stub.DeleteVm,
            stub.HibernateVm,
            stub.WakeVm,
        ):
            with pytest.raises(grpc.aio.AioRpcError) as refusal:
                await call(order("web", "cna-01"))
            assert refusal.value.code() is grpc.StatusCode.INVALID_ARGUMENT
            assert "host: only valid when starting" in refusal.value.details()
        with pytest.raises(grpc.aio.AioRpcError, match="did you mean cna-01"):
            await stub.StartVm(order("web", "cna-1"))

    in_a_lab(lab(stopped("web")), scenario)


def test_a_restart_of_the_vrm_does_not_forget_the_host() -> None:
    async def scenario() -> None:
        facts = lab(stopped("web"))
        async with launched(facts) as world:
            await world.launched()
            for name in ("cna-02", "cna-03", "cna-01"):
                # The VRM dies before the host receives anything.
                cut(world, name, Plane.MANAGEMENT, "vrm")
                task = await world.stub.StartVm(order("web", name))
                world.vrm.kill()
                mend(world, name, Plane.MANAGEMENT, "vrm")
                await world.vrm_on()
                assert (await world.end(task)).status == SUCCEEDED
                assert (await world.vms())["web"].host == name
                await world.end(await world.stub.StopVm(order("web")))

    in_virtual_time(scenario())


@pytest.mark.parametrize("booted", [True, False])
def test_high_availability_restarts_the_vm_elsewhere_if_the_host_dies(booted: bool) -> None:
    async def scenario(world: World) -> None:
        task = await world.stub.StartVm(order("web", "cna-02"))
        if booted:
            await world.end(task)
        else:
            await world.state_is("web", common_pb2.VM_STATE_STARTING)
        await world.off("cna-02")
        (failover,) = await ended(world)
        assert (failover.from_host, failover.outcome) == ("cna-02", "running")
        assert failover.to_host != "cna-02"
        await world.state_is("web", RUNNING)

    in_a_lab(stored([disk_vm("web")], start=False), scenario)


def test_a_hibernated_vm_wakes_on_the_host_that_the_order_names() -> None:
    async def scenario(world: World) -> None:
        await world.end(await world.stub.StartVm(order("web")))
        for name in ("cna-03", "cna-01", "cna-02"):
            hibernated = await world.end(await world.stub.HibernateVm(order("web")))
            assert hibernated.status == SUCCEEDED, hibernated.reason
            woken = await world.end(await world.stub.StartVm(order("web", name)))
            assert (woken.kind, woken.status) == ("vm.wake", SUCCEEDED)
            assert (await world.vms())["web"].host == name
        await world.end(await world.stub.HibernateVm(order("web")))
        await world.end(await world.stub.EnterMaintenance(vrm_pb2.MaintenanceOrder(host="cna-01")))
        why = "stays hibernated: cna-01 is in maintenance"
        with pytest.raises(grpc.aio.AioRpcError, match=why):
            await world.stub.StartVm(order("web", "cna-01"))

    in_a_lab(stored([disk_vm("web")], start=False), scenario)
