"""Work that runs side by side until a part of it fails."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable


async def first_failure(*work: Awaitable[object]) -> None:
    """Wait until all of ``work`` is done, or until one fails: then cancel the others, and raise."""
    tasks = [asyncio.ensure_future(each) for each in work]
    try:
        await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()
