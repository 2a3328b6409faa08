"""Clients that are added to a running gateway for some time."""

from __future__ import annotations

import grpc
import pytest
from prometheus_client import CollectorRegistry

from cluster.roles.gateway.clients import client_to_message
from cluster.rpc.v1 import service_pb2 as pb
from fusion.spec import ClientSpec, Durability
from tests.support.worlds.gateway_world import World, a_client, running
from tests.support.worlds.virtual_time import in_virtual_time

EXTRA = ClientSpec("extra", "web-01", 0.5, 1.5, 512, Durability.RAM, port=8080, overwrites=True)


async def add(world: World, *specs: ClientSpec, lasts_s: float = 100.0) -> list[int]:
    messages = list(map(client_to_message, specs))
    request = pb.AddClientsRequest(clients=messages, lasts_s=lasts_s)
    return list((await world.stub.AddClients(request)).client)


def test_an_added_client_sends_until_it_is_ended() -> None:
    async def scenario() -> None:
        async with running(World(a_client())) as world:
            await world.at(3.2)
            assert len(await world.seen()) == 1
            assert await add(world, EXTRA) == [1]
            await world.at(8.2)
            _, extra = await world.seen(verify=True)
            assert (extra.name, extra.vm, extra.ended) == ("extra", "web-01", False)
            assert (extra.requests, extra.answered, extra.lost) == (10, 10, 0)
            sent = [each for each in world.hosts["cna-01"].asked if each.client == "extra"]
            assert (sent[0].port, sent[0].size_bytes, sent[0].overwrites) == (8080, 512, True)
            await world.stub.EndClients(pb.EndClientsRequest(client=[1]))
            await world.at(29.5)
            assert [client.name for client in await world.seen()] == ["shop"]
            shop, extra = await world.seen(["shop", "extra"])
            assert (extra.ended, shop.ended, shop.requests) == (True, False, 30)
            attempts = await world.stub.ReadAttempts(pb.ReadAttemptsRequest())
            assert list(attempts.client).count(1) == 10

    in_virtual_time(scenario())


def test_an_added_client_ends_by_itself_and_can_return() -> None:
    async def scenario() -> None:
        async with running(World(a_client())) as world:
            await add(world, EXTRA, lasts_s=5.0)
            await world.at(60.0)
            assert (await world.seen(["extra"]))[0].ended
            assert await add(world, EXTRA, lasts_s=5.0) == [1]
            await world.at(64.2)
            _, extra = await world.seen(gaps=True)
            assert (extra.ended, extra.requests, list(extra.gaps)) == (False, 9, [])
            registry = CollectorRegistry()
            registry.register(*world.gateway.collectors("lab"))
            gap = "fusion_client_longest_gap_seconds"
            labels = {"datacenter": "lab", "client": "extra", "vm": "web-01"}
            assert registry.get_sample_value(gap, labels) == pytest.approx(0.5, abs=0.3)
            await world.at(70.0)
            assert registry.get_sample_value(gap, labels) is None

    in_virtual_time(scenario())


@pytest.mark.parametrize(
    ("specs", "problem"),
    [
        ([a_client()], "client shop already exists"),
        ([EXTRA, EXTRA], "client extra already exists"),
        ([EXTRA, ClientSpec("", "web-01")], "a client needs a name"),
    ],
)
def test_bad_clients_are_refused_together(specs: list[ClientSpec], problem: str) -> None:
    async def scenario() -> None:
        async with running(World(a_client())) as world:
            await world.at(1.0)
            with pytest.raises(grpc.aio.AioRpcError, match=problem):
                await add(world, *specs)
            assert len(await world.seen()) == 1
            with pytest.raises(grpc.aio.AioRpcError, match="added client 0 not found"):
                await world.stub.EndClients(pb.EndClientsRequest(client=[0]))

    in_virtual_time(scenario())
