"""Entries on volumes as evidence of data loss."""

import pytest

from fusion.storage.pool_spec import Condition
from fusion.storage.stored_ledgers import StoredLedger, combine_ledgers, entries_by_client
from fusion.vms.guest.block_ranges import BlockRange, Series, StoredBlock
from fusion.vms.guest.ledger import encoded


def test_entries_are_found_in_ranges_and_in_single_blocks():
    pieces = [
        BlockRange(0, (Series(b"a", 10, 1, 5),)),
        StoredBlock(50, 10, encoded("a", 7)),
        StoredBlock(60, 10, encoded("b", 4, overwrites=True)),
        StoredBlock(70, 10, b"other"),
    ]
    found = {client: entries.runs for client, entries in entries_by_client(pieces).items()}
    assert found == {"a": ([1, 7], [5, 7]), "b": ([1], [4])}


@pytest.mark.parametrize(
    ("conditions", "all_answered", "readable", "is_complete", "is_destroyed"),
    [
        ("", True, 0, True, False),
        ("", False, 0, False, False),
        ("healthy", True, 1, True, False),
        ("healthy", False, 1, False, False),
        ("stalled", True, 1, True, False),
        ("healthy blocked", True, 1, False, False),
        ("lost", False, 0, True, True),
        ("lost healthy", True, 0, False, False),
    ],
)
def test_only_a_complete_reading_proves_a_loss(
    conditions, all_answered, readable, is_complete, is_destroyed
):
    ledgers = [StoredLedger(Condition(each), [1], [9]) for each in conditions.split()]
    reading = combine_ledgers(ledgers, all_answered=all_answered)
    assert reading == ([1] * readable, [9] * readable, is_complete, is_destroyed)
