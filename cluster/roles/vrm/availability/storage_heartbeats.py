"""Storage heartbeats: the last lease renewals of all hosts, read from every array."""

from __future__ import annotations

import asyncio
from dataclasses import KW_ONLY, dataclass

import numpy as np

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.rpc.enumerations import HOST_STATES
from cluster.rpc.v1 import storage_pb2
from fusion.arrays import grown
from fusion.errors import FusionError
from fusion.hosts.states import HostState
from fusion.policy.availability.storage_heartbeats import LONG_AGO_S, HeartbeatReading

#: Time within which an array responds, unless something delays the messages.
_PROMPT_S = 0.01


@dataclass(eq=False)
class StorageHeartbeats:
    """Reads storage heartbeats of all arrays.

    An answer that took longer than ``limit_s`` is ignored, because the VRM itself was suspended. An
    array forgets heartbeats when it restarts, so only hosts that had ``enough_s`` to renew since
    then count as silent.
    """

    core: Core
    _: KW_ONLY
    arrays: ArrayClient
    limit_s: float
    enough_s: float

    def __post_init__(self) -> None:
        # The instant at which the VRM first saw the present incarnation of each host, or last saw
        # it boot: until then it cannot renew anything.
        self._incarnation = np.full(len(self.core.inventory.hosts), -1, dtype=np.int64)
        self._since_s = np.zeros(len(self.core.inventory.hosts))
        #: Arrays without an answer in the last reading, with the beginning of their silence.
        self.unanswered: dict[str, float] = {}
        #: Instant since which each array has recorded heartbeats.
        self.up_since_s: dict[str, float] = {}
        self.core.hooks.hosts_changed.follow(lambda _: self._grow())

    def _grow(self) -> None:
        rows = len(self.core.inventory.hosts)
        self._incarnation = grown(self._incarnation, rows, -1)
        self._since_s = grown(self._since_s, rows, self.core.clock.now())

    def may_be_silent(self, array: str) -> bool:
        """Return whether ``array`` has failed the last reading, or has yet to answer its first."""
        is_unread = array not in self.up_since_s and not self.arrays.specs[array].local
        return is_unread or array in self.unanswered

    async def read(self) -> HeartbeatReading:
        """Read the heartbeats of all arrays, at the same time."""
        # No real manager could read what a host writes to its own disks.
        names = tuple(name for name, spec in self.arrays.specs.items() if not spec.local)
        self._note_incarnations()
        answers = await asyncio.gather(*(self._read(name) for name in names))
        count = len(self.core.inventory.hosts)
        reading = HeartbeatReading(
            names,
            age_s=np.full((len(names), count), np.inf),
            renewed=np.zeros((len(names), count), dtype=np.bool_),
            reports_isolated=np.zeros(count, dtype=np.bool_),
        )
        for place, answer in enumerate(answers):
            if answer is not None:
                self._enter(answer, reading, place)
        return reading

    def _note_incarnations(self) -> None:
        incarnation = np.array(
            [host.incarnation for host in self.core.inventory.hosts], dtype=np.int64
        )
        booting = self.core.inventory.host_figures.state == HOST_STATES[HostState.BOOTING]
        self._since_s[booting | (incarnation != self._incarnation)] = self.core.clock.now()
        self._incarnation = incarnation

    async def _read(self, array: str) -> storage_pb2.ReadHeartbeatsReply | None:
        """Read the heartbeats on ``array``; twice if a delayed answer shows overdue renewals.

        When an outage of the array ends, the request may overtake renewals that waited with it.
        """
        sent_s = self.core.clock.now()
        answer = await self._ask(array)
        was_delayed = self.core.clock.now() - sent_s > _PROMPT_S
        if answer is not None and was_delayed and max(answer.age_s, default=0.0) > self.enough_s:
            return await self._ask(array)
        return answer

    async def _ask(self, array: str) -> storage_pb2.ReadHeartbeatsReply | None:
        sent_s = self.core.clock.now()
        try:
            answer = await self.arrays.heartbeats(array)
        except FusionError:
            self.unanswered.setdefault(array, sent_s)
            return None
        self.unanswered.pop(array, None)
        self.up_since_s[array] = self.core.clock.now() - answer.up_s
        return answer if self.core.clock.now() - sent_s <= self.limit_s else None

    def _enter(
        self, answer: storage_pb2.ReadHeartbeatsReply, reading: HeartbeatReading, place: int
    ) -> None:
        """Enter the answer of the array at ``place`` into ``reading``."""
        age_s, renewed = reading.age_s[place], reading.renewed[place]
        np.minimum(answer.up_s, self.core.clock.now() - self._since_s, out=age_s)
        age_s[age_s <= self.enough_s] = np.inf
        for name, incarnation, since_s, isolated in zip(
            answer.host, answer.incarnation, answer.age_s, answer.isolated, strict=True
        ):
            host = self.core.inventory.known_host(name)
            if host is None or incarnation < host.incarnation:
                continue
            if incarnation > host.incarnation:
                age_s[host.row] = LONG_AGO_S  # the incarnation that the VRM has on record is over
                continue
            age_s[host.row], renewed[host.row] = since_s, True
            reading.reports_isolated[host.row] |= isolated


def last_seen_s(core: Core, host: Host, reading: HeartbeatReading) -> float:
    """Return the instant of the last report or renewal of ``host``, by the VRM's clock."""
    renewed_s = core.clock.now() - reading.youngest_s(host.row)
    return max(core.inventory.last_seen_s(host), renewed_s)
