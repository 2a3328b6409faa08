"""Ledger of a guest: numbered entries of clients, in memory and on its volume.

On the volume each entry is a block of its own, at an offset that is never used again. So an entry
cannot be half overwritten, and late writes of an earlier boot overwrite nothing.

Clients may ask for the opposite: each of their entries then overwrites the one before, as a
database updates a row.
"""

from __future__ import annotations

import json
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from itertools import islice
from typing import NamedTuple

from fusion.errors import FusionError, InvalidInput, Refused
from fusion.vms.guest.block_ranges import NUMBER_BYTES, BlockRange, StoredBlock, appended_entry

_OVERWRITES = 1 << 8 * NUMBER_BYTES - 1  # part of the stored number
_LAST_NUMBER = _OVERWRITES - 1


class Runs:
    """Set of numbers, stored as runs of consecutive ones in rising order."""

    def __init__(self) -> None:
        self._first: list[int] = []
        self._last: list[int] = []

    @staticmethod
    def of(first: Sequence[int], last: Sequence[int]) -> Runs:
        """Return the set with these ``runs``."""
        runs = Runs()
        runs._first, runs._last = list(first), list(last)
        return runs

    def __contains__(self, number: int) -> bool:
        run = bisect_right(self._first, number) - 1
        return run >= 0 and number <= self._last[run]

    def add(self, number: int) -> bool:
        """Add ``number``; return whether it is new."""
        if self._last and number == self._last[-1] + 1:  # the usual case
            self._last[-1] = number
            return True
        run = bisect_right(self._first, number) - 1
        if run >= 0 and number <= self._last[run]:
            return False
        follows = run >= 0 and self._last[run] == number - 1
        precedes = run + 1 < len(self._first) and self._first[run + 1] == number + 1
        if follows and precedes:
            self._last[run] = self._last.pop(run + 1)
            del self._first[run + 1]
        elif follows:
            self._last[run] = number
        elif precedes:
            self._first[run + 1] = number
        else:
            self._first.insert(run + 1, number)
            self._last.insert(run + 1, number)
        return True

    def add_run(self, first: int, last: int) -> None:
        """Add the numbers from ``first`` to ``last``."""
        begin, end = bisect_left(self._last, first - 1), bisect_right(self._first, last + 1)
        if begin < end:
            first, last = min(first, self._first[begin]), max(last, self._last[end - 1])
        self._first[begin:end], self._last[begin:end] = [first], [last]

    def __and__(self, other: Runs) -> Runs:
        both = Runs()
        for first, last in zip(self._first, self._last, strict=True):
            for run in range(bisect_left(other._last, first), bisect_right(other._first, last)):
                both._first.append(max(first, other._first[run]))
                both._last.append(min(last, other._last[run]))
        return both

    def first_outside(self, other: Runs) -> int:
        """Return the lowest number that ``other`` lacks, 0 if there is none."""
        for first, last in zip(self._first, self._last, strict=True):
            lacked = (
                other._last[bisect_right(other._first, first) - 1] + 1 if first in other else first
            )
            if lacked <= last:
                return lacked
        return 0

    @property
    def runs(self) -> tuple[list[int], list[int]]:
        """First and last number of each run."""
        return list(self._first), list(self._last)


class EntrySet:
    """Appended entries of clients; any other data that is added is ignored."""

    def __init__(self, pieces: Iterable[StoredBlock | BlockRange] = ()) -> None:
        self._numbers: defaultdict[bytes, Runs] = defaultdict(Runs)  # by client
        for piece in pieces:
            if isinstance(piece, BlockRange):
                for client, _, first, blocks in piece.series:
                    self._numbers[client].add_run(first, first + blocks - 1)
            else:
                self.add(piece.data)

    def add(self, data: bytes) -> bool:
        """Add the entry in the data of a block; return whether it is new."""
        entry = appended_entry(data)
        return entry is not None and self._numbers[entry[0]].add(entry[1])

    def update(self, other: EntrySet) -> None:
        for client, numbers in other._numbers.items():
            for first, last in zip(*numbers.runs, strict=True):
                self._numbers[client].add_run(first, last)

    def clients(self) -> list[str]:
        return sorted(client.decode(errors="replace") for client in self._numbers)

    def has(self, client: str, number: int) -> bool:
        return number in self._numbers.get(client.encode(), ())

    def runs(self, client: str) -> tuple[list[int], list[int]]:
        """Return the numbers of the entries of ``client``, as the first and last of each run."""
        return self._numbers.get(client.encode(), Runs()).runs


