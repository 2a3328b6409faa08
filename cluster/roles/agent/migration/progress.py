"""Progress of a migration out of a host, for its watchers."""

from __future__ import annotations

from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from enum import IntEnum

from cluster.roles.agent.host.schedule import Signal
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.runtime.clock import Clock
from fusion.base.reasons import obstacle_of


class Phase(IntEnum):
    """Phases of a migration, with their numbers in messages."""

    PRE_COPY = pb.MIGRATION_PHASE_PRE_COPY
    HAND_OVER = pb.MIGRATION_PHASE_HAND_OVER
    MOVED = pb.MIGRATION_PHASE_MOVED
    STAYED = pb.MIGRATION_PHASE_STAYED


#: Value of an unknown time.
UNKNOWN_S = -1.0


@dataclass(slots=True, eq=False)
class ProgressFeed:
    """Figures of a migration, as ``MigrationProgress`` describes them."""

    began_s: float
    phase: Phase = Phase.PRE_COPY
    round: int = 0
    raw_bytes: int = 0
    wire_bytes: int = 0
    disk_bytes: int = 0
    zero_pages: int = 0
    checked_pages: int = 0
    remaining_bytes: int = 0
    rate_bytes_s: float = 0.0
    dirty_bytes_s: float = 0.0
    throttle_share: float = 0.0
    ends_s: float = UNKNOWN_S  # present forecast
    ended_s: float | None = None
    downtime_s: float = 0.0
    epoch: int = 0
    reason: str = ""
    rounds: list[pb.MigrationRound] = field(default_factory=list)
    _watchers: list[Signal] = field(default_factory=list)

    @property
    def ended(self) -> bool:
        return self.ended_s is not None

    def begin_round(self, now_s: float, due_bytes: int) -> None:
        """Note that ``due_bytes`` of memory are sent from now on."""
        began_s = now_s - self.began_s
        self.rounds.append(pb.MigrationRound(began_s=began_s, due_bytes=due_bytes, zero_pages=0))

    def changed(self) -> None:
        """Notify the watchers at once."""
        for news in self._watchers:
            news.set()

    def end(
        self, phase: Phase, now_s: float, *, epoch: int, downtime_s: float, reason: str
    ) -> None:
        """Record the outcome; an earlier one is kept."""
        if self.ended_s is None:
            self.phase, self.ended_s, self.epoch = phase, now_s, epoch
            self.downtime_s, self.reason = downtime_s, reason
            self.changed()

    def message(self, now_s: float) -> pb.MigrationProgress:
        """Return the progress at ``now_s``."""
        seen_s = now_s if self.ended_s is None else self.ended_s
        known = self.ends_s != UNKNOWN_S or self.ended
        return pb.MigrationProgress(
            phase=self.phase.value,
            round=self.round,
            raw_bytes=self.raw_bytes,
            wire_bytes=self.wire_bytes,
            remaining_bytes=self.remaining_bytes,
            rate_bytes_s=self.rate_bytes_s,
            dirty_bytes_s=self.dirty_bytes_s,
            throttle_share=self.throttle_share,
            elapsed_s=seen_s - self.began_s,
            left_s=max(0.0, self.ends_s - seen_s) if known else UNKNOWN_S,
            downtime_s=self.downtime_s,
            epoch=self.epoch,
            reason=self.reason,
            obstacle=obstacle_of(self.reason),
            zero_pages=self.zero_pages,
            checked_pages=self.checked_pages,
            rounds=self.rounds,
            disk_bytes=self.disk_bytes,
        )

    async def follow(self, clock: Clock, interval_s: float) -> AsyncIterator[pb.MigrationProgress]:
        """Yield the progress at every change and every ``interval_s``, until the outcome."""
        news = Signal()
        self._watchers.append(news)
        try:
            while True:
                yield self.message(clock.now())
                if self.ended:
                    return
                await news.wait_until(clock, clock.now() + interval_s)
        finally:
            self._watchers.remove(news)
