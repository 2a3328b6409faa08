"""Driver of a datacenter that other processes run."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Coroutine
from contextlib import AsyncExitStack
from typing import Any, TypeVar

from cluster.api.worlds.driver import Driver, Operation
from cluster.api.worlds.remote import opened
from cluster.api.worlds.silence import killed, why_time_waits
from cluster.live.run import processes
from cluster.live.run.run_state import RunState
from cluster.live.timing.shared_clock import clock_of
from cluster.live.timing.status import status_of
from fusion.errors import NothingRuns, Refused

T = TypeVar("T")

#: Wall time between two looks at a datacenter while its time is awaited.
_LOOK_S = 0.25


class RemoteDriver(Driver):
    """Runs operations in a thread of its own, since the caller's may have an event loop.

    ``end`` is called at its close.
    """

    def __init__(self, run: RunState, end: Callable[[], None] = lambda: None) -> None:
        super().__init__(run.datacenter)
        self.state = run
        self._end = end
        self._clock = clock_of(run)
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="fusion", daemon=True)
        self._thread.start()
        self._held = AsyncExitStack()
        self._connection = self._await(self._held.enter_async_context(opened(run)))

    def do(self, operation: Operation[T]) -> T:
        self.check_open()
        return self._await(operation(self._connection))

    def now(self) -> float:
        self.check_open()
        return self._clock.now()

    def run(self, duration_s: float) -> None:
        until_s = self.now() + duration_s
        while (left_s := until_s - self.now()) > 0:
            if not self.state.file.exists():
                raise NothingRuns(f"datacenter {self.name} was shut down")
            if not processes.alive(self.state.launcher):
                raise killed(self.state)
            if status_of(self._clock).paused:
                raise Refused(why_time_waits(self.state))
            self._await(asyncio.sleep(min(_LOOK_S, left_s / self._clock.speed)))

    def close(self) -> None:
        if self.closed:
            return
        self.closed = True
        try:
            self._await(self._held.aclose())
            self._await(self._loop.shutdown_default_executor())
        finally:
            self._loop.call_soon_threadsafe(self._loop.stop)
            self._thread.join()
            self._loop.close()
            self._end()

    def _await(self, work: Coroutine[Any, Any, T]) -> T:
        future = asyncio.run_coroutine_threadsafe(work, self._loop)
        try:
            return future.result()
        finally:
            future.cancel()  # after Ctrl-C
