"""A guest acknowledges entries as durable before they are on disk."""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager

from cluster.roles.agent.vms.ledger_memory import LedgerMemory
from cluster.roles.agent.vms.ledgers import Ledgers
from fusion.vms.guest.ledger import LedgerEntry
from tests.simulated.bugs.replacing import replaced
from tests.support.trial import STORED_PLAN, stored_datacenter

SEEDS = 3
PLAN, DATACENTER = STORED_PLAN, stored_datacenter

Together = Callable[
    [Ledgers, Sequence[int], Sequence[LedgerEntry], Sequence[bool]], Awaitable[list[int]]
]


async def _optimistic(ledgers: Ledgers, memory: LedgerMemory, entry: LedgerEntry) -> None:
    memory.ledger.append(entry)
    ledgers._write_by(memory, ledgers._clock.now())


def _optimistic_together(together: Together) -> Together:
    return lambda ledgers, vms, entries, durable: together(
        ledgers, vms, entries, [False] * len(vms)
    )


@contextmanager
def planted() -> Iterator[None]:
    with (
        replaced(Ledgers, "append_durably", lambda _: _optimistic),
        replaced(Ledgers, "append_together", _optimistic_together),
    ):
        yield
