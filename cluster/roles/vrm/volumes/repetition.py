"""Requests to arrays about volumes, repeated while an array does not answer."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.agents.array_client import repeat_while_silent
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.tasks import Task
from fusion.errors import FusionError

#: Requests to an array that does not answer, until an order is given up.
ATTEMPTS = 10


@dataclass(eq=False)
class Repetition:
    """Sends requests again after ``retry_s``."""

    core: Core
    _: KW_ONLY
    retry_s: float

    async def attempt[Reply](self, request: Callable[[], Awaitable[Reply]]) -> Reply:
        """Send ``request`` until its array answers. Raises ``ArrayUnavailable`` after a while."""
        return await repeat_while_silent(
            request, ATTEMPTS, clock=self.core.clock, gap_s=self.retry_s
        )

    async def insist(self, request: Callable[[], Awaitable[object]], task: Task | None) -> None:
        """Send ``request`` until it has been carried out."""
        while True:
            try:
                await request()
                return
            except FusionError as failure:
                if task is not None:
                    self.core.tasks.set_wait_reason(task, f"waiting: {failure}")
            await self.core.clock.sleep(self.retry_s)
