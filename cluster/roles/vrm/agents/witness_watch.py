"""Alarms about pairs of which a node does not reach the witness."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence

from cluster.roles.vrm.agents.array_pairs import role_of
from cluster.roles.vrm.agents.storage_alarms import ObjectAlarm
from cluster.roles.vrm.core import Core
from cluster.rpc.v1.replicas_pb2_grpc import VrmNodeStub
from cluster.runtime.clock import rest_of_interval_s
from cluster.runtime.network import Network, Stubs
from fusion.policy.active_standby import ACTIVE

#: Heartbeat intervals between two checks of the nodes. It divides the period of other routine work,
#: so that skips of quiet time don't come any later.
EVERY = 5.0


class WitnessWatch:
    """Asks the nodes of ``pairs``: the VRM may well reach a witness that they do not."""

    def __init__(self, core: Core, pairs: Mapping[str, Sequence[str]], network: Network) -> None:
        self._core = core
        self._pairs = pairs
        self._stubs = Stubs(network, VrmNodeStub)
        self._alarm = ObjectAlarm(core, "witness.away")
        #: Pairs in which no node serves, and the standby lacks the witness for a takeover.
        self.blocked: set[str] = set()
        self._every_s = EVERY * core.interval_s
        core.hooks.add_skip_conditions.follow(lambda it: it.intervals_s.add(self._every_s))

    async def run(self) -> None:
        clock = self._core.clock
        asked_s = clock.now()
        while True:
            await clock.sleep(rest_of_interval_s(clock, asked_s, self._every_s))
            asked_s = clock.now()
            found = await asyncio.gather(*map(self._lacks_witness, self._pairs))
            self._alarm.update(
                (pair for pair, lacks in zip(self._pairs, found, strict=True) if lacks),
                "{} can't reach the witness, so it wouldn't survive the loss of a node",
                "{} can reach the witness again",
            )

    async def _lacks_witness(self, pair: str) -> bool:
        """Return whether a node of the present term lacks it. Without answers, the last stands."""
        limit_s = self._core.interval_s
        roles = await asyncio.gather(
            *(role_of(self._stubs[it], limit_s) for it in self._pairs[pair])
        )
        self.blocked.discard(pair)
        if not any(role.role for role in roles):
            return pair in self._alarm.raised
        term = max(role.term for role in roles)
        present = [role for role in roles if role.role and role.term == term]
        lacks_witness = any(role.witness_away for role in present)
        if lacks_witness and not any(role.role in ACTIVE and not role.waits for role in present):
            self.blocked.add(pair)
        return lacks_witness
