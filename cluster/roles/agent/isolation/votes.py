"""Count of the votes that the hosts of one cluster in this process reach."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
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

#: Peers that are pinged in every round: the next ones in a ring, and one of the others in turn.
NEIGHBOURS = 3

#: Time limits as shares of a round: for a ping of the neighbours, and for a count of all peers.
FIRST_LIMIT, SECOND_LIMIT = 0.2, 0.4

#: Rounds for which the arbiter keeps its vote for a side that no longer asks.
CLAIM_ROUNDS = 2.0


class VoteCount:
    """Counts all peers only after a change, since that grows with the square of the hosts.

    Each death and each partition breaks the ring on every side. The host before the break counts
    again, and has all that it reaches do the same.
    """

    def __init__(self, core: AgentCore, cluster: str, quorum: Quorum, round_s: float) -> None:
        self._cluster = cluster
        self._quorum = quorum
        self._round_s = round_s
        self._process_of = core.surroundings.process_of
        self._own = {spec.name for spec in core.host_group.specs}
        self._peers = Stubs(core.network, ArbiterStub)
        self._arbiters = Stubs(core.network, ArbiterVoteStub)
        #: Voters that answered the last full count, by process, in the order of the ring.
        self._members: dict[str, tuple[str, ...]] = {}
        #: The hosts here and the voters at the last full count. A change of either needs a new one.
        self._counted_with: object = None
        #: Number of checks of the neighbours so far; it selects the further peer of each.
        self._rounds = 0
        #: Whether a peer has found a change since the last count.
        self.is_outdated = False
        #: Hosts that have a vote, in the order in which the arbiter prefers them.
        self.voters: Sequence[str] = core.surroundings.hosts_of[cluster]
        #: Whether the last count found a majority without the arbiter.
        self.has_enough_hosts = False

    @property
    def needed(self) -> int:
        return majority(self._quorum, len(self.voters))

    async def count(self, here: Collection[str]) -> int:
        """Return the votes of the hosts ``here``, and of those that they reach."""
        has_changed = not self.has_enough_hosts or self._counted_with != (here, self.voters)
        has_changed = has_changed or not (self.is_outdated or await self._are_neighbours_there())
        if has_changed or self.is_outdated:
            self.is_outdated, self._counted_with = False, (here, self.voters)
            request = pb.PingRequest(
                counts_votes=True, changed=self._cluster if has_changed else ""
            )
            self._members = await self._ping(self._ring(), request, SECOND_LIMIT)
        reached = set(here).union(*self._members.values()).intersection(self.voters)
        self.has_enough_hosts = len(reached) >= self.needed
        decides = self._quorum.arbiter and len(reached) + 1 == self.needed
        return len(reached) + (decides and await self._ask_arbiter(reached))

    async def _are_neighbours_there(self) -> bool:
        peers = [*self._members]
        peers, others = peers[:NEIGHBOURS], peers[NEIGHBOURS:]
        self._rounds += 1
        if others:
            peers.append(others[self._rounds % len(others)])
        found = await self._ping(peers, pb.PingRequest(counts_votes=True), FIRST_LIMIT)
        return all(found.get(peer) == self._members[peer] for peer in peers)

    def _ring(self) -> Iterable[str]:
        """Return the processes of all other voters, beginning with those after this one."""
        own = next((rank for rank, host in enumerate(self.voters) if host in self._own), 0)
        hosts = (it for it in (*self.voters[own:], *self.voters[:own]) if it not in self._own)
        return dict.fromkeys(self._process_of.get(host, host) for host in hosts)

    async def _ping(
        self, peers: Iterable[str], request: pb.PingRequest, limit: float
    ) -> dict[str, tuple[str, ...]]:
        """Return the voters that are on in each of the processes ``peers``, if it has any."""
        calls, found = {}, {}
        for peer in peers:
            with suppress(NotFound):  # the address of a new host is not known yet
                calls[peer] = self._peers[peer].Ping(request, timeout=limit * self._round_s)
        voters = frozenset(self.voters)
        for peer, call in calls.items():
            with suppress(grpc.aio.AioRpcError):
                if hosts := tuple(filter(voters.__contains__, (await call).hosts)):
                    found[peer] = hosts
        return found

    async def _ask_arbiter(self, side: Collection[str]) -> bool:
        """Return whether the arbiter gives its vote to the hosts ``side``."""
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
