"""Orders and faults of the page in a simulated datacenter, in place of a running one."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from types import SimpleNamespace
from typing import Any

import grpc

from cluster.api.connection import Connection
from cluster.api.operations.present_state import read
from cluster.api.worlds.simulated_deployment import connect_to
from cluster.live.timing.clock import LiveClock
from cluster.roles.faults.service import FaultService
from cluster.runtime.faults import StartedFault
from cluster.simulated.chaos.by_hand import SimulatedFaults
from cluster.simulated.time.outer_loop import outer_loop_set_aside
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.console.dispatcher import RequestDispatcher
from cluster.tools.console.faults import FaultRequests
from cluster.tools.console.party_requests import PartyRequests
from cluster.tools.fault_forecast.present import Present
from cluster.tools.fault_forecast.running import present_with
from tests.support.worlds.site import serve_power_control


def outside[T](work: Callable[[], T]) -> T:
    """Return the result of ``work`` with the simulated world, within a task of another loop."""
    hooks = sys.get_asyncgen_hooks()
    sys.set_asyncgen_hooks(None, None)  # generators of the world do not end with the other loop
    try:
        with outer_loop_set_aside():
            return work()
    finally:
        sys.set_asyncgen_hooks(*hooks)


class WorldChannel(grpc.aio.Channel):
    """Channel of an operator to a party. Time passes in the world until it has answered."""

    def __init__(self, world: SimulatedWorld, *party: Any) -> None:
        self._world = world
        self._channel = world.network("operator").channel(*party)

    def unary_unary(self, *method: Any, **options: Any) -> Any:
        send = self._channel.unary_unary(*method, **options)

        async def call(request: Any, timeout: float = 5.0, wait_for_ready: bool = False) -> Any:
            async def sent() -> Any:
                return await send(request, timeout=timeout)

            return outside(lambda: self._world.run(sent()))

        return call

    def unary_stream(self, *method: Any, **options: Any) -> Any:
        return self._channel.unary_stream(*method, **options)

    stream_unary = stream_stream = unary_stream

    async def __aenter__(self) -> WorldChannel:
        return self

    async def __aexit__(self, *_: object) -> None: ...

    async def close(self, grace: float | None = None) -> None: ...

    def get_state(self, try_to_connect: bool = False) -> grpc.ChannelConnectivity:
        return grpc.ChannelConnectivity.READY

    async def wait_for_state_change(self, last_observed_state: grpc.ChannelConnectivity) -> None:
        raise NotImplementedError

    async def channel_ready(self) -> None: ...


class WorldFaults:
    """The service of faults of a world. Time passes there until it has answered."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        self._service = FaultService(SimulatedFaults(world), world.network("operator"))

    def __getattr__(self, name: str) -> Any:
        async def call(*given: Any) -> Any:
            return outside(lambda: self._world.run(getattr(self._service, name)(*given)))

        return call

    async def under_way(self, *, examined: bool = True, only: str = "") -> list[StartedFault]:
        """Return all faults of the world, also those that tests have begun."""
        return [
            StartedFault(f"fault-{n}", replace(span.fault, at_s=span.began_s))
            for n, span in enumerate(self._world.faults, start=1)
            if span.ended_s is None and only in ("", f"fault-{n}")
        ]


async def _present(world: SimulatedWorld) -> Present:
    running = world.datacenter
    serve_power_control(world)
    asked = read(world.network("operator"), switched=running.network is not None)
    return present_with(running, outside(lambda: world.run(asked)), [])


def connection_to(world: SimulatedWorld, faults: WorldFaults) -> Connection:
    """Return the console's connection to the VRM and to power control."""
    serve_power_control(world)
    network = SimpleNamespace(channel=partial(WorldChannel, world))
    connection = connect_to(world, network, LiveClock(0.0, 1.0), "console")
    connection.faults = faults
    return connection


def dispatcher_of(
    world: SimulatedWorld, service: WorldFaults
) -> tuple[RequestDispatcher, FaultRequests]:
    """Return what answers the page's orders in ``world``."""
    clock = SimpleNamespace(now=world.loop.time, sleep=asyncio.sleep)
    faults = FaultRequests(service, clock, partial(_present, world), lambda: world.datacenter)
    return RequestDispatcher(connection_to(world, service), faults, _party_requests(world)), faults


def _party_requests(world: SimulatedWorld) -> Any:
    """Return the orders for pairs and sites. Time passes in the world until one has ended."""
    requests = PartyRequests(connect_to(world, world.network("operator"), world.clock, "console"))

    def within(question: Any) -> Any:
        async def ask(document: Any) -> Any:
            return outside(lambda: world.run(question(document)))

        return ask

    return SimpleNamespace(questions={do: within(ask) for do, ask in requests.questions.items()})