class LedgerEntry(NamedTuple):
    """Entry appended by a client, with its ``number`` and size.

    One that ``overwrites`` takes the place of the client's last one on the volume.
    """

    client: str
    number: int
    size_bytes: int
    overwrites: bool = False


class _Place(NamedTuple):
    """Block that the entries of a client overwrite, and the number of the last one."""

    offset: int
    size_bytes: int
    number: int


class LedgerBlock(NamedTuple):
    """Entry on the volume. ``data`` is the stored part of it, see ``decoded``."""

    offset: int
    size_bytes: int
    entry: LedgerEntry
    data: bytes


def encoded(client: str, number: int, *, overwrites: bool = False) -> bytes:
    """Return the stored part of an entry. Its size is that of its block."""
    if overwrites:
        number |= _OVERWRITES
    return number.to_bytes(NUMBER_BYTES, "little") + client.encode()


def decoded(data: bytes, size_bytes: int) -> LedgerEntry:
    """Return the entry in a block. Raises ``FusionError`` if there is none."""
    if len(data) <= NUMBER_BYTES:
        raise FusionError(f"a block with {len(data)} bytes of data is not a valid ledger entry")
    number = int.from_bytes(data[:NUMBER_BYTES], "little")
    client, overwrites = data[NUMBER_BYTES:].decode(errors="replace"), number >= _OVERWRITES
    return LedgerEntry(client, number & _LAST_NUMBER, size_bytes, overwrites)


class Ledger:
    """Entries that a guest has, and those of them that are not written yet.

    A ledger belongs to one boot: unwritten entries are lost with the guest's memory, and migrate
    with it. ``from_offset`` is above all writes that an earlier boot on the same host may still
    have under way.
    """

    def __init__(self, volume_bytes: int, from_offset: int = 0) -> None:
        self.volume_bytes = volume_bytes
        self.next_offset = from_offset
        self.read_to = 0  # lowest possible offset of the next block to be read back
        #: Unwritten entries by client and number, the oldest first. All other entries are on the
        #: volume.
        self.pending: dict[tuple[str, int], LedgerBlock] = {}
        self._known: defaultdict[str, Runs] = defaultdict(Runs)  # numbers by client
        self._places: dict[str, _Place] = {}  # by client that overwrites

    @property
    def overwrites(self) -> bool:
        """Return whether blocks of this ledger are overwritten."""
        return bool(self._places)

    def knows(self, client: str, number: int) -> bool:
        return number in self._known.get(client, ())

    def runs(self, client: str) -> tuple[list[int], list[int]]:
        """Return the numbers of all entries of ``client``, as the first and last of each run."""
        return self._known.get(client, Runs()).runs

    def append(self, entry: LedgerEntry) -> bool:
        """Add an entry that is to be written; return whether it is new.

        Raises ``InvalidInput`` for an invalid client or number, and ``Refused`` if the volume has
        no room.
        """
        client, number, size_bytes, overwrites = entry
        if not client or not 1 <= number <= _LAST_NUMBER:
            raise InvalidInput(
                f"entry {number} of client {client!r}: specify the client, and number its entries "
                "from 1"
            )
        data = encoded(client, number, overwrites=overwrites)
        size_bytes = max(size_bytes, len(data))
        if overwrites and client in self._places:
            return self._overwrite(entry._replace(size_bytes=size_bytes), data)
        if self.next_offset + size_bytes > self.volume_bytes:
            if self.knows(client, number):
                return False
            raise Refused(
                f"the volume ({self.volume_bytes} bytes) is full: an entry of {size_bytes} bytes "
                "doesn't fit; give the VM a larger volume"
            )
        if not self._known[client].add(number):
            return False
        self.pending[client, number] = LedgerBlock(self.next_offset, size_bytes, entry, data)
        if overwrites:
            self._places[client] = _Place(self.next_offset, size_bytes, number)
        self.next_offset += size_bytes
        return True

    def _overwrite(self, entry: LedgerEntry, data: bytes) -> bool:
        """Replace the last entry of a client, also if that is not written yet.

        A block never grows, because others follow it.
        """
        client, number, _, _ = entry
        offset, size_bytes, last = self._places[client]
        if number <= last or not self._known[client].add(number):
            return False
        if len(data) > size_bytes:
            raise InvalidInput(f"entry {number} of client {client!r} is longer than its block")
        self.pending.pop((client, last), None)
        self.pending[client, number] = LedgerBlock(offset, size_bytes, entry, data)
        self._places[client] = _Place(offset, size_bytes, number)
        return True

    def next_blocks(self, at_most: int) -> Sequence[LedgerBlock]:
        """Return the oldest unwritten blocks."""
        return list(islice(self.pending.values(), at_most))

    def written(self, blocks: Iterable[LedgerBlock]) -> None:
        """Record that ``blocks`` are on the volume."""
        for _, _, (client, number, _, _), _ in blocks:
            self.pending.pop((client, number), None)  # it may have been overwritten meanwhile

    def restore(self, offset: int, size_bytes: int, data: bytes) -> None:
        """Add a block that was read back; blocks come in the order of their offsets."""
        entry = decoded(data, size_bytes)
        if entry.overwrites:  # the earlier ones were there, too
            self._known[entry.client] = Runs.of([1], [entry.number])
            self._places[entry.client] = _Place(offset, size_bytes, entry.number)
        else:
            self._known[entry.client].add(entry.number)
        self.read_to = offset + size_bytes
        self.next_offset = max(self.next_offset, self.read_to)

    def restore_range(self, folded: BlockRange) -> None:
        """Add a range of blocks that was read back."""
        for client, _, first, blocks in folded.series:
            self._known[client.decode(errors="replace")].add_run(first, first + blocks - 1)
        self.read_to = folded.end
        self.next_offset = max(self.next_offset, self.read_to)

    def packed(self) -> bytes:
        """Return the state of the ledger, except the size of its volume; see ``unpacked``."""
        state: dict[str, object] = {
            "next_offset": self.next_offset,
            "read_to": self.read_to,
            "known": {client: runs.runs for client, runs in self._known.items()},
            "pending": [
                (one.offset, one.size_bytes, *one.entry[:3]) for one in self.pending.values()
            ],
        }
        if self._places:
            state["places"] = self._places
        return json.dumps(state).encode()

    @staticmethod
    def unpacked(data: bytes, volume_bytes: int) -> Ledger:
        """Return the ledger that was ``packed``. Raises ``InvalidInput`` if the data is damaged.

        Blocks whose write was under way count as unwritten. Writing them again at the same offsets
        is harmless.
        """
        try:
            state = json.loads(data)
            ledger = Ledger(volume_bytes, int(state["next_offset"]))
            ledger.read_to = int(state["read_to"])
            for client, runs in state["known"].items():
                ledger._known[client] = Runs.of(*runs)
            ledger._places = {
                client: _Place(*place) for client, place in state.get("places", {}).items()
            }
            for offset, size_bytes, client, number, entry_bytes in state["pending"]:
                entry = LedgerEntry(client, number, entry_bytes, client in ledger._places)
                data = encoded(client, number, overwrites=entry.overwrites)
                block = LedgerBlock(offset, size_bytes, entry, data)
                ledger.pending[entry.client, entry.number] = block
        except (ValueError, TypeError, LookupError, AttributeError, OverflowError) as damage:
            raise InvalidInput(f"the ledger received with a VM is damaged: {damage!r}") from damage
        return ledger


