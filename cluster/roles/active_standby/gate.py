"""Gate for everything that leaves the active VRM."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass


@dataclass(slots=True)
class Waits:
    """Messages that have waited at the gates of a node, and their time there."""

    now: Callable[[], float]
    ended: int = 0
    total_s: float = 0.0


class Gate:
    """Opens for a message when the standby has all that was committed before it.

    Without the gate, a takeover could lose a transaction on which a host or a client has already
    acted. A sender therefore awaits ``passed``; it may first try ``opens``, which does not wait.
    The replication raises ``records`` at each commit, and calls ``update`` when the node state
    changes.

    ``records`` counts the transactions of this run, and ``may_act`` decides by that number.
    Something has left that depends on the first ``shown`` of them.
    """

    def __init__(self, may_act: Callable[[int], bool], waits: Waits | None = None) -> None:
        self._may_act = may_act
        self._waits = waits or Waits(float)
        self._waiting: dict[asyncio.Future[None], int] = {}
        self.generation = 0  # of this run, from its first record on
        self.records = 0
        self.shown = 0
        #: Whether the run has ended with a failed write, so that its memory had more than that.
        self.failed = False

    @property
    def waiting(self) -> int:
        """Number of messages that wait now."""
        return len(self._waiting)

    def opens(self) -> bool:
        """Return whether a message that depends on everything so far may leave; it has to."""
        if self._may_act(self.records):
            self.shown = self.records
            return True
        return False

    async def passed(self) -> None:
        """Return when all that is committed by now may be relied upon."""
        records = self.records
        if not self._may_act(records):
            await self._wait(records)
        self.shown = max(self.shown, records)

    async def _wait(self, records: int) -> None:
        waits = self._waits
        began_s = waits.now()
        try:
            while not self._may_act(records):
                opened: asyncio.Future[None] = asyncio.get_running_loop().create_future()
                self._waiting[opened] = records
                try:
                    await opened
                finally:
                    self._waiting.pop(opened, None)
        finally:
            waits.ended += 1
            waits.total_s += waits.now() - began_s

    def update(self) -> None:
        """Open for those messages that may leave now."""
        for opened, records in self._waiting.items():
            if not opened.done() and self._may_act(records):
                opened.set_result(None)
