"""Questions to a host for its memory, nodes and processors, for answers to operators."""

from __future__ import annotations

import grpc

from cluster.roles.vrm.inventory.records import Host
from cluster.rpc.v1 import agent_pb2, agent_pb2_grpc
from cluster.runtime.network import Network, Stubs
from fusion.errors import Refused
from fusion.hosts.states import HostState


class HostMemoryClient:
    """Asks hosts for their memory; nothing of it is stored or reported."""

    def __init__(self, network: Network, *, limit_s: float) -> None:
        self._stubs = Stubs(network, agent_pb2_grpc.AgentStub)
        self._limit_s = limit_s

    async def memory_of(self, host: Host) -> agent_pb2.HostMemory:
        """Return the memory of ``host``. Raises ``Refused`` if it does not answer."""
        _check_on(host)
        request = agent_pb2.GetHostMemoryRequest(host=host.name)
        try:
            return await self._stubs[host.name].GetHostMemory(request, timeout=self._limit_s)
        except grpc.aio.AioRpcError:
            raise _silent(host) from None

    async def numa_of(self, host: Host) -> agent_pb2.HostNuma:
        """Return the NUMA nodes of ``host``. Raises ``Refused`` if it does not answer."""
        _check_on(host)
        request = agent_pb2.GetHostNumaRequest(host=host.name)
        try:
            return await self._stubs[host.name].GetHostNuma(request, timeout=self._limit_s)
        except grpc.aio.AioRpcError:
            raise _silent(host) from None

    async def processors_of(self, host: Host) -> agent_pb2.HostProcessors:
        """Return the speed of the VMs on ``host``. Raises ``Refused`` if it does not answer."""
        _check_on(host)
        request = agent_pb2.GetHostProcessorsRequest(host=host.name)
        try:
            return await self._stubs[host.name].GetHostProcessors(request, timeout=self._limit_s)
        except grpc.aio.AioRpcError:
            raise _silent(host) from None


def _check_on(host: Host) -> None:
    if not host.incarnation or host.state is HostState.POWERED_OFF:
        raise Refused(f"host {host.name} is {host.state} and has no VMs; power it on first")


def _silent(host: Host) -> Refused:
    return Refused(f"host {host.name} is not responding; try again later")
