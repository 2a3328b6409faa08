"""gRPC service of the VRM for the states of pools, and for volumes that are not served."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from cluster.roles.vrm.agents.array_client import ArrayUnavailable
from cluster.roles.vrm.pools.watch import PoolWatch
from cluster.rpc.errors import unary
from cluster.rpc.v1 import pools_pb2 as pb
from cluster.rpc.v1.pools_pb2_grpc import PoolsServicer
from fusion.errors import Refused
from fusion.storage.attached_volumes import id_of
from fusion.storage.pool_spec import volume_key


class PoolsService(PoolsServicer):
    def __init__(self, watch: PoolWatch) -> None:
        self._watch = watch

    @unary
    async def ReadPoolStates(self, request: pb.ReadPoolStatesQuery) -> pb.PoolStates:
        client, of_roles = self._watch.client, {}
        for role in client.roles:
            with suppress(ArrayUnavailable):
                of_roles[role] = await client.states(role)
        return self.for_launch(of_roles)

    def for_launch(self, of_roles: Mapping[str, pb.PoolStates]) -> pb.PoolStates:
        """Join the answers of all roles. Raises ``Refused`` if one is missing."""
        from cluster.files.pool_states import state_from_text, state_to_text  # slow to import

        answer, client = pb.PoolStates(), self._watch.client
        keys = {
            str(id_of(vm.number, index, volume)): volume_key(vm.name, index)
            for vm in self._watch.core.inventory.vms.values()
            for index, volume in vm.spec.indexed_volumes()
        }
        for role in client.roles:
            if (its := of_roles.get(role)) is None:
                raise Refused(f"{role} is not responding, so its state is unknown; try again later")
            its.state[:] = [state_to_text(state_from_text(it).for_launch(keys)) for it in its.state]
            answer.MergeFrom(its)
        return answer

    @unary
    async def ListUnserved(self, request: pb.ListUnservedQuery) -> pb.ListUnservedAnswer:
        await self._watch.refresh(self._watch.client.roles)
        answer = pb.ListUnservedAnswer()
        for vm, each in self._watch.unserved():
            volume = dict(vm.spec.indexed_volumes())[each.index]
            names = [str(each.index), volume.name, each.id]
            row = answer.volumes.add(vm=vm.name, names=filter(None, names))
            row.MergeFrom(each)
            if volume is vm.spec.volumes[0]:
                row.names.append("")
        return answer