#: Key of the ledgers of further volumes, in the state of the first one.
_FURTHER = "volumes"

#: Separates packed ledgers, which are text, from the memory of a member of a guest cluster.
MEMBER_MARK = b"\0member\0"


def pack(ledgers: Mapping[int, Ledger]) -> bytes:
    """Return the state of the ledgers of a guest, by the indexes of their volumes.

    The first volume's ledger is the top level, since stored memory images have that format.
    """
    further = {str(index): ledgers[index].packed().decode() for index in ledgers if index}
    first = ledgers[0].packed() if 0 in ledgers else b""
    if not further:
        return first
    return json.dumps((json.loads(first) if first else {}) | {_FURTHER: further}).encode()


def unpack(data: bytes, volume_bytes: Mapping[int, int]) -> dict[int, Ledger]:
    """Return the ledgers that were ``pack``-ed. Raises ``InvalidInput`` if the data is damaged."""
    data = data.partition(MEMBER_MARK)[0]
    if not data:
        return {}
    if f'"{_FURTHER}"'.encode() not in data:  # the usual case
        return {0: Ledger.unpacked(data, volume_bytes[0])}
    try:
        state = json.loads(data)
        further = {int(index): text.encode() for index, text in state.pop(_FURTHER, {}).items()}
        packed = ({0: data} if state or not further else {}) | further
        return {index: Ledger.unpacked(packed[index], volume_bytes[index]) for index in packed}
    except (ValueError, TypeError, LookupError, AttributeError) as damage:
        raise InvalidInput(f"the ledgers received with a VM are damaged: {damage!r}") from damage
