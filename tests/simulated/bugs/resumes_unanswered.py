"""A destination resumes a VM after its request to the array, which may still refuse it."""

from collections.abc import Callable, Coroutine
from contextlib import AbstractContextManager, suppress
from typing import Any

from cluster.roles.agent.migration.incoming import IncomingMigration
from fusion.errors import FusionError
from tests.simulated.bugs.replacing import replaced

SWEPT = "destination has no array"


def _confident(true: Callable[..., Coroutine[Any, Any, float]]) -> Any:
    async def ask(incoming: IncomingMigration) -> None:
        with suppress(FusionError):
            await true(incoming)

    async def hand_over(incoming: IncomingMigration) -> float:
        incoming._context.background.start("asking", ask(incoming))
        return incoming._clock.now() + incoming._context.surroundings.lease_s

    return hand_over


def planted() -> AbstractContextManager[None]:
    return replaced(IncomingMigration, "_hand_over", _confident)
