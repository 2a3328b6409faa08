"""Calls to the VRM of the other site."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable
from typing import Any

import grpc

from cluster.roles.vrm.sites.group_log import GroupLog
from cluster.rpc.errors import NO_ANSWER, error_of
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.sites_pb2_grpc import SitePeerStub, SitesStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Stubs
from cluster.runtime.parties import VRM, at_site
from fusion.errors import FusionError


class SiteSilent(FusionError):
    """The other site does not answer."""


class Partner:
    """The VRM of the other site. Calls without an answer raise ``SiteSilent``."""

    def __init__(
        self,
        here: str,
        log: GroupLog,
        network: Network,
        clock: Clock,
        *,
        limit_s: float,
        speed: Callable[[], float] = lambda: 1.0,
    ) -> None:
        #: Name of this site.
        self.here = here
        self._log = log
        self._stubs = Stubs(network, SitePeerStub)
        self._operators = Stubs(network, SitesStub)
        self._clock = clock
        self._limit_s = limit_s
        #: Instant of its last answer since this VRM started.
        self.answered_s = -math.inf
        #: Emulated seconds per second here.
        self.speed = speed
        #: Emulated seconds that pass at the other site within one here.
        self.pace = 1.0

    async def pair(self, request: pb.PairSiteRequest) -> pb.PairSiteReply:
        return await self._call(self._operators, lambda stub: stub.PairSite, request)

    async def compare(self, request: pb.CompareSeatsRequest) -> pb.CompareSeatsReply:
        reply: pb.CompareSeatsReply = await self._call(
            self._stubs, lambda stub: stub.CompareSeats, request
        )
        self.pace = (reply.speed or self.speed()) / self.speed()
        return reply

    async def store(self, request: pb.StoreGroupRequest) -> pb.StoreGroupReply:
        return await self._call(self._stubs, lambda stub: stub.StoreGroup, request)

    async def remove(self, request: pb.RemoveGroupRequest) -> pb.RemoveGroupReply:
        return await self._call(self._stubs, lambda stub: stub.RemoveGroup, request)

    async def is_there(self) -> bool:
        """Return whether the other site answers now."""
        try:
            await self.compare(pb.CompareSeatsRequest(site=self.here))
        except FusionError:
            return False
        return True

    async def _call[Stub, Reply](
        self,
        stubs: Stubs[Stub],
        method: Callable[[Stub], Callable[..., Awaitable[Reply]]],
        request: Any,
    ) -> Reply:
        site = self._log.partner()
        try:
            stub = stubs[at_site(VRM, site.address or site.name)]
            reply = await method(stub)(request, timeout=self._limit_s)
        except grpc.aio.AioRpcError as failure:
            if failure.code() in NO_ANSWER:
                raise SiteSilent(f"{site.name} is not responding") from failure
            raise error_of(failure, site.name) from failure
        self.answered_s = self._clock.now()
        return reply
