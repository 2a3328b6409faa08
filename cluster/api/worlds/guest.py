"""Settings of the process while a simulated world runs in it, which are undone afterwards."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from typing import Any

import structlog

from cluster.simulated.runs.journal import NullLogger
from cluster.simulated.time.loop import VirtualLoop


class _Turns:
    """A reentrant lock that a thread which waits for it gets next.

    A plain lock would go back to the thread that has just released it, slice after slice.
    """

    def __init__(self) -> None:
        self._lock, self._queue = threading.RLock(), threading.Lock()

    def __enter__(self) -> None:
        if self._lock._is_owned():  # type: ignore[attr-defined]
            self._lock.acquire()
        else:
            with self._queue:
                self._lock.acquire()

    def __exit__(self, *_: object) -> None:
        self._lock.release()


#: Clocks, garbage collection and logging belong to the whole process, so worlds take turns.
TURN = _Turns()


@contextmanager
def taking_turn(*loops: VirtualLoop, logs: bool = False) -> Iterator[None]:
    """Let ``loops`` run in this thread, which may have an event loop of its own."""
    with TURN, nullcontext() if logs else _roles_silenced():
        outer = asyncio._get_running_loop()
        asyncio._set_running_loop(None)
        try:
            yield
        finally:
            for loop in loops:
                loop.release()
            asyncio._set_running_loop(outer)


@contextmanager
def _roles_silenced() -> Iterator[None]:
    """Drop the log lines of this thread; other threads keep theirs."""
    before, was_configured = structlog.get_config(), structlog.is_configured()
    thread, theirs = threading.get_ident(), before["wrapper_class"]

    def logger(*args: Any, **options: Any) -> Any:
        return (NullLogger if threading.get_ident() == thread else theirs)(*args, **options)

    wrapper: Any = logger
    structlog.configure(wrapper_class=wrapper, cache_logger_on_first_use=False)
    try:
        yield
    finally:
        structlog.configure(**before)
        structlog._config._CONFIG.is_configured = was_configured
