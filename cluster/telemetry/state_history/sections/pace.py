"""Ways for sections to ask seldom, and not to wait for slow answers."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

import grpc

#: Time that a sample waits for an answer that may take longer, since a silent array delays it.
PATIENCE_S = 0.2


class Pace:
    """Decides at each sample whether to ask.

    It is time when something has changed since the last question, at ``soonest`` samples after it.
    Without a change, it is time after ``latest`` samples.
    """

    def __init__(self, soonest: int, latest: int) -> None:
        self._usual = self._soonest, self._latest = soonest, latest
        self._samples = latest
        self._seen: object = None

    def slow_down(self, times: float) -> None:
        """Wait longer than usual, since answers are as many ``times`` as large; never shorter."""
        soonest, latest = self._usual
        self._soonest = round(max(1.0, times) * soonest)
        self._latest = round(max(1.0, times) * latest)

    def hurry(self) -> None:
        """Ask at the next sample."""
        self._samples = self._latest

    def is_time(self, changes: object) -> bool:
        """Return whether to ask now; ``changes`` differs whenever something has changed."""
        self._samples += 1
        changed = changes != self._seen
        if self._samples <= (self._soonest if changed else self._latest):
            return False
        self._samples, self._seen = 0, changes
        return True


class Slow[T]:
    """Question whose answer may come at a later sample.

    A simulation has no running event loop while it is sampled, and answers at once.
    """

    def __init__(self, question: Callable[[], Awaitable[T]]) -> None:
        self._question = question
        self._asked: asyncio.Task[T] | None = None

    @property
    def waits(self) -> bool:
        """Return whether a question has no answer yet."""
        return self._asked is not None

    async def answer(self) -> T | None:
        """Ask unless that was done, and return the answer if it is there."""
        if not _in_event_loop():
            return await self._question()
        if self._asked is None:
            self._asked = asyncio.create_task(self._ask())
        done, _ = await asyncio.wait({self._asked}, timeout=PATIENCE_S)
        if not done:
            return None
        asked, self._asked = self._asked, None
        return asked.result()

    async def _ask(self) -> T:
        return await self._question()


def _in_event_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def refused(error: grpc.aio.AioRpcError) -> bool:
    """Return whether the VRM answered that it has no such thing: it is there all the same."""
    code = error.code()
    return code in (
        grpc.StatusCode.FAILED_PRECONDITION,
        grpc.StatusCode.NOT_FOUND,
        grpc.StatusCode.INVALID_ARGUMENT,
    )
