"""Event loop in a thread of its own, for callers that are synchronous or have a loop already."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Coroutine
from contextlib import suppress
from typing import Any

from cluster.runtime import wall_clock
from cluster.runtime.embedding import embedded
from cluster.runtime.log import drop
from cluster.system.signals import result_of


class _Loop(asyncio.SelectorEventLoop):
    def time(self) -> float:
        return wall_clock.monotonic()


class LoopThread:
    """Runs coroutines until it is closed. It logs nothing if it ``is_embedded``."""

    def __init__(self, *, is_embedded: bool = True) -> None:
        self.loop = _Loop()
        if is_embedded:
            self.loop.set_exception_handler(drop)
        run = embedded(is_embedded)(self.loop.run_forever)
        self._thread = threading.Thread(target=run, name="fusion", daemon=True)
        self._thread.start()

    def run[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Return the result of ``work``. Ctrl-C cancels it."""
        future = asyncio.run_coroutine_threadsafe(work, self.loop)
        try:
            return result_of(future)
        finally:
            future.cancel()

    def close(self) -> None:
        try:
            self.run(self._end())
        finally:
            self.loop.call_soon_threadsafe(self.loop.stop)
            self._thread.join()
            self.loop.close()

    async def _end(self) -> None:
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)
        await self.loop.shutdown_asyncgens()
        with suppress(RuntimeError):  # it needs a thread, which none gets at the exit of Python
            await self.loop.shutdown_default_executor()
