"""Nodes and the other site of a running datacenter."""

from __future__ import annotations

import asyncio

import grpc

from cluster.api.connection import Connection
from cluster.api.operations.pairs import node_role
from cluster.live.network.beside import network_beside
from cluster.live.network.network import LiveNetwork
from cluster.live.run.run_state import RunState, find
from cluster.live.run.site_record import other_site
from cluster.rpc.v1 import replicas_pb2
from cluster.runtime.parties import VRM
from cluster.telemetry.state_history.sections.parties import ANSWER_S
from fusion.errors import FusionError


class LiveParties:
    """``PartySource`` of a running datacenter; it reaches another site on this machine only."""

    def __init__(self, run: RunState, connection: Connection) -> None:
        self._run = run
        self._connection = connection
        self._other: tuple[RunState, LiveNetwork, grpc.aio.Channel] | None = None
        self._closing: asyncio.Task[None] | None = None

    async def role(self, node: str) -> replicas_pb2.NodeRole | None:
        return await node_role(self._connection, node, ANSWER_S)

    def site(self, name: str) -> grpc.aio.Channel | None:
        if name != other_site(self._run.folder):
            return None
        try:
            run = find(name)
            if self._other is None or self._other[0].folder != run.folder:  # launched again
                if self._other is not None:
                    self._closing = asyncio.create_task(self._other[1].close())
                network = network_beside(run)
                self._other = run, network, network.channel(VRM)
        except FusionError, OSError:
            return None
        return self._other[2]
