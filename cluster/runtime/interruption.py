"""Interruption of a block of a task from outside, with an error."""

from __future__ import annotations

import asyncio
from types import TracebackType

from fusion.errors import FusionError


class Interruption:
    """``with interruption:`` raises the error of ``interrupt`` where the block awaits something.

    If it was interrupted before it is entered, it raises immediately. It can be entered again.
    """

    def __init__(self) -> None:
        self._task: asyncio.Task[object] | None = None
        self._cancelling = 0
        self._error: FusionError | None = None

    def interrupt(self, error: FusionError) -> None:
        """End the block with ``error``. No effect after the first call, or after the block."""
        if self._error is None:
            self._error = error
            if self._task is not None:
                self._task.cancel()

    def __enter__(self) -> None:
        if self._error is not None:
            raise self._error
        self._task = asyncio.current_task()
        assert self._task is not None, "only a task can be interrupted"
        self._cancelling = self._task.cancelling()

    def __exit__(
        self, kind: type[BaseException] | None, _: BaseException | None, __: TracebackType | None
    ) -> None:
        task, self._task = self._task, None
        if self._error is None or task is None:
            return
        # The task may have been cancelled from elsewhere as well: then that ends the block.
        alone = task.uncancel() <= self._cancelling
        if alone and (kind is None or kind is asyncio.CancelledError):
            raise self._error
