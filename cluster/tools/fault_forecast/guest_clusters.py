"""Guest clusters in the present state of a datacenter."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import grpc

from cluster.rpc.v1 import guest_clusters_pb2 as pb
from cluster.rpc.v1.guest_clusters_pb2_grpc import GuestClustersStub
from fusion.availability.guest_clusters.roles import Role
from fusion.spec import Datacenter, PlannedVm


async def read_active(channel: grpc.aio.Channel, limit_s: float) -> Sequence[str]:
    """Return the active members; none from an older VRM, which has no guest clusters."""
    try:
        stub, request = GuestClustersStub(channel), pb.ListGuestClustersRequest()
        reply = await stub.ListGuestClusters(request, timeout=limit_s)
    except grpc.aio.AioRpcError as failure:
        if failure.code() is grpc.StatusCode.UNIMPLEMENTED:
            return ()
        raise
    members = (member for cluster in reply.guest_clusters for member in cluster.members)
    return [member.vm for member in members if member.role == Role.ACTIVE]


def with_active(datacenter: Datacenter, active: Sequence[str]) -> Datacenter:
    """Return ``datacenter`` so that its launch forms the guest clusters with these members active.

    The launch attaches their volumes, and the first member becomes active.
    """
    names = {cluster.name for cluster in datacenter.guest_clusters}
    if not names:
        return datacenter

    def unequipped(vm: PlannedVm) -> PlannedVm:
        own = (one for one in vm.spec.volumes if not (one.shared and one.name in names))
        return replace(vm, spec=replace(vm.spec, volumes=tuple(own)))

    clusters = (
        replace(cluster, vms=tuple(sorted(cluster.vms, key=lambda vm: vm not in active)))
        for cluster in datacenter.guest_clusters
    )
    vms = tuple(map(unequipped, datacenter.vms))
    return replace(datacenter, guest_clusters=tuple(clusters), vms=vms)
