"""Migration network of a host in one direction, whose capacity all migrations share fairly."""

from __future__ import annotations

import asyncio
import math
from typing import TYPE_CHECKING

from cluster.runtime.clock import Clock, Timer
from fusion.migration.goodput import goodput_bytes_s
from fusion.networks.fair_share import FairShare

if TYPE_CHECKING:
    from cluster.roles.agent.networks.host_flows import (
        HostFlow,  # needs numpy, and commands import this
    )

#: Longest delay of a timer that is attributed to the emulator, so that the link counts as busy. A
#: process that was stopped for longer had nothing to send.
LATE_AT_MOST_S = 0.1

#: Time without a message after which a link leaves its part of a shared network to others.
KEPT_S = 1.0


class MigrationLink:
    """Carries messages at ``capacity_bytes_s`` in total, at once if that is infinite.

    Flows are identified by their names. The delay of a late timer is compensated: if nothing else
    is under way, the next message counts from the end of the one before.

    With a ``flow`` the link shares a network with others, and has the capacity that is left for it.
    """

    def __init__(self, clock: Clock, capacity_bytes_s: float, flow: HostFlow | None = None) -> None:
        self._clock = clock
        self._flow = flow
        self._flows = False  # whether ``flow`` has begun
        self._used = False  # since the last check
        self._infinite = math.isinf(capacity_bytes_s)
        self._share: FairShare[asyncio.Future[None]] = FairShare(capacity_bytes_s)
        self._timer: Timer | None = None
        self._late_s = 0.0

    def change(self, capacity_bytes_s: float) -> None:
        """Set another capacity, also for messages under way."""
        now_s = self._clock.now()
        self._serve(now_s)
        self._infinite = math.isinf(capacity_bytes_s)
        self._share.change(capacity_bytes_s)
        self._plan(now_s)

    async def carry(self, flow: str, size_bytes: float) -> None:
        """Return once ``size_bytes`` were carried, after earlier messages of ``flow``.

        A cancelled message leaves the link at once.
        """
        self._used = True
        if self._flow is not None and not self._flows:
            self._flows = True
            self._flow.begin(lambda rate_bps: self.change(goodput_bytes_s(rate_bps)))
            self._clock.call_later(KEPT_S, self._check_use)
        if self._infinite:
            return
        through: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        now_s = self._clock.now()
        self._serve(now_s)
        late_s, self._late_s = self._late_s, 0.0
        since_s = now_s - late_s if self._share.idle else now_s
        transfer = self._share.add(flow, size_bytes, since_s, through)
        self._serve(now_s)
        self._plan(now_s)
        try:
            await through
        except asyncio.CancelledError:
            now_s = self._clock.now()
            self._serve(now_s)
            self._share.withdraw(transfer)
            self._plan(now_s)
            raise

    def _check_use(self) -> None:
        """End the flow if there was no message since the last call."""
        if self._flow is not None and not self._used and self._share.idle:
            self._flows = False
            self._flow.end()
            self.change(goodput_bytes_s(self._flow.most_bps))
            return
        self._used = False
        self._clock.call_later(KEPT_S, self._check_use)

    def _serve(self, now_s: float) -> None:
        """Complete the messages that were carried by now."""
        through = self._share.advance(now_s)
        for transfer in through:
            if not transfer.carried.done():  # not cancelled at this same instant
                transfer.carried.set_result(None)
        if through and self._share.idle:
            self._late_s = min(now_s - self._share.through_s, LATE_AT_MOST_S)

    def _plan(self, now_s: float) -> None:
        """Set the timer for the next message to complete."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if not self._share.idle:
            wait_s = self._share.next_s() - now_s
            self._timer = self._clock.call_later(wait_s, self._wake)

    def _wake(self) -> None:
        self._timer = None
        now_s = self._clock.now()
        self._serve(now_s)
        self._plan(now_s)
