"""Instants at a fixed interval without drift, and a signal to wait for in between."""

import asyncio
import math

from cluster.runtime.clock import Clock


class IntervalSchedule:
    """Instants ``origin_s + beat * interval_s``; a late one does not shift those after it."""

    __slots__ = ("beat", "due_s", "interval_s", "origin_s")

    def __init__(self, origin_s: float, interval_s: float) -> None:
        self.origin_s = origin_s
        self.interval_s = interval_s
        self.beat = 0
        #: Next instant.
        self.due_s = origin_s

    def advance(self, now_s: float) -> None:
        """Move on to the first instant after ``now_s``; missed ones are left out."""
        beat = self.beat + 1
        due_s = self.origin_s + beat * self.interval_s
        if due_s <= now_s:  # late by more than an interval
            beat = max(beat, math.floor((now_s - self.origin_s) / self.interval_s) + 1)
            due_s = self.origin_s + beat * self.interval_s
        self.beat, self.due_s = beat, due_s


class Signal:
    """Event that one task waits for, with or without a time limit.

    It works like ``asyncio.Event`` with a timeout at a third of the cost, since it cancels nothing.
    Every tick and every heartbeat of every host waits for one.
    """

    def __init__(self) -> None:
        self._there = False
        # its result: True if the time limit has passed
        self._waiter: asyncio.Future[bool] | None = None
        # cached, since looking it up takes a system call
        self._loop: asyncio.AbstractEventLoop | None = None

    def set(self) -> None:
        """Set the signal, and wake the waiting task."""
        self._there = True
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_result(False)

    def clear(self) -> None:
        """Reset the signal."""
        self._there = False

    async def wait(self) -> None:
        """Return as soon as the signal is set, and reset it."""
        if not self._there:
            self._waiter = self._future()
            try:
                await self._waiter
            finally:
                self._waiter = None
        self._there = False

    async def wait_until(self, clock: Clock, until_s: float) -> bool:
        """Return True as soon as the signal is set, and reset it; return False at ``until_s``."""
        if not self._there:
            waiter = self._waiter = self._future()
            timer = clock.call_later(until_s - clock.now(), self._end_wait)
            fired = False
            try:
                fired = await waiter
            finally:
                self._waiter = None
                if not fired:  # a timer that fired needs no cancelling
                    timer.cancel()
        there, self._there = self._there, False
        return there

    def _future(self) -> asyncio.Future[bool]:
        if self._loop is None:
            self._loop = asyncio.get_running_loop()
        return asyncio.Future(loop=self._loop)

    def _end_wait(self) -> None:
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_result(True)
