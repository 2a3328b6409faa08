"""Question to hosts whether clients use VMs that look idle by their load."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterable, Mapping, Sequence

import grpc

from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.rpc.v1 import agent_pb2, agent_pb2_grpc
from cluster.runtime.network import Network, Stubs


class ClientUse:
    """Finds out when clients last used VMs: their entries cause no load."""

    def __init__(self, network: Network, *, limit_s: float) -> None:
        self._stubs = Stubs(network, agent_pb2_grpc.AgentStub)
        self._limit_s = limit_s

    async def unused_for_s(self, vms: Iterable[Vm]) -> Mapping[Vm, float]:
        """Return the time since clients used each of ``vms``; infinite if they have not.

        VMs of hosts that do not answer are left out.
        """
        on: dict[Host, list[Vm]] = {}
        for vm in vms:
            if vm.host is not None:
                on.setdefault(vm.host, []).append(vm)
        async with asyncio.TaskGroup() as calls:
            answers = [calls.create_task(self._ask(host, there)) for host, there in on.items()]
        return {vm: ago_s for answer in answers for vm, ago_s in answer.result().items()}

    async def _ask(self, host: Host, vms: Sequence[Vm]) -> dict[Vm, float]:
        request = agent_pb2.GetClientUseRequest(vm_number=[vm.number for vm in vms])
        try:
            reply = await self._stubs[host.name].GetClientUse(request, timeout=self._limit_s)
        except grpc.aio.AioRpcError:
            return {}
        ago_s = [each if each >= 0 else math.inf for each in reply.ago_s]
        return dict(zip(vms, ago_s, strict=True))
