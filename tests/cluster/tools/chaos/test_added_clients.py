"""An experiment measures its own clients: those of a running datacenter, and added ones."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.simulated.network.network import SimulatedNetwork
from cluster.tools.chaos.live.clients import added_clients, choose_clients
from fusion.errors import Refused
from tests.support.worlds.gateway_world import World, a_client, running
from tests.support.worlds.virtual_time import in_virtual_time

RUNNING = (a_client("a"), a_client("b", "web-02"), a_client("c", "web-03"))
WANTED = (a_client("x"), a_client("y", "web-03"), replace(a_client("z"), every_s=0.5))


def test_missing_clients_are_added_for_the_time_of_a_block() -> None:
    async def scenario() -> None:
        async with running(World(*RUNNING)) as world:
            network = SimulatedNetwork(world.fabric, "customer")
            choice = choose_clients(WANTED, RUNNING, "case")
            assert [client.name for client in choice.clients] == ["a", "c", "case-z"]
            async with added_clients(choice, network, 100.0) as rows:
                assert rows == (0, 2, 3)
                await world.at(10.2)
                (added,) = await world.seen(["case-z"])
                assert added.answered == added.requests >= 19
                with pytest.raises(Refused, match=r"client case-z already exists; .* shut it"):
                    async with added_clients(choice, network, 100.0):
                        pass
            assert [client.name for client in await world.seen()] == ["a", "b", "c"]

    in_virtual_time(scenario())
