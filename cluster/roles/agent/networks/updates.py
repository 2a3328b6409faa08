"""Requests for the changes of the distributed switch that the hosts of a process lack."""

from __future__ import annotations

import grpc

from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.rpc.v1.network_pb2_grpc import NetworkUpdatesStub
from cluster.runtime.log import Logger
from cluster.runtime.network import Network, Stubs
from cluster.runtime.parties import VRM

log = Logger(__name__)


class NetworkUpdates:
    """Keeps the switches at the revision that comes with the answers to heartbeats.

    The answer to the next heartbeat repeats a request that failed, so there is no timer.
    """

    def __init__(self, switches: HostSwitches, network: Network, time_limit_s: float) -> None:
        self._switches = switches
        self._stubs = Stubs(network, NetworkUpdatesStub)
        self._time_limit_s = time_limit_s

    async def keep_updated(self) -> None:
        """Request changes whenever some are missing, until cancelled."""
        while True:
            await self._switches.outdated.wait()
            request = self._switches.begin_update()
            try:
                changes = await self._stubs[VRM].ReadChanges(request, timeout=self._time_limit_s)
            except grpc.aio.AioRpcError as failure:
                log.info("changes of the network did not arrive", code=failure.code().name)
                continue
            self._switches.apply(changes)
