"""Requests for hibernated VMs, which wait at the gateway until a host has the VM."""

from __future__ import annotations

import asyncio

import grpc

from cluster.rpc.v1 import service_pb2 as pb
from tests.support.worlds.gateway_world import INTERVAL_S, World, running
from tests.support.worlds.virtual_time import in_virtual_time


def hibernate(world: World) -> None:
    """Take web-01 from its host; requests wake it."""
    world.hosts["cna-01"].epochs.clear()
    world.vrm.locations["web-01"] = (1, "", 2)
    world.vrm.waiting.add("web-01")


def test_many_requests_wait_for_one_wake_and_go_on_at_once() -> None:
    async def scenario() -> None:
        async with running(World()) as world:
            await world.append(1)
            hibernate(world)
            calls = [
                asyncio.ensure_future(world.append(number, timeout=30.0)) for number in range(2, 22)
            ]
            await world.clock.sleep(2.5 * INTERVAL_S)
            assert [vm for _, vm in world.vrm.woken] == ["i-00000001"] * 3, "one an interval"
            world.hosts["cna-02"].epochs["i-00000001"] = 3
            woken_s = world.clock.now()
            await world.stub.Announce(pb.AnnounceRequest(vm_number=1, host="cna-02", epoch=3))
            assert set(await asyncio.gather(*calls)) == {3}
            assert world.clock.now() == woken_s

    in_virtual_time(scenario())


def test_a_request_waits_within_its_time_limit() -> None:
    async def scenario() -> None:
        async with running(World()) as world:
            hibernate(world)
            began_s = world.clock.now()
            code, _ = await world.failure(timeout=5.0)
            assert code is grpc.StatusCode.DEADLINE_EXCEEDED
            assert world.clock.now() == began_s + 5.0

    in_virtual_time(scenario())


def test_a_client_gets_the_reason_if_the_vm_stays_hibernated() -> None:
    async def scenario() -> None:
        async with running(World()) as world:
            hibernate(world)
            world.vrm.refusal = "no host has room"
            assert await world.failure() == (grpc.StatusCode.UNAVAILABLE, "no host has room")
            world.vrm.waiting.clear()
            code, why = await world.failure()
            assert (code, why) == (grpc.StatusCode.UNAVAILABLE, "VM web-01 is not on any host")

    in_virtual_time(scenario())


def test_reading_a_ledger_wakes_nothing() -> None:
    async def scenario() -> None:
        async with running(World()) as world:
            hibernate(world)
            try:
                await world.stub.ReadLedger(pb.ReadLedgerRequest(vm="web-01"), timeout=5.0)
            except grpc.aio.AioRpcError as failure:
                assert failure.code() is grpc.StatusCode.UNAVAILABLE
            assert world.vrm.woken == []

    in_virtual_time(scenario())
