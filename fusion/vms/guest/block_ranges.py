"""Adjacent blocks with entries of a ledger, folded into ranges without loss.

A range of one client has the same size however long it is. Where clients alternate, the range also
has their order, which is compressed.
"""

from __future__ import annotations

import json
import zlib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import repeat
from typing import NamedTuple

import numpy as np

from fusion.errors import FusionError

#: Size of the number with which the data of an entry begins; the name of its client follows.
NUMBER_BYTES = 8

#: Blocks in a range of several clients, which is unpacked as a whole.
MOST_MIXED = 1 << 14

_MOST_CLIENTS = 256  # a byte each in the order
_LAST_NUMBER = 1 << 40  # data with a higher one is not an appended entry


class StoredBlock(NamedTuple):
    """Block that occupies ``size_bytes`` at ``offset`` of a volume; ``data`` may be shorter."""

    offset: int
    size_bytes: int
    data: bytes


class Series(NamedTuple):
    """Entries of one client and one size, with consecutive numbers from ``first``."""

    client: bytes
    size_bytes: int
    first: int
    blocks: int


@dataclass(frozen=True, slots=True)
class BlockRange:
    """Blocks from ``offset`` on, without space between them; there is at least one.

    ``order`` has the index of the series of each block. It is empty if there is only one series.
    """

    offset: int
    series: tuple[Series, ...]
    order: bytes = b""

    def __len__(self) -> int:
        return sum(each.blocks for each in self.series)

    @property
    def end(self) -> int:
        """Offset behind the last block."""
        return self.offset + sum(each.blocks * each.size_bytes for each in self.series)

    def blocks(self) -> Iterator[StoredBlock]:
        """Yield the blocks in the order of their offsets."""
        offset, numbers = self.offset, [each.first for each in self.series]
        for index in self.order or repeat(0, len(self)):
            client, size_bytes, _, _ = self.series[index]
            data = numbers[index].to_bytes(NUMBER_BYTES, "little") + client
            yield StoredBlock(offset, size_bytes, data)
            offset += size_bytes
            numbers[index] += 1

    def sizes(self) -> Iterator[tuple[int, int, int]]:
        """Yield adjacent blocks of equal size as (offset, bytes of each, blocks)."""
        if len({each.size_bytes for each in self.series}) == 1:
            yield self.offset, self.series[0].size_bytes, len(self)
        else:
            yield from ((offset, size_bytes, 1) for offset, size_bytes, _ in self.blocks())

    def part(self, from_offset: int = 0, to_offset: int | None = None) -> BlockRange | None:
        """Return the blocks that begin from one offset on and before another, if there are any."""
        first = self._blocks_before(from_offset)
        last = len(self) if to_offset is None else self._blocks_before(to_offset)
        if first >= last:
            return None
        if last - first == len(self):
            return self
        if not self.order:
            (only,) = self.series
            shorter = only._replace(first=only.first + first, blocks=last - first)
            return BlockRange(self.offset + first * only.size_bytes, (shorter,))
        offset, order, series = self.offset, self.order[first:last], list[Series]()
        indexes = bytearray(_MOST_CLIENTS)
        for index, each in enumerate(self.series):
            skipped = self.order.count(index, 0, first)
            offset += skipped * each.size_bytes
            if blocks := order.count(index):
                indexes[index] = len(series)
                series.append(each._replace(first=each.first + skipped, blocks=blocks))
        return BlockRange(offset, tuple(series), order.translate(indexes) if series[1:] else b"")

    def _blocks_before(self, offset: int) -> int:
        if offset <= self.offset:
            return 0
        if offset >= self.end:
            return len(self)
        if not self.order:
            return -((self.offset - offset) // self.series[0].size_bytes)
        sizes = np.array([each.size_bytes for each in self.series])
        ends = np.cumsum(sizes[np.frombuffer(self.order, np.uint8)])
        return int(np.searchsorted(ends, offset - self.offset)) + 1

    def packed(self) -> bytes:
        """Return everything but the offset, for a store or a message."""
        series = [(each.client.decode("latin-1"), *each[1:]) for each in self.series]
        order = zlib.compress(self.order) if self.order else b""
        return json.dumps(series).encode() + b"\n" + order

    @staticmethod
    def unpacked(offset: int, data: bytes) -> BlockRange:
        """Return the range that was ``packed``. Raises ``FusionError`` if the data is damaged."""
        text, _, order = data.partition(b"\n")
        try:
            series = tuple(Series(name.encode("latin-1"), *of) for name, *of in json.loads(text))
            return BlockRange(offset, series, zlib.decompress(order) if order else b"")
        except (ValueError, TypeError, AttributeError, zlib.error) as damage:
            raise FusionError(f"the blocks from offset {offset} are damaged: {damage}") from damage


def appended_entry(data: bytes) -> tuple[bytes, int] | None:
    """Return client and number of the entry in ``data``, unless it overwrites or is no entry."""
    number = int.from_bytes(data[:NUMBER_BYTES], "little")
    is_entry = len(data) > NUMBER_BYTES and number <= _LAST_NUMBER
    return (data[NUMBER_BYTES:], number) if is_entry else None


class RangeBuilder:
    """Range that grows block by block."""

    def __init__(self, start: BlockRange) -> None:
        self.offset, self.end = start.offset, start.end
        self._series = list(start.series)
        self._counts = [each.blocks for each in start.series]
        self._order = bytearray(start.order)
        self._index = {each[:2]: index for index, each in enumerate(start.series)}

    def extend(self, offset: int, size_bytes: int, client: bytes, number: int) -> bool:
        """Add an entry if it continues the range; return whether it does."""
        if offset != self.end or len(self._order) >= MOST_MIXED:
            return False
        index = self._index.get((client, size_bytes))
        if index is None:
            index = len(self._series)
            if index == _MOST_CLIENTS or self._counts[0] >= MOST_MIXED:
                return False
            self._order = self._order or bytearray(self._counts[0])
            self._index[client, size_bytes] = index
            self._series.append(Series(client, size_bytes, number, 0))
            self._counts.append(0)
        elif number != self._series[index].first + self._counts[index]:
            return False
        self._counts[index] += 1
        if self._order:
            self._order.append(index)
        self.end += size_bytes
        return True

    def built(self) -> BlockRange:
        pairs = zip(self._series, self._counts, strict=True)
        series = tuple(each._replace(blocks=count) for each, count in pairs)
        return BlockRange(self.offset, series, bytes(self._order))


def fold(
    blocks: Iterable[tuple[int, int, bytes]], before: BlockRange | None = None
) -> tuple[list[BlockRange], list[int]]:
    """Fold ``blocks``, which follow the range ``before`` in the order of their offsets.

    Returns the ranges, beginning with ``before`` or its extension, and the offsets of the blocks
    that are in them now.
    """
    builders = [] if before is None else [RangeBuilder(before)]
    offsets = []
    for offset, size_bytes, data in blocks:
        entry = appended_entry(data)
        if entry is None or (builders and offset < builders[-1].end):
            continue
        if not (builders and builders[-1].extend(offset, size_bytes, *entry)):
            client, number = entry
            only = Series(client, size_bytes, number, 1)
            builders.append(RangeBuilder(BlockRange(offset, (only,))))
        offsets.append(offset)
    return [each.built() for each in builders], offsets


def join(ranges: Iterable[BlockRange]) -> list[BlockRange]:
    """Return ``ranges``, with each merged into the one before it if it continues that."""
    joined: list[BlockRange] = []
    for each in ranges:
        both = _joined(joined[-1], each) if joined and joined[-1].end == each.offset else None
        if both is None:
            joined.append(each)
        else:
            joined[-1] = both
    return joined


def _joined(one: BlockRange, following: BlockRange) -> BlockRange | None:
    if not (one.order or following.order):
        (ours,), (theirs,) = one.series, following.series
        if theirs[:3] == (ours.client, ours.size_bytes, ours.first + ours.blocks):
            return BlockRange(one.offset, (ours._replace(blocks=ours.blocks + theirs.blocks),))
    if len(one) + len(following) > MOST_MIXED:
        return None
    builder = RangeBuilder(one)
    for offset, size_bytes, data in following.blocks():
        entry = appended_entry(data)
        if entry is None or not builder.extend(offset, size_bytes, *entry):
            return None
    return builder.built()
