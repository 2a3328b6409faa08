"""Hosts that boot have power, and send and answer nothing."""

from __future__ import annotations

from dataclasses import replace

import grpc
import pytest

from cluster.rpc.v1 import agent_pb2, arbiter_pb2, arbiter_pb2_grpc
from cluster.rpc.v1.power_pb2 import PowerRequest
from cluster.simulated.network.network import SimulatedNetwork
from tests.support.worlds.agent_world import World, host, running
from tests.support.worlds.virtual_time import in_virtual_time, until

SLOW, QUICK = replace(host("cna-01"), boot_s=60.0), host("cna-02")


def test_a_host_registers_once_it_has_booted() -> None:
    async def scenario() -> None:
        world = World((SLOW, 2))
        await world.vrm_up()
        async with running(world, vrm=False):
            await world.at(59.0)
            assert world.agent.view.hosts.on.tolist() == [True]
            assert not world.vrm.registrations
            assert not (await world.orders.ListHosts(agent_pb2.ListHostsRequest())).hosts
            peer = SimulatedNetwork(world.fabric, "peer").channel("chassis-1")
            with pytest.raises(grpc.aio.AioRpcError, match="no host here is powered on"):
                await arbiter_pb2_grpc.ArbiterStub(peer).Ping(arbiter_pb2.PingRequest())
            await until(lambda: world.vrm.known == {"cna-01": 2}, "registration")
            assert 60.0 <= world.clock.now() < 61.0

    in_virtual_time(scenario())


def test_the_first_incarnation_is_up_at_once() -> None:
    async def scenario() -> None:
        async with running(World((SLOW, 1))) as world:
            await until(lambda: world.vrm.known == {"cna-01": 1}, "registration")
            assert world.clock.now() < 1.0

    in_virtual_time(scenario())


def test_hosts_of_a_process_boot_separately() -> None:
    async def scenario() -> None:
        async with running(World((SLOW, 1), (QUICK, 1))) as world:
            await world.power.Reset(PowerRequest(host="cna-01", incarnation=2))
            await world.power.Reset(PowerRequest(host="cna-02", incarnation=2))
            await until(lambda: world.vrm.known["cna-02"] == 2, "registration of the other")
            assert world.clock.now() < 10.0
            assert world.vrm.known["cna-01"] == 1
            await until(lambda: world.vrm.known["cna-01"] == 2, "registration")
            assert 60.0 <= world.clock.now() < 70.0

    in_virtual_time(scenario())


def test_a_host_that_is_switched_off_while_it_boots_does_not_come_up() -> None:
    async def scenario() -> None:
        async with running(World((SLOW, 1), (QUICK, 1))) as world:
            await world.power.Reset(PowerRequest(host="cna-01", incarnation=2))
            await world.at(30.0)
            await world.power.Off(PowerRequest(host="cna-01"))
            await world.at(100.0)
            assert world.vrm.known["cna-01"] == 1
            assert world.agent.view.hosts.on.tolist() == [False, True]
            await world.power.On(PowerRequest(host="cna-01", incarnation=3))
            await until(lambda: world.vrm.known["cna-01"] == 3, "registration")
            assert world.clock.now() >= 160.0

    in_virtual_time(scenario())
