"""Running a simulated world in a thread that is within another event loop, as in a notebook."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def outer_loop_set_aside() -> Iterator[None]:
    """Let this thread have no running loop and no current task in this block.

    asyncio allows one of each per thread, whichever loop the task belongs to.
    """
    loop = asyncio._get_running_loop()
    task = asyncio.current_task(loop) if loop else None
    if loop and task:
        asyncio._leave_task(loop, task)
    asyncio._set_running_loop(None)
    try:
        yield
    finally:
        asyncio._set_running_loop(loop)
        if loop and task:
            asyncio._enter_task(loop, task)
