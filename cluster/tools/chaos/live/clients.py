"""Clients of an experiment in a running datacenter: those that it has, and more for some time."""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace

import grpc

from cluster.roles.gateway.clients import client_to_message
from cluster.rpc.errors import reason_of
from cluster.rpc.v1 import service_pb2 as pb
from cluster.rpc.v1.service_pb2_grpc import GatewayStub
from cluster.runtime.network import Network, Plane
from cluster.runtime.parties import GATEWAY
from fusion.chaos.experiment.spec import Experiment
from fusion.chaos.faults.kinds import PartyRole
from fusion.errors import Refused
from fusion.spec import ClientSpec

#: Time limit of a call to the gateway.
ANSWER_S = 30.0


@dataclass(frozen=True, slots=True)
class ClientChoice:
    """Clients of an experiment ``[C]``, each with its row among those of the datacenter, or -1 for
    one that is missing there.
    """

    clients: tuple[ClientSpec, ...]
    rows: tuple[int, ...]

    @property
    def missing(self) -> tuple[ClientSpec, ...]:
        pairs = zip(self.clients, self.rows, strict=True)
        return tuple(client for client, row in pairs if row < 0)


def choose_clients(
    wanted: Sequence[ClientSpec], running: Sequence[ClientSpec], prefix: str = ""
) -> ClientChoice:
    """Return a client for each of ``wanted``: a running one that asks the same at least as often,
    or a new one whose name begins with ``prefix``.
    """
    found: dict[int, ClientSpec] = {}
    missing: list[ClientSpec] = []
    for client in wanted:
        row = next(
            (k for k, each in enumerate(running) if k not in found and _replaces(each, client)), -1
        )
        if row >= 0:
            found[row] = running[row]
        else:
            missing.append(replace(client, name=f"{prefix}-{client.name}"))
    rows = sorted(found)
    return ClientChoice((*(found[row] for row in rows), *missing), (*rows, *(-1 for _ in missing)))


def _replaces(running: ClientSpec, wanted: ClientSpec) -> bool:
    """Return whether a running client measures at least what the ``wanted`` one would."""
    same = replace(
        running,
        name=wanted.name,
        every_s=wanted.every_s,
        time_limit_s=wanted.time_limit_s,
        size_bytes=wanted.size_bytes,
    )
    return same == wanted and running.every_s <= wanted.every_s


def needs_own_gateway(experiment: Experiment) -> bool:
    """Return whether a fault ends the gateway, and with it the clients that were added."""
    return any(fault.kind.spec.only_target is PartyRole.GATEWAY for fault in experiment.faults)


@asynccontextmanager
async def added_clients(
    choice: ClientChoice, network: Network, lasts_s: float
) -> AsyncIterator[tuple[int, ...]]:
    """Add the missing clients for the time of the block, for ``lasts_s`` at most; yield the rows of
    all clients of the experiment.
    """
    missing = choice.missing
    if not missing:
        yield choice.rows
        return
    gateway = GatewayStub(network.channel(GATEWAY, Plane.SERVICE))
    request = pb.AddClientsRequest(clients=map(client_to_message, missing), lasts_s=lasts_s)
    try:
        added = list((await gateway.AddClients(request, timeout=ANSWER_S)).client)
    except grpc.aio.AioRpcError as failure:
        why = reason_of(failure, "its gateway")
        raise Refused(
            f"the running datacenter refused additional clients: {why}; shut it down with 'fusion "
            "down' so that the experiment can launch its own"
        ) from failure
    try:
        yield (*(row for row in choice.rows if row >= 0), *added)
    finally:
        with suppress(grpc.aio.AioRpcError):  # they end by themselves, too
            await gateway.EndClients(pb.EndClientsRequest(client=added), timeout=ANSWER_S)
