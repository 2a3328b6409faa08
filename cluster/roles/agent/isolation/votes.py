"""Count of the votes that the hosts of one cluster in this process reach."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress

import grpc

from cluster.roles.agent.host.core import AgentCore
from cluster.rpc.v1 import arbiter_pb2 as pb
from cluster.rpc.v1.arbiter_pb2_grpc import ArbiterStub, ArbiterVoteStub
from cluster.runtime.network import Stubs
from cluster.runtime.parties import ARBITER
from fusion.errors import NotFound
from fusion.policy.availability.quorum import majority
from fusion.spec import Quorum

#: Time limits in rounds: for the peers that answered last time, and then for all others.
FIRST_LIMIT, SECOND_LIMIT = 0.2, 0.4

#: Rounds for which the arbiter keeps its vote for a side that no longer asks.
CLAIM_ROUNDS = 2.0

_PING = pb.PingRequest(counts_votes=True)


class VoteCount:
    """Pings only as many peers as a majority needs, since pings grow with the square of hosts."""

    def __init__(self, core: AgentCore, cluster: str, quorum: Quorum, round_s: float) -> None:
        self._cluster = cluster
        self._quorum = quorum
        self._round_s = round_s
        self._process_of = core.surroundings.process_of
        self._own = {spec.name for spec in core.host_group.specs}
        self._peers = Stubs(core.network, ArbiterStub)
        self._arbiters = Stubs(core.network, ArbiterVoteStub)
        self._usual: list[str] = []  # processes that made the last majority
        #: Hosts that have a vote, in the order in which the arbiter prefers them.
        self.voters: Sequence[str] = core.surroundings.hosts_of[cluster]
        #: Whether the last count found a majority without the arbiter.
        self.has_enough_hosts = False

    @property
    def needed(self) -> int:
        return majority(self._quorum, len(self.voters))

    async def count(self, here: Collection[str]) -> int:
        """Return the votes of the hosts ``here`` and of those they reach, up to a majority."""
        reached = set(here)
        usual = await self._ping(self._usual, reached, FIRST_LIMIT)
        if len(reached) < self.needed:
            missing = (host for host in self.voters if not (host in reached or host in self._own))
            others = dict.fromkeys(self._process_of.get(host, host) for host in missing)
            usual += await self._ping(others, reached, SECOND_LIMIT)
        self.has_enough_hosts = len(reached) >= self.needed
        self._usual = [*dict.fromkeys(usual)] if self.has_enough_hosts else []
        decides = self._quorum.arbiter and len(reached) + 1 == self.needed
        return len(reached) + (decides and await self._ask_arbiter(reached))

    async def _ping(self, peers: Collection[str], reached: set[str], limit: float) -> list[str]:
        """Add the voters in the processes ``peers`` to ``reached``; return those that count."""
        calls, counted = {}, []
        for peer in peers:
            with suppress(NotFound):  # the address of a new host is not known yet
                calls[peer] = self._peers[peer].Ping(_PING, timeout=limit * self._round_s)
        voters, needed = frozenset(self.voters), self.needed
        for peer, call in calls.items():
            try:
                reply = await call
            except grpc.aio.AioRpcError:
                continue
            if len(reached) < needed:
                reached |= voters.intersection(reply.hosts)
                counted.append(peer)
        return counted

    async def _ask_arbiter(self, side: Collection[str]) -> bool:
        ranks = (rank for rank, host in enumerate(self.voters) if host in side)
        request = pb.VoteRequest(
            cluster=self._cluster,
            rank=next(ranks, len(self.voters)),
            valid_s=CLAIM_ROUNDS * self._round_s,
        )
        try:
            reply = await self._arbiters[ARBITER].Vote(request, timeout=FIRST_LIMIT * self._round_s)
        except grpc.aio.AioRpcError:
            return False
        return reply.granted
