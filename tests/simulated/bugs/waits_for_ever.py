"""A task never ends if its host dies before its response: the waiting caller is not notified."""

import asyncio
from contextlib import AbstractContextManager
from typing import Any

from cluster.roles.vrm.agents.client import AgentClient, AgentUnavailable
from tests.simulated.bugs.replacing import replaced

SEEDS = 3
FIRST = 2


def _patient(true: Any) -> Any:
    async def call(orders: AgentClient, host: Any, method: Any, request: Any) -> Any:
        try:
            return await true(orders, host, method, request)
        except AgentUnavailable:
            await asyncio.Event().wait()

    return call


def planted() -> AbstractContextManager[None]:
    return replaced(AgentClient, "_call", _patient)
