"""Entries that wait for a member to write them."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from itertools import islice

from cluster.roles.agent.vms.ledgers.writer import BATCH
from fusion.errors import FusionError, Refused
from fusion.vms.guest.ledger import Ledger, LedgerBlock, LedgerEntry


class WaitingEntries:
    """Entries with their callers; one whose caller has given up is dropped.

    ``no_room`` is called when an entry does not fit into the volume.
    """

    def __init__(self, no_room: Callable[[], None]) -> None:
        self._no_room = no_room
        self._waiting: dict[asyncio.Future[FusionError | None], LedgerEntry] = {}

    def __bool__(self) -> bool:
        return bool(self._waiting)

    async def wait(self, entry: LedgerEntry) -> None:
        """Return once ``entry`` is on the volume. Raises the reason why it is not."""
        future: asyncio.Future[FusionError | None] = asyncio.get_running_loop().create_future()
        self._waiting[future] = entry
        try:
            refusal = await future
        finally:
            self._waiting.pop(future, None)
        if refusal is not None:
            raise refusal

    def next_blocks(self, log: Ledger, volume_bytes: int) -> Sequence[LedgerBlock]:
        """Return the oldest entries that ``log`` lacks, placed behind it; refuse invalid ones."""
        batch = Ledger(volume_bytes, log.next_offset)
        for future, entry in list(islice(self._waiting.items(), BATCH)):
            try:
                if not log.knows(entry.client, entry.number):
                    batch.append(entry)
            except FusionError as refusal:
                if isinstance(refusal, Refused):
                    self._no_room()
                self._end(future, refusal)
        return batch.next_blocks(BATCH)

    def acknowledge(self, log: Ledger) -> None:
        """Let the callers of all entries in ``log`` go on."""
        for future, entry in list(self._waiting.items()):
            if log.knows(entry.client, entry.number):
                self._end(future, None)

    def refuse(self, refusal: FusionError) -> None:
        for future in list(self._waiting):
            self._end(future, type(refusal)(str(refusal)))

    def _end(self, future: asyncio.Future[FusionError | None], refusal: FusionError | None) -> None:
        del self._waiting[future]
        if not future.done():
            future.set_result(refusal)
