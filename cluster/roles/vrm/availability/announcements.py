"""Announcements to the gateway of the hosts that restart VMs, in datacenters with a gateway."""

from __future__ import annotations

from contextlib import suppress

import grpc

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, VmOperation
from cluster.rpc.v1 import service_pb2
from cluster.rpc.v1.service_pb2_grpc import GatewayStub
from cluster.runtime.network import Network, Plane, Stubs
from cluster.runtime.parties import GATEWAY


class RestartAnnouncements:
    """Lets clients find restarted VMs, even if the VRM dies right after it has placed them.

    Otherwise the gateway would look for them on their lost host until the VRM is back.
    """

    def __init__(self, core: Core, *, network: Network, gateway: bool) -> None:
        self._gateway = gateway
        self._stubs = Stubs(network, GatewayStub, Plane.SERVICE)
        self._time_limit_s = core.interval_s
        self._spawn = core.spawn

    def announce(self, host: Host, operation: VmOperation) -> None:
        """Announce that ``host`` starts the VM of ``operation``."""
        if self._gateway:
            self._spawn(self._send(operation.vm.number, host.name, operation.epoch))

    async def _send(self, vm_number: int, host: str, epoch: int) -> None:
        request = service_pb2.AnnounceRequest(vm_number=vm_number, host=host, epoch=epoch)
        with suppress(grpc.aio.AioRpcError):  # the gateway calls the VRM then
            await self._stubs[GATEWAY].Announce(request, timeout=self._time_limit_s)
