"""Orders and faults of the page in a simulated datacenter, in place of a running one."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from types import SimpleNamespace
from typing import Any, TypeVar

import grpc

from cluster.live.run.fault_registry import WrittenFault
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.parties import VRM
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.injector import Health
from cluster.tools.chaos.live.fault_service import StartedFault, running_vms
from cluster.tools.console.dispatcher import RequestDispatcher
from cluster.tools.console.faults import FaultRequests
from cluster.tools.console.party_requests import PartyRequests
from fusion.chaos.experiment.selection import Parties, candidates
from fusion.chaos.experiment.spec import Selector
from fusion.chaos.faults.kinds import ENDS, FaultKind
from fusion.chaos.faults.parameters import LinkFault, Parameters
from fusion.chaos.faults.reach import Reach, RunningVm, reach
from fusion.chaos.faults.schedule import Fault

T = TypeVar("T")


def outside(work: Callable[[], T]) -> T:
    """Return the result of ``work`` with the simulated world, within a task of another loop."""
    loop, task = asyncio.get_running_loop(), asyncio.current_task()
    if task is not None:
        asyncio.tasks._leave_task(loop, task)
    asyncio._set_running_loop(None)
    hooks = sys.get_asyncgen_hooks()
    sys.set_asyncgen_hooks(None, None)  # generators of the world do not end with the other loop
    try:
        return work()
    finally:
        sys.set_asyncgen_hooks(*hooks)
        asyncio._set_running_loop(loop)
        if task is not None:
            asyncio.tasks._enter_task(loop, task)


class WorldChannel(grpc.aio.Channel):
    """Channel of an operator to the VRM. Time passes in the world until it has answered."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        self._channel = world.network("operator").channel(VRM)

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


class SimulatedFaults:
    """``FaultService`` for a simulated datacenter."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        self._runner = FaultRunner(world, ())
        self._active: dict[str, asyncio.Event] = {}
        self._vms: list[RunningVm] = []
        self.parties = Parties.of(world.datacenter)
        self.kinds = tuple(kind for kind in FaultKind if kind is not FaultKind.NODE_LOSS)

    async def plan(
        self, kind: FaultKind, targets: Sequence[str], lasts_s: float, parameters: Parameters
    ) -> Fault:
        found = candidates(Selector(names=tuple(targets)), kind.spec.targets, self.parties)
        if isinstance(parameters, LinkFault) and not parameters.peers:
            peers = tuple(name for name in self.parties.all_of(ENDS) if name not in found)
            parameters = type(parameters)(**{**_fields(parameters), "peers": peers})
        return Fault(kind, 0.0, lasts_s, found, parameters)

    async def start(self, fault: Fault, request: str = "") -> StartedFault:
        name = f"fault-{len(self._world.faults)}"

        over = asyncio.Event()

        async def active() -> None:
            async with self._runner.active(fault):
                with suppress(TimeoutError):
                    async with self._world.clock.timeout(fault.lasts_s or None):
                        await over.wait()

        def begin() -> None:
            self._active[name] = over
            self._world.spawn(active())
            self._world.run_until(self._world.loop.now_s + 0.01)

        outside(begin)
        return StartedFault(name, fault, Health(True, f"{fault.kind} began"))

    async def end(self, name: str) -> None:
        def end() -> None:
            self._active.pop(name).set()
            self._world.run_until(self._world.loop.now_s + 0.01)

        if name in self._active:
            outside(end)

    async def end_left(self) -> list[Any]:
        return []

    def under_way(self) -> list[WrittenFault]:
        """Return all faults of the world, also those that tests have begun."""
        return [
            WrittenFault(f"fault-{n}", replace(span.fault, at_s=span.began_s), None)
            for n, span in enumerate(self._world.faults)
            if span.ended_s is None
        ]

    async def reach(self, fault: Fault) -> Reach:
        with suppress(grpc.aio.AioRpcError):
            answer = await VrmStub(WorldChannel(self._world)).ListVms(vrm_pb2.ListVmsQuery())
            self._vms = running_vms(answer)
        return reach(fault, self._world.datacenter, self._vms)


def _fields(parameters: Any) -> dict[str, Any]:
    return {name: getattr(parameters, name) for name in parameters.__dataclass_fields__}


def dispatcher_of(world: SimulatedWorld) -> tuple[RequestDispatcher, FaultRequests]:
    """Return what answers the page's orders in ``world``."""
    clock = SimpleNamespace(now=world.loop.time, sleep=asyncio.sleep)
    faults = FaultRequests(SimulatedFaults(world), clock)  # type: ignore[arg-type]
    return RequestDispatcher(WorldChannel(world), faults, _party_requests(world)), faults


def _party_requests(world: SimulatedWorld) -> Any:
    """Return the orders for pairs and sites. Time passes in the world until one has ended."""
    others = {
        site.datacenter.name: site.network("operator").channel(VRM) for site in world.sites[1:]
    }
    requests = PartyRequests(world.datacenter, world.network("operator"), world.clock, others.get)

    def within(question: Any) -> Any:
        async def ask(document: Any) -> Any:
            return outside(lambda: world.run(question(document)))

        return ask

    return SimpleNamespace(questions={do: within(ask) for do, ask in requests.questions.items()})
