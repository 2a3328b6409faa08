"""Connection of a command to a running datacenter."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import ExitStack, asynccontextmanager
from typing import Any

from cluster.api.worlds import remote
from cluster.api.worlds.remote import RemoteConnection, opened
from cluster.cli.terminal.time_rows import noting_pauses
from cluster.live.run.run_state import RunState, running


@asynccontextmanager
async def connect(datacenter: str | None) -> AsyncIterator[RemoteConnection]:
    """Connect to the VRM of ``datacenter``, and print a note if a pause holds up the command."""
    async with remote.connect(datacenter) as connection:
        with noting_pauses(connection.run):
            yield connection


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
            with noting_pauses(run):
                return await question(connection)

    return asyncio.run(asked())


def wait_for_sites[Result](datacenter: str | None, work: Coroutine[Any, Any, Result]) -> Result:
    """Return the result of ``work``, which opens its own connections, with notes about pauses."""

    async def waited() -> Result:
        with ExitStack() as notes:
            for run in running():
                if datacenter in (None, run.datacenter):
                    notes.enter_context(noting_pauses(run))
            return await work

    return asyncio.run(waited())
