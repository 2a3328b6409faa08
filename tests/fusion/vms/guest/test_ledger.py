"""Ledger of a guest, and its state on the volume after any crash."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule

from fusion.errors import FusionError, InvalidInput, Refused
from fusion.vms.guest.ledger import Ledger, LedgerEntry, Runs, decoded, encoded

ROOMY = 1 << 40


@given(st.lists(st.integers(1, 30), max_size=40))
def test_runs_are_a_compact_set(numbers: list[int]) -> None:
    runs, plain = Runs(), set(numbers)
    for number in numbers:
        runs.add(number)
    first, last = runs.runs
    spelt = [n for a, b in zip(first, last, strict=True) for n in range(a, b + 1)]
    assert spelt == sorted(plain)
    assert all(number in runs for number in plain)
    assert not any(number in runs for number in range(40) if number not in plain)
    assert all(b + 1 < a for b, a in zip(last, first[1:], strict=False)), "runs that touch are one"


#: Characters of one to four bytes. Hypothesis takes seconds to prepare an alphabet of all
#: characters.
LETTERS = '\0 \n"\\aZ\xad\xe9\u2028\u20ac\U0001f980'


@given(st.text(LETTERS, min_size=1), st.integers(1, 2**63 - 1), st.booleans())
def test_an_entry_is_read_as_it_was_written(client: str, number: int, overwrites: bool) -> None:
    entry = LedgerEntry(client, number, 4096, overwrites)
    assert decoded(encoded(client, number, overwrites=overwrites), 4096) == entry


def test_invalid_entries_are_refused() -> None:
    ledger = Ledger(ROOMY)
    for wrong in (LedgerEntry("", 1, 10), LedgerEntry("c", 0, 10), LedgerEntry("c", 2**63, 10)):
        with pytest.raises(InvalidInput, match="number its entries from 1"):
            ledger.append(wrong)
    with pytest.raises(FusionError, match="not a valid ledger entry"):
        decoded(b"short", 5)


def test_an_entry_that_is_there_is_not_doubled() -> None:
    ledger = Ledger(ROOMY)
    assert [ledger.append(LedgerEntry("c", 1, 4096)) for _ in range(3)] == [True, False, False]
    assert len(ledger.pending) == 1
    assert ledger.runs("c") == ([1], [1])
    assert ledger.knows("c", 1)
    ledger.written(ledger.next_blocks(1))
    assert not ledger.pending
    assert ledger.knows("c", 1)
    assert ledger.runs("nobody") == ([], [])


def test_a_volume_takes_no_more_than_fits() -> None:
    ledger = Ledger(10_000)
    ledger.append(LedgerEntry("c", 1, 6000))
    with pytest.raises(Refused, match="is full"):
        ledger.append(LedgerEntry("c", 2, 6000))
    assert not ledger.knows("c", 2)
    ledger.append(LedgerEntry("c", 2, 4000))
    assert [(one.offset, one.size_bytes) for one in ledger.next_blocks(9)] == [
        (0, 6000),
        (6000, 4000),
    ]
    assert not ledger.append(LedgerEntry("c", 2, 4000)), "it is there, full or not"


def test_a_block_has_room_for_what_is_kept_of_its_entry() -> None:
    ledger = Ledger(ROOMY)
    ledger.append(LedgerEntry("client", 1, 1))
    [block] = ledger.next_blocks(9)
    assert block.size_bytes == len(block.data)


def test_a_migrated_ledger_is_unchanged() -> None:
    ledger = Ledger(1_000_000, from_offset=512)
    for number in (1, 2, 4, 5):
        ledger.append(LedgerEntry("shop ü", number, 4096))
    ledger.append(LedgerEntry("till", 7, 100))
    ledger.written(ledger.next_blocks(3))
    there = Ledger.unpacked(ledger.packed(), 1_000_000)
    assert there.runs("shop ü") == ([1, 4], [2, 5])
    assert list(there.pending) == [("shop ü", 5), ("till", 7)]
    assert there.next_blocks(9) == ledger.next_blocks(9)
    there.written(there.next_blocks(2))
    assert not there.pending
    assert len(ledger.pending) == 2, "they share nothing"
    there.append(LedgerEntry("till", 8, 4096))
    assert there.next_blocks(1)[0].offset == ledger.next_offset
    with pytest.raises(Refused, match=r"the volume \(1000000 bytes\) is full"):
        there.append(LedgerEntry("till", 9, 1_000_000))


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"\xff",
        b"[]",
        b"{}",
        b'{"next_offset": 0, "read_to": 0, "known": {"a": [[1]]}, "pending": []}',
        b'{"next_offset": 0, "read_to": 0, "known": {}, "pending": [[0, 10]]}',
        b'{"next_offset": 0, "read_to": 0, "known": {}, "pending": [[0, 10, "a", -1, 10]]}',
        b'{"next_offset": null, "read_to": 0, "known": {}, "pending": []}',
    ],
)
def test_a_ledger_that_was_damaged_on_its_way_is_refused(data: bytes) -> None:
    with pytest.raises(InvalidInput, match="the ledger received with a VM is damaged"):
        Ledger.unpacked(data, 1_000_000)


class Crashes(RuleBasedStateMachine):
    """Clients append entries, some are written, and the guest crashes at any time during writes."""

    def __init__(self) -> None:
        super().__init__()
        self.ledger = Ledger(ROOMY)
        self.volume: dict[int, tuple[int, bytes]] = {}
        self.durable: set[tuple[str, int]] = set()
        self.known: set[tuple[str, int]] = set()
        self.late: list[tuple[int, int, bytes]] = []

    @rule(client=st.sampled_from("ab"), number=st.integers(1, 8), size=st.integers(0, 99))
    def append(self, client: str, number: int, size: int) -> None:
        self.ledger.append(LedgerEntry(client, number, size))
        self.known.add((client, number))

    @rule(at_most=st.integers(1, 4))
    def write(self, at_most: int) -> None:
        blocks = self.ledger.next_blocks(at_most)
        for block in blocks:
            self.volume[block.offset] = block.size_bytes, block.data
            self.durable.add((block.entry.client, block.entry.number))
        self.ledger.written(blocks)

    @rule(at_most=st.integers(0, 4))
    def crash(self, at_most: int) -> None:
        under_way = self.ledger.next_blocks(at_most)
        self.late += [(block.offset, block.size_bytes, block.data) for block in under_way]
        self.ledger = Ledger(ROOMY, self.ledger.next_offset)
        for offset, (size, data) in sorted(self.volume.items()):
            self.ledger.restore(offset, size, data)
            self.known = {
                (entry.client, entry.number)
                for size, data in self.volume.values()
                for entry in [decoded(data, size)]
            }
        if not self.volume:
            self.known = set()

    @rule(arrived=st.integers(0, 4))
    def migrate(self, arrived: int) -> None:
        """Move the ledger with the memory, after some writes without an acknowledgement."""
        for block in self.ledger.next_blocks(arrived):
            self.volume[block.offset] = block.size_bytes, block.data
        self.ledger = Ledger.unpacked(self.ledger.packed(), ROOMY)

    @rule()
    def what_was_under_way_arrives(self) -> None:
        for offset, size, data in self.late:
            assert self.volume.get(offset, (size, data)) == (size, data)
            self.volume[offset] = size, data
        self.late = []

    @invariant()
    def knows_what_it_took_in_or_read(self) -> None:
        said = {
            (client, number)
            for client in "ab"
            for first, last in [self.ledger.runs(client)]
            for a, b in zip(first, last, strict=True)
            for number in range(a, b + 1)
        }
        assert said == self.known

    @invariant()
    def what_was_written_is_on_the_volume(self) -> None:
        there = {
            (entry.client, entry.number)
            for size, data in self.volume.values()
            for entry in [decoded(data, size)]
        }
        assert self.durable <= there

    @invariant()
    def blocks_do_not_overlap(self) -> None:
        end = 0
        for offset, (size, _) in sorted(self.volume.items()):
            assert offset >= end
            end = offset + size


TestCrashes = Crashes.TestCase


def test_entries_of_a_client_can_overwrite_each_other() -> None:
    ledger, disk = Ledger(ROOMY), dict[int, tuple[int, bytes]]()

    def write(ledger: Ledger) -> None:
        blocks = ledger.next_blocks(9)
        disk.update({offset: (size, data) for offset, size, _, data in blocks})
        ledger.written(blocks)

    ledger.append(LedgerEntry("log", 1, 100))
    for number in (1, 2, 3):
        assert ledger.append(LedgerEntry("row", number, 4096, overwrites=True))
    write(ledger)
    assert (ledger.overwrites, len(disk), ledger.next_offset) == (True, 2, 4196)
    under_way = ledger.next_blocks(9)
    ledger.append(LedgerEntry("row", 4, 4096, overwrites=True))
    ledger.written(under_way)
    assert not ledger.append(LedgerEntry("row", 3, 4096, overwrites=True)), "it is late"

    there = Ledger.unpacked(ledger.packed(), ROOMY)
    assert list(there.pending) == [("row", 4)]
    write(there)
    booted = Ledger(ROOMY)
    for offset, (size_bytes, data) in sorted(disk.items()):
        booted.restore(offset, size_bytes, data)
    assert booted.runs("row") == ([1], [4])
    assert booted.append(LedgerEntry("row", 5, 4096, overwrites=True))
    write(booted)
    assert len(disk) == 2
