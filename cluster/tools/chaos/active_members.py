"""Hosts of the active members of guest clusters, at which faults can aim."""

from __future__ import annotations

from contextlib import suppress

import grpc

from cluster.rpc.v1.guest_clusters_pb2 import ListGuestClustersRequest
from cluster.rpc.v1.guest_clusters_pb2_grpc import GuestClustersStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from fusion.availability.guest_clusters.roles import Role
from fusion.chaos.experiment.spec import Experiment, Selector
from fusion.spec import Datacenter


class ActiveMembers:
    """Keeps the last answer of the VRM."""

    def __init__(self, experiment: Experiment, datacenter: Datacenter, network: Network) -> None:
        selectors: list[Selector | None] = [order.targets for order in experiment.orders]
        selectors += [one for fault in experiment.faults for one in (fault.targets, fault.peers)]
        aims = {selector.host_of for selector in selectors if selector is not None}
        #: Whether the experiment aims at any.
        self.needed = any(cluster.name in aims for cluster in datacenter.guest_clusters)
        self._network = network
        self._limit_s = 2 * datacenter.heartbeat_interval_s  # the VRM waits for silent hosts
        #: Host of the first active member, by the name of the guest cluster.
        self.hosts: dict[str, str] = {}

    async def refresh(self) -> None:
        stub = GuestClustersStub(self._network.channel(VRM))
        with suppress(grpc.aio.AioRpcError):
            request = ListGuestClustersRequest()
            reply = await stub.ListGuestClusters(request, timeout=self._limit_s)
            self.hosts = {
                cluster.name: member.host
                for cluster in reply.guest_clusters
                for member in reversed(cluster.members)
                if member.role == Role.ACTIVE
            }
