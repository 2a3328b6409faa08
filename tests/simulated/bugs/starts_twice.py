"""An agent executes a request each time it is sent, and makes a second domain of a VM."""

from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from typing import Any

from cluster.roles.agent.host.commands import CommandKey, Commands, _outcome
from fusion.errors import FusionError
from fusion.fleet.fleet import Fleet
from fusion.vms.states import VmState
from tests.simulated.bugs.replacing import replaced

SEEDS = 5
FIRST = 4


async def _again(_: Commands, key: CommandKey, work: Callable[[], Awaitable[Any]]) -> Any:
    outcome = await _outcome(work)
    if isinstance(outcome, FusionError):
        raise outcome
    return outcome


def _second_domain(true: Any) -> Any:
    def start(fleet: Fleet, host: str, number: int, *args: Any, **keys: Any) -> VmState:
        domains = fleet._domains
        domains.rows[domains.host_row(host)].pop(number, None)  # as if the VM did not exist
        state: VmState = true(fleet, host, number, *args, **keys)
        return state

    return start


@contextmanager
def planted() -> Iterator[None]:
    with replaced(Commands, "run_once", lambda _: _again), replaced(Fleet, "start", _second_domain):
        yield
