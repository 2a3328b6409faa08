"""VMs that serve clients from one shared volume, and planned takeovers."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import guest_clusters_pb2 as pb
from cluster.rpc.v1.guest_clusters_pb2_grpc import GuestClustersStub


async def list_guest_clusters(connection: Connection, only: str = "") -> list[Row]:
    stub = GuestClustersStub(connection.channel)
    reply = await connection.call(stub.ListGuestClusters, pb.ListGuestClustersRequest(only=only))
    return [guest_cluster_row(each) for each in reply.guest_clusters]


async def switch_guest_cluster(connection: Connection, name: str, to: str = "") -> Row:
    """Let the standby ``to``, or the next one, take over; return when it is active."""
    stub = GuestClustersStub(connection.channel)
    request = pb.SwitchGuestClusterRequest(name=name, to=to)
    return guest_cluster_row(await connection.call(stub.SwitchGuestCluster, request))


def guest_cluster_row(cluster: pb.GuestCluster) -> Row:
    """Return a guest cluster as ``--json`` prints it."""
    return {
        "name": cluster.name,
        "mode": cluster.mode,
        "takeover_s": cluster.takeover_s,
        "state": cluster.state,
        "takeovers": cluster.takeovers,
        "active": [each.vm for each in cluster.members if each.role == "active"],
        "members": [
            {"vm": each.vm, "host": each.host or None, "role": each.role}
            for each in cluster.members
        ],
    }
