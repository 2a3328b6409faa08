"""Random planned takeovers in guest clusters."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar

from cluster.rpc.v1 import guest_clusters_pb2 as pb
from cluster.rpc.v1.guest_clusters_pb2_grpc import GuestClustersStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction

#: Further kinds in datacenters with guest clusters.
SWITCHES = {"switch-cluster": 12}


class GuestClusterOrders:
    """Lets the next standby of a guest cluster take over."""

    #: Only in datacenters that have any.
    KINDS: ClassVar[Mapping[str, int]] = dict.fromkeys(SWITCHES, 0)

    def __init__(self, network: Network) -> None:
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        stub = GuestClustersStub(self._network.channel(VRM))
        reply = await stub.ListGuestClusters(pb.ListGuestClustersRequest(), timeout=limit_s)
        names = [each.name for each in reply.guest_clusters if each.mode == "failover"]
        if names:
            request = pb.SwitchGuestClusterRequest(name=names[int(action.amount * len(names))])
            await stub.SwitchGuestCluster(request, timeout=limit_s)
        return ()
