"""Hosts that ``host_of`` selects. A takeover needs no VRM, whose records can thus be outdated."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence

import grpc

from cluster.rpc.v1.agent_pb2 import ListHostsRequest
from cluster.rpc.v1.agent_pb2_grpc import AgentStub
from cluster.rpc.v1.guest_clusters_pb2 import ListGuestClustersRequest
from cluster.rpc.v1.guest_clusters_pb2_grpc import GuestClustersStub
from cluster.runtime.network import Network
from cluster.runtime.parties import GATEWAY, VRM, VRM_NODES
from fusion.availability.guest_clusters.roles import Role
from fusion.chaos.experiment.evidence import ObservedFault
from fusion.chaos.experiment.spec import Experiment, Selector
from fusion.errors import NotFound
from fusion.spec import Datacenter

#: Time for which a fault waits for a host that does not answer.
_ANSWER_S = 0.25

#: Parties whose loss causes no takeover.
_NOT_NEEDED = frozenset({VRM, *VRM_NODES, GATEWAY})


async def find_current_host(
    network: Network, vm: str, recorded: str, hosts: Sequence[str], earlier: Iterable[ObservedFault]
) -> str:
    """Return the one of ``hosts`` that runs ``vm`` now, or else the ``recorded`` one."""
    if recorded not in hosts:
        return recorded  # of another site
    # A primary that is cut off runs on for a while, although its standby has taken over.
    if not _is_affected(vm, recorded, earlier) and await _epoch(network, recorded, vm) >= 0:
        return recorded
    epochs = await asyncio.gather(*(_epoch(network, host, vm) for host in hosts))
    return max([recorded, *hosts], key=dict(zip(hosts, epochs, strict=True)).__getitem__)


def _is_affected(vm: str, host: str, faults: Iterable[ObservedFault]) -> bool:
    """Return whether one of ``faults`` has hit ``vm``, its ``host``, or a link that it needs."""
    return any(
        vm in it.vms or vm in it.targets or (host in it.peers and {*it.targets} - _NOT_NEEDED)
        for it in faults
    )


async def _epoch(network: Network, host: str, vm: str) -> int:
    """Return the epoch of the copy of ``vm`` that runs on ``host``; -1 without one."""
    try:
        stub = AgentStub(network.channel(host))
        reply = await stub.ListHosts(ListHostsRequest(), timeout=_ANSWER_S)
    except grpc.aio.AioRpcError, NotFound:  # a host that is being added has no address yet
        return -1
    there = (each for listed in reply.hosts if listed.name == host for each in listed.vms)
    return next((it.epoch for it in there if it.name == vm and not it.held), -1)


class ActiveMembers:
    """Keeps the last answer of the VRM on the active members of guest clusters."""

    def __init__(self, experiment: Experiment, datacenter: Datacenter, network: Network) -> None:
        selectors: list[Selector | None] = [order.targets for order in experiment.orders]
        selectors += [one for fault in experiment.faults for one in (fault.targets, fault.peers)]
        selected = {selector.host_of for selector in selectors if selector is not None}
        #: Whether the experiment aims at any.
        self.needed = any(cluster.name in selected for cluster in datacenter.guest_clusters)
        self._network = network
        self._limit_s = 2 * datacenter.heartbeat_interval_s  # the VRM waits for silent hosts
        self._active: dict[str, tuple[str, str]] = {}  # first active VM and its host, by cluster
        self._is_current = False  # the VRM has answered the last request

    def hosts(self, earlier: Sequence[ObservedFault]) -> dict[str, str]:
        """Return the host of the active member of each guest cluster. Without the VRM, it is
        unknown once an ``earlier`` fault has affected that member.
        """
        return {
            cluster: host
            for cluster, (vm, host) in self._active.items()
            if self._is_current or not _is_affected(vm, host, earlier)
        }

    async def refresh(self) -> None:
        stub = GuestClustersStub(self._network.channel(VRM))
        try:
            reply = await stub.ListGuestClusters(ListGuestClustersRequest(), timeout=self._limit_s)
        except grpc.aio.AioRpcError:
            self._is_current = False
            return
        self._is_current = True
        self._active = {
            cluster.name: (member.vm, member.host)
            for cluster in reply.guest_clusters
            for member in reversed(cluster.members)
            if member.role == Role.ACTIVE
        }
