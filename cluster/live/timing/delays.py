"""Delays of an event loop on several machines, where time cannot wait for it."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable

#: Wall time between two checks; shorter delays are not recorded.
CHECK_S = 0.2

_KEPT = 1000


class DelayWatch:
    """Records when the running loop was late: the instant at which it ran again, and by how much,
    in emulated seconds. Experiments use that to notice failures that they did not cause.
    """

    def __init__(self, now: Callable[[], float], speed: float) -> None:
        self.delays: deque[tuple[float, float]] = deque(maxlen=_KEPT)
        self._now = now
        self._interval_s = CHECK_S * speed
        self._check(now())

    def stop(self) -> None:
        self._next.cancel()

    def _check(self, due_s: float) -> None:
        now_s = self._now()
        if now_s - due_s > self._interval_s:
            self.delays.append((now_s, now_s - due_s))
        loop = asyncio.get_running_loop()
        self._next: asyncio.Handle = loop.call_later(CHECK_S, self._check, now_s + self._interval_s)
