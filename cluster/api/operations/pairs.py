"""Status and switchover of the two nodes of a VRM or an array. They work without the VRM."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

import grpc

from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.roles.active_standby.switchover import PairClient
from cluster.rpc.pair_state import document, switchover_row
from cluster.rpc.v1.replicas_pb2 import GetRoleRequest, NodeRole
from cluster.rpc.v1.replicas_pb2_grpc import VrmNodeStub
from cluster.runtime.parties import VRM_NODES
from fusion.errors import FusionError, Refused

#: Time for which hosts are awaited after a switchover of the VRM, and the pause between two polls.
HOSTS_S, POLL_S = 3.0, 0.1


async def pair_status(connection: Connection, nodes: Sequence[str], title: str) -> Row:
    """Return the state of a pair, whichever ``nodes`` answer. ``title`` names it: ``the VRM``."""
    return document(await _client(connection, nodes, title).state(ask_witness=True))


async def node_role(connection: Connection, node: str, limit_s: float) -> NodeRole | None:
    """Return the role of one node of the VRM or of an array; ``None`` without an answer."""
    stub = VrmNodeStub(connection.network.channel(node))
    try:
        role: NodeRole = await stub.GetRole(GetRoleRequest(), timeout=limit_s)
    except grpc.aio.AioRpcError:
        return None
    return role


async def switch_pair(connection: Connection, nodes: Sequence[str], title: str) -> Row:
    """Let the standby take over, and return when it is active."""
    done = await _client(connection, nodes, title).switch()
    return {"active": done.target, "last_switchover": switchover_row(done)}


async def vrm_status(connection: Connection) -> Row:
    return await pair_status(connection, _vrm_nodes(connection), "the VRM")


async def switch_vrm(connection: Connection) -> Row:
    """Let the standby take over; return when hosts have reported, since it refuses until then."""
    done = await switch_pair(connection, _vrm_nodes(connection), "the VRM")
    with suppress(FusionError, TimeoutError):
        async with connection.clock.timeout(HOSTS_S):
            while any(cluster.vms_unknown for cluster in await connection.clusters()):
                await connection.clock.sleep(POLL_S)
    return done


def _client(connection: Connection, nodes: Sequence[str], title: str) -> PairClient:
    return PairClient(nodes, title, connection.network, connection.deployment.patience)


def _vrm_nodes(connection: Connection) -> Sequence[str]:
    if not all(map(connection.deployment.has_party, VRM_NODES)):
        raise Refused(
            f"{connection.name} has only one VRM; for a standby, add 'vrm: {{standby: true}}' to "
            "its file and relaunch"
        )
    return VRM_NODES
