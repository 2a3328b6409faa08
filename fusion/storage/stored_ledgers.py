"""Entries of clients on volumes, and what these prove about the loss of data."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from fusion.storage.pool_spec import Condition
from fusion.vms.guest.block_ranges import NUMBER_BYTES, BlockRange, StoredBlock
from fusion.vms.guest.ledger import Runs, decoded


class StoredLedger(NamedTuple):
    """Runs of the entries that one client has written to a volume in ``condition``."""

    condition: Condition
    first: Sequence[int]
    last: Sequence[int]


class DiskReading(NamedTuple):
    """Runs of the entries of one client that can be read from volumes.

    Unless it ``is_complete``, further entries may be on a volume that cannot be reached.
    """

    first: Sequence[int]
    last: Sequence[int]
    is_complete: bool
    is_destroyed: bool = False


def entries_by_client(pieces: Iterable[StoredBlock | BlockRange]) -> dict[str, Runs]:
    """Return the entries in the blocks of a volume. One that overwrites counts for earlier ones."""
    entries = defaultdict[str, Runs](Runs)
    for piece in pieces:
        if isinstance(piece, BlockRange):
            for client, _, first, blocks in piece.series:
                entries[client.decode(errors="replace")].add_run(first, first + blocks - 1)
        elif len(piece.data) > NUMBER_BYTES:
            entry = decoded(piece.data, piece.size_bytes)
            entries[entry.client].add_run(1 if entry.overwrites else entry.number, entry.number)
    return dict(entries)


def combine_ledgers(ledgers: Sequence[StoredLedger], *, all_answered: bool) -> DiskReading:
    """Return the entries of a client, from the ``ledgers`` that the arrays have found.

    A volume that moves is on two arrays, so entries are only missing if ``all_answered``. A stalled
    volume is readable: it has its quorum and its copies, and only the I/O of guests waits.
    """
    conditions = {ledger.condition for ledger in ledgers}
    if Condition.LOST in conditions:
        # Beside a copy, the arrays do not show which of the two volumes the VM was to keep.
        is_destroyed = conditions == {Condition.LOST}
        return DiskReading([], [], is_complete=is_destroyed, is_destroyed=is_destroyed)
    readable = [ledger for ledger in ledgers if ledger.condition is not Condition.BLOCKED]
    return DiskReading(
        first=[number for ledger in readable for number in ledger.first],
        last=[number for ledger in readable for number in ledger.last],
        is_complete=all_answered and Condition.BLOCKED not in conditions,
    )
