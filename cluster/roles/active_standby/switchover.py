"""Client of a pair for operators, with the procedure of a planned switchover."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress

import grpc

from cluster.rpc.errors import NO_ANSWER, error_of
from cluster.rpc.pair_state import PairState
from cluster.rpc.v1 import replicas_pb2 as pb
from cluster.rpc.v1.replicas_pb2_grpc import VrmNodeStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Stubs
from fusion.errors import Refused
from fusion.policy.active_standby import ACTIVE, PairRole

#: Time limits for an answer of a node, for a node that is about to join, and for a switchover.
ANSWER_S, JOIN_S, SWITCH_S = 2.0, 15.0, 30.0
POLL_S = 0.1


class PairClient:
    """Operator's client of the ``nodes`` of a pair. ``title`` names that in messages.

    It calls both nodes by their own names, so it also works while none is active. ``state`` only
    reads. ``switch`` waits until there is a standby, requests the active node to release its role,
    and polls until the standby serves.
    """

    def __init__(self, nodes: Sequence[str], title: str, network: Network, clock: Clock) -> None:
        self._nodes = nodes
        self._title = title
        self._stubs = Stubs(network, VrmNodeStub)
        self._clock = clock

    async def state(self, *, ask_witness: bool = False) -> PairState:
        """Return the state of the pair, whichever parties answer."""

        async def role(name: str) -> pb.NodeRole | None:
            # A node may wait for the witness for longer than this call does.
            questions = (True, False) if ask_witness else (False,)
            answers = await asyncio.gather(*(self._role(name, each) for each in questions))
            return next((each for each in answers if each is not None), None)

        roles = await asyncio.gather(*map(role, self._nodes))
        return PairState(dict(zip(self._nodes, roles, strict=True)))

    async def _role(self, name: str, ask_witness: bool) -> pb.NodeRole | None:
        request = pb.GetRoleRequest(ask_witness=ask_witness)
        try:
            return await self._stubs[name].GetRole(request, timeout=ANSWER_S)
        except grpc.aio.AioRpcError:
            return None

    async def switch(self) -> pb.Switchover:
        """Let the standby take over; return the switchover when that serves.

        Raises ``Refused`` if it cannot, or has not within the time limit.
        """
        source, target, term = await self._wait_for_standby()
        with suppress(TimeoutError):
            async with self._clock.timeout(SWITCH_S):
                return await self._give_role(source, target, term)
        raise Refused(f"{target} did not take over within {SWITCH_S:.0f} s")

    async def _wait_for_standby(self) -> tuple[str, str, int]:
        """Return the active node, the standby and their term. A node that runs may still join."""
        until_s = self._clock.now() + JOIN_S
        while True:
            state = await self.state()
            active, standby = state.roles.get(state.active or ""), state.standby
            if state.active and active is not None and active.serves and standby:
                return state.active, standby, active.term
            down = [name for name, role in state.roles.items() if role is None]
            if down:
                raise Refused(f"{self._title} can't be switched over: {down[0]} is not responding")
            if self._clock.now() >= until_s:
                raise Refused(f"{self._title} has no standby to take over")
            await self._clock.sleep(POLL_S)

    async def _give_role(self, source: str, target: str, term: int) -> pb.Switchover:
        while True:
            old, new = await asyncio.gather(self._role(source, False), self._role(target, False))
            if new is not None and new.term > term and new.serves:
                return new.last_switchover
            if old is not None and old.role in ACTIVE and old.term > term:
                raise Refused(f"{target} failed to take over, so {source} stays active")
            # Requested again where that got lost, or the node has restarted since.
            if old is not None and (old.role, old.term) == (PairRole.PAIRED, term) and old.serves:
                await self._request(source, term)
            await self._clock.sleep(POLL_S)

    async def _request(self, source: str, term: int) -> None:
        try:
            await self._stubs[source].GiveRole(pb.GiveRoleRequest(term=term), timeout=JOIN_S)
        except grpc.aio.AioRpcError as failure:
            if failure.code() not in NO_ANSWER:
                reason = error_of(failure)
                raise Refused(f"{self._title} cannot be switched over: {reason}") from failure
