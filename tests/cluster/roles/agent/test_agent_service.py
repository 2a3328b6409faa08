"""Requests of the VRM to an agent, and the refusals of the agent."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import grpc
import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.agent.host.commands import CommandKey, Commands
from cluster.rpc.convert import vm_to_message
from cluster.rpc.enumerations import VM_STATES
from cluster.rpc.v1 import agent_pb2, common_pb2
from cluster.rpc.v1.power_pb2 import PowerRequest
from cluster.telemetry.metrics.agent import CallOutcome
from fusion.spec import GIB
from fusion.vms.states import VmState
from tests.support.worlds.agent_world import (
    RUNNING,
    STARTING,
    STOPPED,
    STOPPING,
    World,
    host,
    running,
    vm,
)
from tests.support.worlds.virtual_time import in_virtual_time, until

FORCE = common_pb2.STOP_MODE_FORCE
VM = "i-00000001"


async def refusal(call: Awaitable[Any]) -> tuple[grpc.StatusCode, str]:
    """Return the refusal of ``call``."""
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        await call
    return caught.value.code(), caught.value.details() or ""


def test_a_vm_passes_through_its_states() -> None:
    async def scenario() -> None:
        async with running(World()) as world:
            orders, command = world.orders, world.command

            async def state() -> int:
                return (await world.listed())[VM].state

            assert not (await world.start(vm(boot_s=2.0))).refusals
            assert await state() == STARTING
            await until(lambda: world.states() == [VmState.RUNNING], "the boot")
            paused = await orders.PauseVm(agent_pb2.VmRequest(command=command(), vm=VM))
            assert paused.state == VM_STATES[VmState.PAUSED] == await state()
            resumed = await orders.ResumeVm(agent_pb2.VmRequest(command=command(), vm=VM))
            assert resumed.state == RUNNING == await state()
            reboot = agent_pb2.RebootVmRequest(command=command(), vm=VM)
            assert (await orders.RebootVm(reboot)).state == VM_STATES[VmState.REBOOTING]
            await until(lambda: world.states() == [VmState.RUNNING], "the reboot")
            stop = agent_pb2.StopVmRequest(command=command(), vm=VM)
            assert (await orders.StopVm(stop)).state == STOPPING
            await until(lambda: world.vrm.states("cna-01").get(VM) == STOPPED, "the shutdown")

    in_virtual_time(scenario())


def test_a_cpu_limit_takes_effect_at_once() -> None:
    async def scenario() -> None:
        async with running(World(tick_s=1000.0)) as world:
            await world.start(vm(percent=100.0))
            cpu = common_pb2.CpuQos(shares=500, limit_mhz=1200.0, reservation_mhz=300.0)
            spec, mask = common_pb2.VmSpec(cpu=cpu), FieldMask(paths=["cpu"])
            await world.orders.ReconfigureVm(
                agent_pb2.ReconfigureVmRequest(command=world.command(), vm=VM, spec=spec, mask=mask)
            )
            row = (await world.listed())[VM]
            assert row.cpu == cpu
            assert (row.cpu_demand_mhz, row.cpu_used_mhz) == (4000.0, 1200.0)
            assert row.name == "web"
            assert row.memory_bytes == 2 * GIB

    in_virtual_time(scenario())


def test_a_running_vm_is_reconfigured_by_field_mask() -> None:
    async def scenario() -> None:
        async with running(World()) as world:
            await world.start(vm())

            def change(*mask: str) -> agent_pb2.ReconfigureVmRequest:
                spec = common_pb2.VmSpec(boot_s=7, cpu=common_pb2.CpuQos(limit_mhz=900.0))
                paths = FieldMask(paths=mask)
                return agent_pb2.ReconfigureVmRequest(
                    command=world.command(), vm=VM, spec=spec, mask=paths
                )

            before = (await world.listed())[VM].cpu
            await world.orders.ReconfigureVm(change("cpu.limit_mhz"))
            cpu = (await world.listed())[VM].cpu
            assert (cpu.limit_mhz, cpu.shares) == (900.0, before.shares)
            status, why = await refusal(world.orders.ReconfigureVm(change("boot_s")))
            assert status is grpc.StatusCode.FAILED_PRECONDITION
            assert why.startswith("boot_s: can only be changed while VM")
            status, why = await refusal(world.orders.ReconfigureVm(change("cpu.shares")))
            assert status is grpc.StatusCode.INVALID_ARGUMENT
            assert "cpu.shares: 0 is too few" in why
            assert (await world.listed())[VM].cpu == cpu

    in_virtual_time(scenario())


def test_some_of_a_batch_are_refused_and_the_others_start() -> None:
    async def scenario() -> None:
        async with running(World()) as world:
            absurd = vm_to_message(vm("absurd"))
            absurd.vcpus = 0
            domains = [
                agent_pb2.Domain(vm="i-00000001", spec=vm_to_message(vm("a"))),
                agent_pb2.Domain(vm="i-00000002", spec=vm_to_message(vm("giant", gib=64))),
                agent_pb2.Domain(vm="i-00000003", spec=absurd),
                agent_pb2.Domain(vm="web-01", spec=vm_to_message(vm("b"))),
                agent_pb2.Domain(vm="i-00000005", spec=common_pb2.VmSpec(name="c", vcpus=1)),
                agent_pb2.Domain(vm="i-00000006", spec=vm_to_message(vm("d"))),
            ]
            reply = await world.orders.StartVms(
                agent_pb2.StartVmsRequest(command=world.command(), domains=domains)
            )
            reasons = {each.vm: each.reason for each in reply.refusals}
            assert list(reasons) == ["i-00000002", "i-00000003", "web-01", "i-00000005"]
            assert "memory" in reasons["i-00000002"]
            assert "vcpus: 0 is too few" in reasons["i-00000003"]
            assert "IDs look like i-00000001" in reasons["web-01"]
            assert "workload" in reasons["i-00000005"]
            assert list(await world.listed()) == ["i-00000001", "i-00000006"]

    in_virtual_time(scenario())


def test_a_repeated_request_gets_the_same_answer() -> None:
    async def scenario() -> None:
        async with running(World()) as world:
            assert not (await world.start(vm(), request_id="r1")).refusals
            assert not (await world.start(vm(), request_id="r1")).refusals
            [refused] = (await world.start(vm(), request_id="r2")).refusals
            assert "running" in refused.reason
            assert world.agent.counters.orders == {("start", CallOutcome.DONE): 2}

            stop = agent_pb2.StopVmRequest(command=world.command(), vm="i-00000009", mode=FORCE)
            assert await refusal(world.orders.StopVm(stop)) == await refusal(
                world.orders.StopVm(stop)
            )
            assert world.agent.counters.orders["stop", CallOutcome.REFUSED] == 1

    in_virtual_time(scenario())


class Gate(Commands):
    """Delays all requests until it is open."""

    def __init__(self) -> None:
        super().__init__()
        self.open = asyncio.Event()
        self.waiting = asyncio.Event()

    async def run_once[Reply](self, key: CommandKey, work: Callable[[], Awaitable[Reply]]) -> Reply:
        async def after_the_gate() -> Reply:
            self.waiting.set()
            await self.open.wait()
            return await work()

        return await super().run_once(key, after_the_gate)


def test_a_request_continues_after_its_caller_stops_waiting() -> None:
    async def scenario() -> None:
        world = World()
        gate = world.agent._requests.commands = Gate()
        async with running(world):
            call = asyncio.ensure_future(world.start(vm(), request_id="r1"))
            await gate.waiting.wait()
            call.cancel()
            with pytest.raises(asyncio.CancelledError):
                await call
            assert not await world.listed()
            again = asyncio.ensure_future(world.start(vm(), request_id="r1"))
            gate.open.set()
            assert not (await again).refusals
            assert list(await world.listed()) == [VM]
            assert world.agent.counters.orders == {("start", CallOutcome.DONE): 1}

    in_virtual_time(scenario())


def test_power_loss_cancels_the_requests_under_way() -> None:
    async def scenario() -> None:
        world = World((host("cna-01"), 1), (host("cna-02"), 1))
        gate = world.agent._requests.commands = Gate()
        async with running(world):
            call = asyncio.ensure_future(refusal(world.start(vm(), on="cna-02")))
            await gate.waiting.wait()
            await world.power.Reset(PowerRequest(host="cna-02", incarnation=2))
            assert (await call)[0] is grpc.StatusCode.UNAVAILABLE
            gate.open.set()
            assert not await world.listed("cna-02")

    in_virtual_time(scenario())


def test_late_and_misdirected_requests_are_refused() -> None:
    async def scenario() -> None:
        async with running(World((host("cna-01"), 2), (host("cna-02"), 0))) as world:

            async def refused(**command: Any) -> tuple[grpc.StatusCode, str]:
                order = agent_pb2.VmRequest(command=world.command(**command), vm=VM)
                return await refusal(world.orders.PauseVm(order))

            code, details = await refused(incarnation=1)
            assert code is grpc.StatusCode.FAILED_PRECONDITION
            assert details == "host cna-01 is now at incarnation 2; the request was for 1"
            code, details = await refused(vrm_generation=0)
            assert code is grpc.StatusCode.FAILED_PRECONDITION
            assert "generation 1 has taken over" in details
            code, details = await refused(session=0)
            assert code is grpc.StatusCode.FAILED_PRECONDITION
            assert "host cna-01's session 0, which has ended" in details
            code, details = await refused(request_id="")
            assert code is grpc.StatusCode.INVALID_ARGUMENT
            code, details = await refused(host="cna-77")
            assert code is grpc.StatusCode.NOT_FOUND
            assert "cna-01, cna-02" in details
            code, details = await refused(host="cna-02")
            assert code is grpc.StatusCode.UNAVAILABLE
            code, details = await refused()
            assert code is grpc.StatusCode.NOT_FOUND
            assert VM in details

    in_virtual_time(scenario())


def test_after_a_request_of_a_newer_vrm_the_old_one_is_refused() -> None:
    async def scenario() -> None:
        async with running(World()) as world:
            await world.start(vm())
            pause = agent_pb2.VmRequest(command=world.command(vrm_generation=2), vm=VM)
            world.vrm.restart()
            await world.orders.PauseVm(pause)
            resume = agent_pb2.VmRequest(command=world.command(vrm_generation=1), vm=VM)
            code, _ = await refusal(world.orders.ResumeVm(resume))
            assert code is grpc.StatusCode.FAILED_PRECONDITION
            await until(lambda: "cna-01" in world.vrm.known, "registration with the new VRM")
            paused = {VM: VM_STATES[VmState.PAUSED]}
            await until(lambda: world.vrm.states("cna-01") == paused, "what the new VRM ordered")

    in_virtual_time(scenario())


def test_a_repeated_request_of_an_earlier_session_is_answered_again() -> None:
    async def scenario() -> None:
        async with running(World()) as world:
            first = await world.start(vm(), request_id="r1")
            world.agent._requests.membership.note_registered({"cna-01": 1}, session=9)
            again = await world.start(vm(), request_id="r1", session=1)
            assert again == first
            assert first.sequence > 0
            order = agent_pb2.VmRequest(command=world.command(session=1), vm=VM)
            code, _ = await refusal(world.orders.PauseVm(order))
            assert code is grpc.StatusCode.FAILED_PRECONDITION

    in_virtual_time(scenario())
