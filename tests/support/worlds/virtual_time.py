"""Tests in virtual time: waiting costs nothing, and an error in a role fails the test."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from typing import Any

from cluster.simulated.time.loop import VirtualLoop

PATIENCE_S = 200.0  # only a failing test reaches it


def in_virtual_time[T](work: Coroutine[Any, Any, T]) -> T:
    """Return the result of ``work``, run on a loop of its own. Raises the error that failed the
    run.
    """
    loop = VirtualLoop()  # type: ignore[abstract]
    try:
        result: T = loop.run_until_complete(work)
        return result
    finally:
        loop.end_party(loop.world)
        loop.drain()
        loop.close()


def virtual_loop() -> VirtualLoop:
    """Return the loop that ``in_virtual_time`` runs."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, VirtualLoop)
    return loop


async def until(condition: Callable[[], object], what: str = "") -> None:
    """Wait until ``condition`` (or its awaited result) is true; fail with ``what`` after a while.

    The loop may also use wall-clock time.
    """
    try:
        async with asyncio.timeout(PATIENCE_S):
            while True:
                met = condition()
                if asyncio.iscoroutine(met):
                    met = await met
                if met:
                    return
                await asyncio.sleep(0.05)
    except TimeoutError as error:
        raise AssertionError(f"waited {PATIENCE_S} s for {what or condition}") from error


@contextmanager
def unexpected() -> Iterator[list[str]]:
    """Record unhandled errors in the block instead of failing the run.

    The live world logs them in the same way.
    """
    told: list[str] = []
    loop: Any = virtual_loop()
    loop.call_exception_handler = lambda context: told.append(context["message"])
    try:
        yield told
    finally:
        del loop.call_exception_handler


def allow_handler_errors(loop: VirtualLoop) -> None:
    """Let an exception in a gRPC handler only reach its caller, for tests that raise one."""
    fail = loop.call_exception_handler

    def handle(context: dict[str, Any]) -> None:
        if not context["message"].startswith("Exception in the handler"):
            fail(context)

    loop.call_exception_handler = handle
