"""Seam to other parties: gRPC channels and servers by logical name, in both worlds."""

from collections.abc import Callable
from enum import StrEnum
from typing import Protocol

import grpc


class Plane(StrEnum):
    """Purpose of a connection. A fault may cut one plane and leave the others."""

    MANAGEMENT = "management"
    STORAGE = "storage"
    MIGRATION = "migration"
    SERVICE = "service"
    BMC = "bmc"


#: Registers a service by the generated ``add_…_to_server`` function, on the server passed to it.
Registration = Callable[[grpc.aio.Server], None]


class Server(Protocol):
    """A gRPC server with a logical name."""

    async def stop(self) -> None:
        """Stop the server: open calls fail with UNAVAILABLE, and its port is free."""
        ...


class Network(Protocol):
    """The network of one party. Time limits of calls are emulated seconds."""

    def channel(self, peer: str, plane: Plane = Plane.MANAGEMENT) -> grpc.aio.Channel:
        """Return the channel to ``peer``, which stays open as long as the network: do not close it.

        Raises ``NotFound`` where the datacenter has no party of that name.
        """
        ...

    async def serve(
        self, name: str, register: Registration, plane: Plane = Plane.MANAGEMENT
    ) -> Server:
        """Serve calls to ``name``. Raises ``FusionError`` where its address is taken."""
        ...


class Stubs[Stub]:
    """Stubs of one service by the name of the peer, all on one plane."""

    def __init__(
        self,
        network: Network,
        make: Callable[[grpc.aio.Channel], Stub],
        plane: Plane = Plane.MANAGEMENT,
    ) -> None:
        self._network = network
        self._make = make
        self._plane = plane
        self._known: dict[str, tuple[grpc.aio.Channel, Stub]] = {}

    def channel(self, peer: str) -> grpc.aio.Channel:
        return self._network.channel(peer, self._plane)

    def __getitem__(self, peer: str) -> Stub:
        # The peer may have moved, so the channel is looked up each time; stubs are costly to make.
        channel = self.channel(peer)
        known = self._known.get(peer)
        if known is None or known[0] is not channel:
            known = self._known[peer] = channel, self._make(channel)
        return known[1]
