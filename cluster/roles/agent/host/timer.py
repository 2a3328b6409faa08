"""Timer that calls a function at a sequence of instants, without waking a task."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable
from contextvars import copy_context

from cluster.runtime.clock import Clock, Timer


class InstantTimer:
    """Calls ``fire`` at each instant that ``next_s`` returns.

    ``next_s`` is called after each ``fire``. Where it returns infinity, the timer stops until
    ``reschedule``. A task that sleeps in between would do the same at twice the cost, and every
    tick and every renewal of every host uses this.
    """

    def __init__(
        self, clock: Clock, *, next_s: Callable[[], float], fire: Callable[[], None]
    ) -> None:
        self._clock = clock
        self._next_s = next_s
        self._fire = fire
        self._timer: Timer | None = None
        self._ended: asyncio.Future[None] | None = None  # done once ``run`` has ended
        self._context = copy_context()  # of the owner, also where another process reschedules
        self._rescheduling = False

    async def run(self) -> None:
        """Run until cancelled; errors of ``fire`` and ``next_s`` are raised here."""
        self._ended = asyncio.get_running_loop().create_future()
        self._context = copy_context()
        self._set()
        try:
            await self._ended
        finally:
            if self._timer is not None:
                self._timer.cancel()

    def reschedule(self) -> None:
        """Call ``next_s`` again, since the next instant has changed."""
        if self._ended is not None and not self._ended.done():
            if self._timer is not None:
                self._timer.cancel()
            self._set()

    def reschedule_soon(self) -> None:
        """Call ``next_s`` again after the other callbacks that are ready.

        For callers that may call often in a row, or on behalf of another process.
        """
        if self._ended is not None and not self._rescheduling:
            self._rescheduling = True
            self._ended.get_loop().call_soon(self._reschedule_now, context=self._context)

    def _reschedule_now(self) -> None:
        self._rescheduling = False
        try:
            self.reschedule()
        except Exception as error:
            self._fail(error)

    def _set(self) -> None:
        next_s, clock = self._next_s(), self._clock
        never = next_s == math.inf
        self._timer = None if never else clock.call_later(next_s - clock.now(), self._fall_due)

    def _fall_due(self) -> None:
        if self._ended is not None and not self._ended.done():
            try:
                self._fire()
                self._set()
            except Exception as error:
                self._fail(error)

    def _fail(self, error: Exception) -> None:
        if self._ended is not None and not self._ended.done():
            self._ended.set_exception(error)
