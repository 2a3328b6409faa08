"""Time limits for processes and commands, which do not run out while the machine is behind."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from functools import cache

from cluster.live.timing import timers
from cluster.live.timing.clock import POLL_S, LiveClock
from cluster.runtime.clock import Timer


class Patience:
    """``Clock`` of wall seconds, without those in which the time of ``clock`` waits for the
    machine. It goes on during a pause.
    """

    speed, skipped_s = 1.0, 0.0

    def __init__(self, clock: LiveClock) -> None:
        self.now = clock.unhindered_s
        self._timers = timers.TimersOfLoops(self.now, self._wait_s)

    async def sleep(self, duration_s: float) -> None:
        """Sleep by the wall clock: processes start and end also while time stands still."""
        await asyncio.sleep(duration_s)

    def timeout(self, duration_s: float | None) -> AbstractAsyncContextManager[object]:
        return timers.timeout(self, duration_s)

    def call_later(self, duration_s: float, callback: Callable[[], object]) -> Timer:
        return self._timers.of_running_loop().add(duration_s, callback)

    def _wait_s(self, due_s: float) -> float:
        left_s = due_s - self.now()
        return max(left_s, POLL_S) if left_s > 0 else 0.0


@cache
def patience_of(clock: LiveClock) -> Patience:
    """Return the one ``Patience`` of the clock of a process."""
    return Patience(clock)
