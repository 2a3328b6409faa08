"""``cluster.runtime.network.Network`` of one party of the simulated world."""

from __future__ import annotations

import asyncio

from cluster.runtime.network import Plane, Registration
from cluster.simulated.network.channel import SimulatedChannel
from cluster.simulated.network.fabric import Fabric
from cluster.simulated.network.serving import Handlers, ServedMethods
from fusion.errors import FusionError


class SimulatedNetwork:
    """Channels and servers in memory. ``cut`` ends them with the incarnation that uses them."""

    def __init__(self, fabric: Fabric, node: str) -> None:
        self.fabric = fabric
        self.node = node
        self.dead = False  # with its incarnation
        self._channels: dict[tuple[str, Plane], SimulatedChannel] = {}

    def channel(self, peer: str, plane: Plane = Plane.MANAGEMENT) -> SimulatedChannel:
        """Return the channel to ``peer``.

        Raises ``NotFound`` where the datacenter has no party of that name, as the live network
        does.
        """
        channel = self._channels.get((peer, plane))
        if channel is None:
            self.fabric.check_name(peer)
            channel = self._channels[peer, plane] = SimulatedChannel(self, peer, plane)
        return channel

    async def serve(
        self, name: str, register: Registration, plane: Plane = Plane.MANAGEMENT
    ) -> ServedMethods:
        if self.dead:
            raise asyncio.CancelledError
        if self.node in self.fabric.services:
            raise FusionError(f"{name} cannot listen on {self.node}: its address is taken")
        handlers = Handlers()
        register(handlers)  # type: ignore[arg-type]
        service = ServedMethods(self.fabric, name, self.node, handlers)
        self.fabric.add(service)
        return service

    def cut(self) -> None:
        """Send nothing from now on: the incarnation is dead."""
        self.dead = True
