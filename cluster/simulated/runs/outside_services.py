"""Services that operators call, and that no role has: power control and faults."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextvars import Context
from functools import partial
from typing import TYPE_CHECKING, cast

import grpc

from cluster.roles.faults.server import FaultServer
from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.site_power import site_power_to_message
from cluster.rpc.v1 import power_pb2 as pb
from cluster.rpc.v1.power_pb2_grpc import PowerLogServicer, PowerServicer
from cluster.runtime.faults import FaultControl
from cluster.runtime.network import Network
from cluster.runtime.parties import BMC
from cluster.simulated.network.serving import Handlers, ServedMethods
from cluster.simulated.world.power import SimulatedPower
from cluster.simulated.world.world import SimulatedWorld

if TYPE_CHECKING:
    from cluster.simulated.chaos.by_hand import SimulatedFaults

#: Sender of questions to the VRM. It is no party, so that no fault of links affects it.
_SENDER = "faults"


def serve_outside(world: SimulatedWorld) -> None:
    """Serve them at every site under the name ``bmc``. Nothing runs until they are called."""
    faults = _Faults(world)
    for site in world.sites:
        handlers = Handlers()
        add_services(
            cast(grpc.aio.Server, handlers),
            FaultServer(partial(faults.control_of, site, site.network(_SENDER))),
            _PowerService(site),
            site.host_watchdogs,
        )
        # Handlers run in the context of their server, which must not be that of the caller.
        site.fabric.add(Context().run(ServedMethods, site.fabric, BMC, BMC, handlers))


class _Faults:
    """Faults by hand at all sites. A run without any does not import their effects."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        self._first: SimulatedFaults | None = None

    def control_of(self, site: SimulatedWorld, network: Network) -> FaultControl:
        from cluster.roles.faults.service import FaultService
        from cluster.simulated.chaos.by_hand import SimulatedFaults

        if self._first is None:
            self._first = SimulatedFaults(self._world)
        faults = self._first if site is self._world else SimulatedFaults(site, self._first)
        return FaultService(faults, network)


class _PowerService(PowerServicer, PowerLogServicer):
    """Power control of all hosts; requests continue when their caller disconnects."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._supply = world.supply
        self._power = SimulatedPower(world.supply, world.spawn, world.loop.world)

    @unary
    async def On(self, request: pb.PowerRequest) -> pb.PowerReply:
        return await _reply(self._power.on, request)

    @unary
    async def Off(self, request: pb.PowerRequest) -> pb.PowerReply:
        return await _reply(self._power.off, request)

    @unary
    async def Reset(self, request: pb.PowerRequest) -> pb.PowerReply:
        return await _reply(self._power.reset, request)

    @unary
    async def ReadLoss(self, request: pb.PowerRequest) -> pb.PowerLoss:
        return pb.PowerLoss(ago_s=self._supply.lost_ago_s(request.host, request.incarnation))

    @unary
    async def ListOff(self, request: pb.PowerListRequest) -> pb.PowerList:
        power_ons = self._supply.power_ons() if request.with_power_ons else ()
        return pb.PowerList(
            hosts=self._supply.without_power,
            power_ons=(pb.PowerList.PowerOn(**each._asdict()) for each in power_ons),
        )

    @unary
    async def ReadSitePower(self, request: pb.PowerListRequest) -> pb.SitePower:
        return site_power_to_message(await self._power.site_power())


async def _reply(
    switch: Callable[[str], Awaitable[int]], request: pb.PowerRequest
) -> pb.PowerReply:
    return pb.PowerReply(incarnation=await switch(request.host))
