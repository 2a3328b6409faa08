"""Client for the power control of hosts, over the bmc plane."""

from __future__ import annotations

from collections.abc import Sequence

import grpc

from cluster.rpc.errors import error_of
from cluster.rpc.host_changes import change_to_message
from cluster.rpc.site_power import site_power_from_message
from cluster.rpc.v1 import power_pb2, power_pb2_grpc
from cluster.runtime.network import Network, Plane
from cluster.runtime.parties import BMC
from cluster.runtime.power import SitePower
from fusion.hosts.changes import HostChange


class LivePower:
    """Switches hosts through the power service of ``peer``, by default the launcher.

    Without ``timeout_s``, a call waits as long as a process takes to start. All methods raise
    ``FusionError`` with the reason where the request failed.
    """

    def __init__(
        self,
        network: Network,
        peer: str = BMC,
        timeout_s: float | None = None,
    ) -> None:
        self._network = network
        self._peer = peer
        self._timeout_s = timeout_s

    async def on(self, host: str, incarnation: int = 0) -> int:
        return await self._call(self._stub().On, host, incarnation)

    async def off(self, host: str) -> int:
        return await self._call(self._stub().Off, host, 0)

    async def reset(self, host: str, incarnation: int = 0) -> int:
        return await self._call(self._stub().Reset, host, incarnation)

    async def lost_ago_s(self, host: str, incarnation: int) -> float | None:
        request = power_pb2.PowerRequest(host=host, incarnation=incarnation)
        try:
            log = power_pb2_grpc.PowerLogStub(self._network.channel(self._peer, Plane.BMC))
            loss = await log.ReadLoss(request, timeout=self._timeout_s)
        except grpc.aio.AioRpcError as failure:
            raise error_of(failure, "the BMC") from failure
        return loss.ago_s if loss.HasField("ago_s") else None

    async def change_hosts(self, changes: Sequence[HostChange]) -> None:
        racks = power_pb2_grpc.RacksStub(self._network.channel(self._peer, Plane.BMC))
        request = power_pb2.ChangeHostsRequest(changes=map(change_to_message, changes))
        try:
            await racks.ChangeHosts(request, timeout=self._timeout_s)
        except grpc.aio.AioRpcError as failure:
            raise error_of(failure, "the BMC") from failure

    async def without_power(self) -> Sequence[str]:
        """Return all hosts that have no power."""
        return (await self._list_off()).hosts

    async def crashed(self) -> Sequence[str]:
        """Return the hosts that are off because their process died."""
        return [crash.host for crash in (await self._list_off()).crashes]

    async def site_power(self) -> SitePower:
        log = power_pb2_grpc.PowerLogStub(self._network.channel(self._peer, Plane.BMC))
        try:
            reply = await log.ReadSitePower(power_pb2.PowerListRequest(), timeout=self._timeout_s)
        except grpc.aio.AioRpcError as failure:
            raise error_of(failure, "the BMC") from failure
        return site_power_from_message(reply)

    async def _list_off(self) -> power_pb2.PowerList:
        log = power_pb2_grpc.PowerLogStub(self._network.channel(self._peer, Plane.BMC))
        try:
            return await log.ListOff(power_pb2.PowerListRequest(), timeout=self._timeout_s)
        except grpc.aio.AioRpcError as failure:
            raise error_of(failure, "the BMC") from failure

    def _stub(self) -> power_pb2_grpc.PowerStub:
        # Not kept, since the address of the peer may change.
        return power_pb2_grpc.PowerStub(self._network.channel(self._peer, Plane.BMC))

    async def _call(
        self,
        method: grpc.aio.UnaryUnaryMultiCallable[power_pb2.PowerRequest, power_pb2.PowerReply],
        host: str,
        incarnation: int,
    ) -> int:
        request = power_pb2.PowerRequest(host=host, incarnation=incarnation)
        try:
            reply = await method(request, timeout=self._timeout_s)
        except grpc.aio.AioRpcError as failure:
            raise error_of(failure, "the BMC") from failure
        return reply.incarnation
