"""Clients of VMs, whose requests the gateway records."""

from __future__ import annotations

from collections.abc import Collection

import grpc

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.errors import NO_ANSWER
from cluster.rpc.v1 import service_pb2 as pb
from cluster.rpc.v1.service_pb2_grpc import GatewayStub
from fusion.base.request_counts import RequestCounts
from fusion.errors import Refused

#: Ledgers that cannot be read within this time are reported as not verified.
CALL_TIMEOUT_S = 15.0


async def list_clients(
    connection: Connection, *, verify: bool = False, only: str = ""
) -> list[Row]:
    """Return the clients; with ``verify``, their ledgers are read. It does not need the VRM."""
    deployment = connection.deployment
    if values.switch(verify, "verify") and deployment.time_status().is_held:
        raise Refused(
            "--verify: guests need emulated time to read their entries, but "
            f"{deployment.why_time_waits()}"
        )
    return [client_row(each) for each in await read_clients(connection, verify=verify, only=only)]


async def read_clients(
    connection: Connection,
    *,
    verify: bool = False,
    gaps: bool = False,
    only: str = "",
    suspected_vms: Collection[str] | None = None,
    limit_s: float = CALL_TIMEOUT_S,
) -> list[pb.ReadClientsReply.Client]:
    """Return the record of each client, also of those that have come from a lost site.

    With a name in ``only``, return that one. With ``suspected_vms``, return only their clients and
    those that are waiting for an answer.
    Raises ``Unreachable`` where the gateway does not answer.
    """
    request = pb.ReadClientsRequest(verify=verify, gaps=gaps, only=only)
    if suspected_vms is not None:
        request.only_waiting, request.suspected_vms[:] = True, sorted(suspected_vms)

    async def question(channel: grpc.aio.Channel) -> pb.ReadClientsReply:
        try:
            return await GatewayStub(channel).ReadClients(request, timeout=limit_s)
        except grpc.aio.AioRpcError as failure:
            if failure.code() in NO_ANSWER:
                raise TimeoutError from None
            raise connection.error_of(failure) from None

    replies = await connection.deployment.ask_gateways(question)
    return [client for reply in replies for client in reply.clients]


def client_row(client: pb.ReadClientsReply.Client) -> Row:
    """Return a client as ``--json`` prints it; figures that were not measured are null."""
    answered, verified = client.answered > 0, client.verified
    counts = RequestCounts(client.answered, client.failed, client.unsent, client.pending)
    return {
        "name": client.name,
        "vm": client.vm,
        "durability": pb.Durability.Name(client.durability).removeprefix("DURABILITY_").lower(),
        "requests": client.requests,
        "answered": client.answered,
        "failed": client.failed,
        "unsent": counts.unsent,
        "pending": counts.pending,
        "availability": counts.share,
        "latency_p50_s": client.latency_p50_s if answered else None,
        "latency_p95_s": client.latency_p95_s if answered else None,
        "latency_p99_s": client.latency_p99_s if answered else None,
        "longest_gap_s": client.longest_gap_s if client.requests else None,
        "lost": client.lost if verified else None,
        "lost_durable": client.lost_durable if verified else None,
        "rolled_back": client.rolled_back if verified else None,
        **({"memory_only": True} if client.memory_only else {}),
        **({"summed": client.summed} if client.summed else {}),
        **({"guest_cluster": client.vm} if client.guest_cluster else {}),
    }
