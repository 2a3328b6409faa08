"""Delays of an event loop on several machines, where time cannot wait for it."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable

#: Wall time between two checks, and of the shortest delay that is recorded.
CHECK_S, LEAST_S = 0.2, 0.02

_KEPT = 1000


class DelayWatch:
    """Records when the running loop was late: the instant at which it ran again, and by how much,
    in emulated seconds. Experiments use that to notice failures that they did not cause.
    """

    def __init__(self, now: Callable[[], float], speed: float) -> None:
        # They are kept apart, so that the many short delays do not push out a long one.
        self._long: deque[tuple[float, float]] = deque(maxlen=_KEPT)
        self._short: deque[tuple[float, float]] = deque(maxlen=_KEPT)
        self._least_s = LEAST_S * speed
        self._now = now
        self._interval_s = CHECK_S * speed
        self._check(now())

    @property
    def delays(self) -> list[tuple[float, float]]:
        return sorted((*self._long, *self._short))

    def stop(self) -> None:
        self._next.cancel()

    def _check(self, due_s: float) -> None:
        now_s = self._now()
        if (late_s := now_s - due_s) > self._least_s:
            (self._long if late_s > self._interval_s else self._short).append((now_s, late_s))
        loop = asyncio.get_running_loop()
        self._next: asyncio.Handle = loop.call_later(CHECK_S, self._check, now_s + self._interval_s)
