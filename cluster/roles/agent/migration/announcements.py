"""Announcements to the gateway that a VM arrived on a host, in datacenters with a gateway."""

from __future__ import annotations

import grpc

from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.rpc.v1 import service_pb2
from cluster.rpc.v1.service_pb2_grpc import GatewayStub
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from cluster.runtime.network import Network, Plane, Stubs
from cluster.runtime.parties import GATEWAY
from fusion.vms.states import vm_id

log = Logger(__name__)

#: Number of calls to a gateway that does not answer. Once it is back, it asks the VRM anyway.
ATTEMPTS = 3


class Announcements:
    """Lets clients find arrived VMs at once; without it they find them a little later."""

    def __init__(
        self,
        *,
        gateway: bool,
        copies: VmCopies,
        network: Network,
        time_limit_s: float,
        clock: Clock,
    ) -> None:
        self._gateway = gateway
        self._copies = copies
        self._stubs = Stubs(network, GatewayStub, Plane.SERVICE)
        self._time_limit_s = time_limit_s
        self._clock = clock

    async def announce(self, copy: VmCopy) -> None:
        """Announce ``copy`` to the gateway, a few times at most, and only while it is here."""
        if not self._gateway:
            return
        request = service_pb2.AnnounceRequest(vm_number=copy.vm, host=copy.host, epoch=copy.epoch)
        for _ in range(ATTEMPTS):
            try:
                await self._stubs[GATEWAY].Announce(request, timeout=self._time_limit_s)
                return
            except grpc.aio.AioRpcError as failure:
                code = failure.code().name
            await self._clock.sleep(self._time_limit_s)
            if not self._copies.has(copy):
                return
        log.info("announcement failed", vm=vm_id(copy.vm), code=code)
