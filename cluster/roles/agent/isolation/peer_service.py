"""Answers to hosts that check for isolation: from their peers, and from the arbiter."""

from __future__ import annotations

import grpc

from cluster.roles.agent.host.host_group import HostGroup
from cluster.rpc.errors import Silent, unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import arbiter_pb2, arbiter_pb2_grpc


class PeerService(arbiter_pb2_grpc.ArbiterServicer):
    """Answers while any host of this process is on."""

    def __init__(self, host_group: HostGroup) -> None:
        self._host_group = host_group

    @unary
    async def Ping(self, request: arbiter_pb2.PingRequest) -> arbiter_pb2.PingReply:
        if not self._host_group.powered:
            raise Silent("no host here has power")
        return arbiter_pb2.PingReply()


class _Always(arbiter_pb2_grpc.ArbiterServicer):
    @unary
    async def Ping(self, request: arbiter_pb2.PingRequest) -> arbiter_pb2.PingReply:
        return arbiter_pb2.PingReply()


def answer_pings(server: grpc.aio.Server) -> None:
    """Let ``server`` act as the arbiter, which answers whenever it can be reached."""
    add_services(server, _Always())
