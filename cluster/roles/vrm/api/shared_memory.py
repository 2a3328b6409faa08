"""Question to hosts what their linked clones share, for answers to operators."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping

import grpc

from cluster.rpc.v1 import agent_pb2, agent_pb2_grpc, vrm_pb2
from cluster.runtime.network import Network, Stubs
from fusion.vms.states import vm_id


class SharedMemoryClient:
    """Adds shared memory to answers; hosts compute it only when they are asked."""

    def __init__(self, network: Network, *, limit_s: float) -> None:
        self._stubs = Stubs(network, agent_pb2_grpc.AgentStub)
        self._limit_s = limit_s

    async def add_to_hosts(self, hosts: Iterable[vrm_pb2.Host]) -> None:
        """Add what each host saves, if it answers."""
        wanted = [host for host in hosts if host.incarnation]
        replies = await self._ask(host.spec.name for host in wanted)
        for host in wanted:
            reply = replies.get(host.spec.name)
            if reply is not None:
                host.memory_saved_bytes = reply.saved_bytes

    async def add_to_vms(self, vms: Iterable[vrm_pb2.Vm]) -> None:
        """Add what each VM shares, if its host answers."""
        wanted = [vm for vm in vms if vm.host]
        replies = await self._ask(vm.host for vm in wanted)
        shared = {
            (host, vm_id(number)): vrm_pb2.SharedMemory(bytes=size_bytes, clones=clones)
            for host, reply in replies.items()
            for number, size_bytes, clones in zip(
                reply.vm_number, reply.shared_bytes, reply.clones, strict=True
            )
        }
        for vm in wanted:
            if vm.host in replies:
                found = shared.get((vm.host, vm.id), vrm_pb2.SharedMemory())
                vm.shared_memory.CopyFrom(found)

    async def _ask(self, hosts: Iterable[str]) -> Mapping[str, agent_pb2.GetSharedMemoryReply]:
        """Return the replies of those hosts that answer in time."""
        async with asyncio.TaskGroup() as calls:
            asked = {host: calls.create_task(self._ask_one(host)) for host in dict.fromkeys(hosts)}
        replies = {host: call.result() for host, call in asked.items()}
        return {host: reply for host, reply in replies.items() if reply is not None}

    async def _ask_one(self, host: str) -> agent_pb2.GetSharedMemoryReply | None:
        request = agent_pb2.GetSharedMemoryRequest(host=host)
        try:
            return await self._stubs[host].GetSharedMemory(request, timeout=self._limit_s)
        except grpc.aio.AioRpcError:
            return None
