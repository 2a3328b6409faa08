"""Network of readers that must leave no trace in a simulated run."""

from __future__ import annotations

from typing import Any, NoReturn

import grpc

from cluster.api.errors import Unreachable
from cluster.runtime.network import Plane
from cluster.runtime.parties import BMC, GATEWAY, VRM, at_site
from cluster.simulated.network.direct import DirectChannel
from cluster.simulated.runs.present_vrm import PresentVrm
from cluster.simulated.world.world import SimulatedWorld


class PresentNetwork:
    """Has the VRMs, agents, gateway and fault services. They answer in the same step."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        self._vrms = {
            VRM if site is world else at_site(VRM, site.datacenter.name): _PresentVrm(site)
            for site in world.sites
        }
        self._bmcs = {
            BMC if site is world else at_site(BMC, site.datacenter.name): site
            for site in world.sites
        }

    def channel(self, peer: str, plane: Plane = Plane.MANAGEMENT) -> grpc.aio.Channel:
        if peer in self._bmcs:
            served = self._bmcs[peer].fabric.services.get(BMC)
            if served is None:
                raise Unreachable("this simulation doesn't accept fault or power requests")
            return DirectChannel(served.handlers, {})
        if peer == GATEWAY:
            return self._gateway()
        for site in self._world.sites:
            node = site.fabric.node_of(peer.removesuffix(site.fabric.suffix))
            if node in site.supply.agents and (served := site.fabric.services.get(node)):
                return DirectChannel(served.handlers, {})
        return self._vrms[peer]

    def _gateway(self) -> grpc.aio.Channel:
        served = self._world.fabric.services.get(GATEWAY)
        process = self._world.gateway_process
        if not (served and process and process.alive) or process.party.frozen:
            raise Unreachable(f"the gateway of {self._world.datacenter.name} is not responding")
        return DirectChannel(served.handlers, {})

    async def serve(self, *_: Any, **__: Any) -> NoReturn:
        raise NotImplementedError("readers serve nothing")


class _PresentVrm(PresentVrm):
    """Follows the incarnations of a VRM by itself. One that hangs gives no answer either."""

    def __init__(self, world: SimulatedWorld) -> None:
        super().__init__()
        self._world = world

    def unary_unary(self, method: str, *_: Any, **__: Any) -> Any:
        return self._checked(super().unary_unary(method))

    def unary_stream(self, method: str, *_: Any, **__: Any) -> Any:
        return self._checked(super().unary_stream(method))

    def _checked(self, call: Any) -> Any:
        def checked(request: Any, **options: Any) -> Any:
            world, process = self._world, self._world.vrm_process
            if not (process and process.alive and world.vrm_facts) or process.party.frozen:
                raise Unreachable(f"the VRM of {world.datacenter.name} is not responding")
            self.follow(world)
            return call(request, **options)

        return checked
