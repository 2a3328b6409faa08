"""Answers to hosts that check for isolation or count votes, from peers and from the arbiter."""

from __future__ import annotations

from collections.abc import Sequence

import grpc

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.isolation.quorum import QuorumWatch
from cluster.rpc.errors import Silent, unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import arbiter_pb2, arbiter_pb2_grpc
from cluster.runtime.clock import Clock


class PeerService(arbiter_pb2_grpc.ArbiterServicer):
    """Answers while any host of this process is on."""

    def __init__(self, host_group: HostGroup, quorums: Sequence[QuorumWatch]) -> None:
        self._quorums = quorums
        self._host_group = host_group

    @unary
    async def Ping(self, request: arbiter_pb2.PingRequest) -> arbiter_pb2.PingReply:
        if not self._host_group.powered:
            raise Silent("no host here is powered on")
        for watch in self._quorums if request.changed else ():
            watch.note_change(request.changed)
        return arbiter_pb2.PingReply(hosts=self._host_group.powered if request.counts_votes else ())


class ArbiterVote(arbiter_pb2_grpc.ArbiterVoteServicer):
    """Gives the arbiter's vote to one side of a cluster: that with the lowest host."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._claims: dict[str, tuple[int, float]] = {}  # rank and end, by cluster

    @unary
    async def Vote(self, request: arbiter_pb2.VoteRequest) -> arbiter_pb2.VoteReply:
        now_s = self._clock.now()
        rank, until_s = self._claims.get(request.cluster, (request.rank, now_s))
        if granted := request.rank <= rank or until_s <= now_s:
            self._claims[request.cluster] = request.rank, now_s + request.valid_s
        return arbiter_pb2.VoteReply(granted=granted)


class _Always(arbiter_pb2_grpc.ArbiterServicer):
    @unary
    async def Ping(self, request: arbiter_pb2.PingRequest) -> arbiter_pb2.PingReply:
        return arbiter_pb2.PingReply()


def answer_pings(server: grpc.aio.Server) -> None:
    """Let ``server`` act as the arbiter, which answers whenever it can be reached."""
    add_services(server, _Always())
