"""Virtual time, as one incarnation of a role uses it."""

import asyncio
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager

from cluster.simulated.time.loop import VirtualLoop
from cluster.simulated.time.party import NO_PARTY


class SimulatedClock:
    """``cluster.runtime.clock.Clock`` on a virtual loop. After ``cut`` it refuses every wait."""

    def __init__(self, loop: VirtualLoop) -> None:
        self._loop = loop
        self._cut = False

    def now(self) -> float:
        return self._loop.now_s

    @property
    def skipped_s(self) -> float:
        return 0.0

    async def sleep(self, duration_s: float) -> None:
        if self._cut:
            raise asyncio.CancelledError
        loop = self._loop
        if duration_s <= 0.0 and asyncio._get_running_loop() is None:
            return  # a reader beside the run has nobody to give a turn to
        awake = loop.create_future()
        timer = loop.call_later(duration_s, _wake, awake)
        try:
            await awake
        except BaseException:  # otherwise it was the timer that ended the wait
            timer.cancel()
            raise

    def timeout(self, duration_s: float | None) -> AbstractAsyncContextManager[object]:
        return _Timeout(self._loop, duration_s)

    def call_later(self, duration_s: float, callback: Callable[[], object]) -> asyncio.TimerHandle:
        if self._cut:
            raise asyncio.CancelledError
        return self._loop.call_later(duration_s, callback)

    def cut(self) -> None:
        """Refuse waits from now on: the incarnation that used this clock is dead."""
        self._cut = True


class SteadyClock(SimulatedClock):
    """Clock that stands still while quiet time is skipped."""

    def now(self) -> float:
        loop = self._loop
        return loop.now_s - loop.skipped_s

    @property
    def skipped_s(self) -> float:
        return self._loop.skipped_s


class HardwareClock(SteadyClock):
    """Steady clock of no process. Its callbacks move with a skip, and do not limit it."""

    def call_later(self, duration_s: float, callback: Callable[[], object]) -> asyncio.TimerHandle:
        return self._loop.call_later(duration_s, callback, context=NO_PARTY)


class _Timeout:
    """``asyncio.timeout`` without its unused parts: every wait of an agent has one."""

    __slots__ = ("_cancelling", "_duration_s", "_expired", "_loop", "_task", "_timer")

    def __init__(self, loop: VirtualLoop, duration_s: float | None) -> None:
        self._loop = loop
        self._duration_s = duration_s
        self._expired = False
        self._timer: asyncio.TimerHandle | None = None

    async def __aenter__(self) -> None:
        task = asyncio.current_task(self._loop)
        assert task is not None, "only a task can be timed"
        self._task = task
        self._cancelling = task.cancelling()
        if self._duration_s is not None:
            self._timer = self._loop.call_later(self._duration_s, self._expire)

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: object
    ) -> None:
        if self._timer is not None:
            self._timer.cancel()
        # The task may have been cancelled from elsewhere as well: then that ends the block.
        alone = self._expired and self._task.uncancel() <= self._cancelling
        if alone and kind is asyncio.CancelledError:
            raise TimeoutError from error

    def _expire(self) -> None:
        self._expired = True
        self._task.cancel()


def _wake(awake: asyncio.Future[None]) -> None:
    if not awake.done():
        awake.set_result(None)
