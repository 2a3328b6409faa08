"""Client for requests to the roles of pools and local datastores; each is sent once."""

from __future__ import annotations

from itertools import count

from cluster.roles.vrm.agents.array_client import ArrayCalls
from cluster.roles.vrm.core import Core
from cluster.rpc.v1 import pools_pb2 as pb
from cluster.rpc.v1.pools_pb2_grpc import ArrayPoolsStub
from cluster.runtime.network import Network
from fusion.hosts.states import HostState
from fusion.spec import Datacenter


class PoolClient(ArrayCalls[ArrayPoolsStub]):
    """Requests name all hosts that are out of use, so that none is forgotten outside its pool."""

    def __init__(self, core: Core, datacenter: Datacenter, network: Network) -> None:
        super().__init__(network, ArrayPoolsStub, datacenter.renewal_s)
        self._inventory = core.inventory
        #: Orders the lists of withdrawn hosts. Those of a later VRM always have higher numbers.
        self._numbers = count(core.generation << 40)
        self.roles = {array.name: array for array in datacenter.arrays if array.on_hosts}
        #: By datastore.
        self.specs = datacenter.pools

    async def read(self, role: str, version: str) -> pb.ReadPoolsReply:
        request = pb.ReadPoolsRequest(withdrawn=self._withdrawn(), version=version)
        return await self._call(role, lambda stub: stub.ReadPools, request)

    async def depart(self, pool: str, request: pb.DepartRequest) -> pb.DepartReply:
        request.withdrawn.CopyFrom(self._withdrawn())
        return await self._call(pool, lambda stub: stub.Depart, request)

    async def states(self, role: str) -> pb.PoolStates:
        return await self._call(role, lambda stub: stub.ReadStates, pb.ReadPoolStatesQuery())

    def _withdrawn(self) -> pb.WithdrawnHosts:
        off = HostState.POWERED_OFF, HostState.BOOTING
        hosts = [it.name for it in self._inventory.hosts if it.withdrawn or it.state in off]
        return pb.WithdrawnHosts(hosts=hosts, number=next(self._numbers))
