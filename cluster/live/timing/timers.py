"""Timers of an event loop for a clock that can stand still or change its speed."""

from __future__ import annotations

import asyncio
import heapq
import math
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from contextvars import copy_context
from itertools import count

from cluster.runtime.clock import Clock

#: Cancelled timers are removed when there are this many entries, and twice as many as last time.
_LEAST_SWEPT = 256


class ClockTimer:
    """``cluster.runtime.clock.Timer`` whose callback runs in the context in which it was set."""

    __slots__ = ("_context", "callback")

    def __init__(self, callback: Callable[[], object]) -> None:
        self.callback: Callable[[], object] | None = callback
        self._context = copy_context()

    def cancel(self) -> None:
        self.callback = None

    def run(self) -> None:
        if self.callback is not None:
            self._context.run(self.callback)


class Timers:
    """Timers of the running loop by instants of a clock; only the first has a timer of the loop.

    ``wait_s`` returns the wall time after which an instant may have come.
    """

    def __init__(self, now: Callable[[], float], wait_s: Callable[[float], float]) -> None:
        self._now = now
        self._wait_s = wait_s
        self._loop = asyncio.get_running_loop()
        self._heap: list[tuple[float, int, ClockTimer]] = []
        self._numbers = count()
        self._sweep_at = _LEAST_SWEPT
        self._wake_up: asyncio.TimerHandle | None = None
        self._wake_up_s = math.inf  # instant for which the loop's timer is set

    def add(self, duration_s: float, callback: Callable[[], object]) -> ClockTimer:
        due_s, timer = self._now() + max(0.0, duration_s), ClockTimer(callback)
        if len(self._heap) >= self._sweep_at:
            self._heap[:] = [entry for entry in self._heap if entry[2].callback is not None]
            heapq.heapify(self._heap)
            self._sweep_at = max(_LEAST_SWEPT, 2 * len(self._heap))
        heapq.heappush(self._heap, (due_s, next(self._numbers), timer))
        if due_s < self._wake_up_s:
            self._wake_up_at(due_s)
        return timer

    def run_due(self) -> None:
        """Run the callbacks whose time has come; those that they set run in a later turn."""
        heap, now_s, due = self._heap, self._now(), []
        while heap and (heap[0][0] <= now_s or heap[0][2].callback is None):
            due.append(heapq.heappop(heap)[2])
        self._wake_up_s = -math.inf  # the loop's timer is set once, below
        for timer in due:
            try:
                timer.run()
            except Exception as error:
                context = {"message": "Exception in a timer of the clock", "exception": error}
                self._loop.call_exception_handler(context)
        self._wake_up_at(heap[0][0] if heap else math.inf)

    def is_due(self) -> bool:
        return self._wake_up_s <= self._now()

    def _wake_up_at(self, due_s: float) -> None:
        if self._wake_up is not None:
            self._wake_up.cancel()
        self._wake_up, self._wake_up_s = None, due_s
        if due_s < math.inf:
            self._wake_up = self._loop.call_later(self._wait_s(due_s), self.run_due)


class TimersOfLoops:
    """``Timers`` of one clock for each event loop that uses it."""

    def __init__(self, now: Callable[[], float], wait_s: Callable[[float], float]) -> None:
        self._now = now
        self._wait_s = wait_s
        self._timers: dict[asyncio.AbstractEventLoop, Timers] = {}

    def of_running_loop(self) -> Timers:
        loop = asyncio.get_running_loop()
        timers = self._timers.get(loop)
        if timers is None:
            timers = self._timers[loop] = Timers(self._now, self._wait_s)
        return timers


async def sleep(clock: Clock, duration_s: float) -> None:
    """``Clock.sleep`` by the timers of ``clock``."""
    if duration_s <= 0:
        await asyncio.sleep(0)
        return
    woken = asyncio.get_running_loop().create_future()
    timer = clock.call_later(duration_s, lambda: None if woken.done() else woken.set_result(None))
    try:
        await woken
    finally:
        timer.cancel()


@asynccontextmanager
async def timeout(clock: Clock, duration_s: float | None) -> AsyncIterator[None]:
    """``Clock.timeout`` by the timers of ``clock``."""
    if duration_s is None:
        yield
        return
    async with asyncio.timeout(None) as limit:
        timer = clock.call_later(duration_s, lambda: limit.reschedule(-math.inf))
        try:
            yield
        finally:
            timer.cancel()
