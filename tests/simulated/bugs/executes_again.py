"""An agent does not recognise a repeated request, and executes or refuses it again."""

from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager
from typing import Any

from cluster.roles.agent.host.commands import CommandKey, Commands, _outcome
from fusion.errors import FusionError
from tests.simulated.bugs.replacing import replaced

SEEDS = 10
FIRST = 7


async def _again(_: Commands, key: CommandKey, work: Callable[[], Awaitable[Any]]) -> Any:
    outcome = await _outcome(work)
    if isinstance(outcome, FusionError):
        raise outcome
    return outcome


def planted() -> AbstractContextManager[None]:
    return replaced(Commands, "run_once", lambda _: _again)
