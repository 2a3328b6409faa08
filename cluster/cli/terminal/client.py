"""Connection of a command to a running datacenter."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

from cluster.api.worlds.remote import RemoteConnection, connect, opened
from cluster.live.run.run_state import RunState


def ask[Result](
    datacenter: str | None, question: Callable[[RemoteConnection], Coroutine[Any, Any, Result]]
) -> Result:
    """Connect to the VRM of ``datacenter`` and return the result of ``question``."""

    async def asked() -> Result:
        async with connect(datacenter) as connection:
            return await question(connection)

    return asyncio.run(asked())


def ask_parties[Result](
    run: RunState, question: Callable[[RemoteConnection], Coroutine[Any, Any, Result]]
) -> Result:
    """Return the result of a ``question`` that does not need the VRM of ``run``."""

    async def asked() -> Result:
        async with opened(run) as connection:
            return await question(connection)

    return asyncio.run(asked())
