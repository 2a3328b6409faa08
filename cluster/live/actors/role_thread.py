"""Thread with an event loop in which an actor runs its role."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import AbstractContextManager, nullcontext

import structlog

from cluster.live.actors import logs
from cluster.live.actors.allocator import keep_freed_memory
from cluster.runtime.role import Role
from cluster.system.lifetime import exit_at_once


def start_role[R: Role](
    name: str,
    make: Callable[[], R],
    within: Callable[[], AbstractContextManager[object]] = nullcontext,
) -> R:
    """Create a role in a new event loop, run it ``within`` a context, and return it once it serves.

    Raises the exception that prevented the start. A later exception ends the whole process.
    """
    keep_freed_memory()
    serving: Future[R] = Future()

    async def run() -> None:
        with within():
            role = make()
            await role.run(lambda: serving.set_result(role))

    def run_thread() -> None:
        try:
            asyncio.run(run())
        except BaseException as error:
            if not serving.done():
                serving.set_exception(error)
                return
            structlog.get_logger().critical("the role crashed", role=name, exc_info=error)
        else:
            structlog.get_logger().critical("the role exited unexpectedly", role=name)
        logs.flush()
        exit_at_once(1)  # as in a real crash, no finally block may run

    threading.Thread(target=run_thread, name=f"role-{name}", daemon=True).start()
    return serving.result()
