"""Blocks of all volumes and layers in the database of an array: single ones, and ranges."""

from __future__ import annotations

import heapq
import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from operator import attrgetter

from cluster.roles.storage.write_batch import WriteBatch
from fusion.vms.guest.block_ranges import BlockRange, StoredBlock, fold, join

RANGE_TABLES = """
CREATE TABLE block_ranges (
    vm INTEGER NOT NULL, position INTEGER NOT NULL, place INTEGER NOT NULL,
    end_place INTEGER NOT NULL, data BLOB NOT NULL, PRIMARY KEY (vm, position, place)
) WITHOUT ROWID;
"""

#: Writes to a volume after which its entries are folded.
FOLD_EVERY = 256

#: Number of a VM, and the position of a volume or a layer among those of the VM.
type Where = tuple[int, int]
#: A block as a row of its table.
type BlockRow = tuple[int, int, int, int, bytes | bytearray]
type Piece = StoredBlock | BlockRange

_TABLES = ("blocks", "block_ranges")
_AT = "WHERE vm = ? AND position = ?"
_WRITE = "INSERT OR REPLACE INTO blocks VALUES (?, ?, ?, ?, ?)"
_WRITE_RANGE = "INSERT OR REPLACE INTO block_ranges VALUES (?, ?, ?, ?, ?)"
_END = (1 << 63) - 1
_OFFSET = attrgetter("offset")


class BlockStore:
    """Tables of blocks. Writes belong into the transaction of the array's store.

    Blocks are written singly, and entries of ledgers are folded into ranges from time to time, so
    that a guest that appends does not let the store grow. The ranges of one position do not
    overlap. A single block hides the one that a range has at its offset.
    """

    def __init__(self, connection: sqlite3.Connection, batch: WriteBatch) -> None:
        self._connection = connection
        self._batch = batch
        self._writes_left: dict[Where, int] = {}  # until the next folding

    # --- writing

    def write(self, rows: Sequence[BlockRow]) -> None:
        """Write blocks; existing ones are replaced."""
        self._batch.add(_WRITE, rows)
        writes_left = self._writes_left
        for row in rows:
            where = row[:2]
            left = writes_left[where] = writes_left.get(where, FOLD_EVERY) - 1
            if left <= 0:
                self._fold(where)

    def write_nothing(self, vm_number: int) -> None:
        """Add a change without an effect, which a standby has to confirm like any other."""
        self._batch.add("DELETE FROM blocks WHERE 0 AND vm = ?", [(vm_number,)])

    def delete(self, where: Where) -> None:
        """Delete all blocks of a volume or a layer."""
        for table in _TABLES:
            self._batch.add(f"DELETE FROM {table} {_AT}", [where])
        self._writes_left.pop(where, None)

    def delete_offsets(self, where: Where, offsets: Sequence[int]) -> None:
        """Delete some blocks of a volume or a layer."""
        for each in self._ranges(where, min(offsets), max(offsets) + 1):
            first, end = each.offset, each.end
            if inside := [offset for offset in offsets if first <= offset < end]:
                self._unfold(where, each, min(inside), max(inside) + 1)
        rows = [(*where, offset) for offset in offsets]
        self._batch.add(f"DELETE FROM blocks {_AT} AND place = ?", rows)
        if len(offsets) >= FOLD_EVERY:
            self._fold(where)

    def delete_of_vms(self, vm_numbers: Sequence[int]) -> None:
        """Delete all blocks of VMs."""
        for table in _TABLES:
            self._batch.add(f"DELETE FROM {table} WHERE vm = ?", [(vm,) for vm in vm_numbers])
        gone = set(vm_numbers)
        self._writes_left = {at: n for at, n in self._writes_left.items() if at[0] not in gone}

    def delete_of_volumes(self, volumes: Sequence[Where]) -> None:
        """Delete the blocks of all layers of volumes, each a VM number and an index."""
        same = "position & 4294967295 = ?"
        for table in _TABLES:
            self._batch.add(f"DELETE FROM {table} WHERE vm = ? AND {same}", volumes)
        gone = set(volumes)
        self._writes_left = {
            (vm, position): left
            for (vm, position), left in self._writes_left.items()
            if (vm, position & 0xFFFFFFFF) not in gone
        }

    def copy(self, source: Where, target: Where, *, replace: bool) -> None:
        """Copy all blocks; they ``replace`` those of the target, or else fill its gaps."""
        # Where both have blocks, single ones take the place of ranges, so that SQL can choose.
        for one, other in ((source, target), (target, source)):
            for each in self._ranges(one):
                if (shared := self._span(other, each)) is not None:
                    self._unfold(one, each, *shared)
        conflict = "REPLACE" if replace else "IGNORE"
        for table, columns in zip(_TABLES, ("size_bytes", "end_place"), strict=True):
            self._batch.add(
                f"INSERT OR {conflict} INTO {table} SELECT ?, ?, place, {columns}, data "
                f"FROM {table} {_AT}",
                [(*target, *source)],
            )
        for where in (source, target):
            (singles,) = self._read(f"SELECT count(*) FROM blocks {_AT}", where).fetchone()
            self._writes_left[where] = FOLD_EVERY - singles
            if singles >= FOLD_EVERY:
                self._fold(where)
        self._join_ranges(target)

    def move(self, source: Where, target: Where, *, replace: bool) -> None:
        """Copy all blocks as ``copy`` does, and delete them at the source."""
        self.copy(source, target, replace=replace)
        self.delete(source)

    def _fold(self, where: Where) -> None:
        """Fold the single blocks of a position, as far as they are entries."""
        singles = self._singles(where, 0).fetchall()
        offsets: list[int] = []
        done = 0
        while done < len(singles):
            # The range at or before the next block, and all blocks up to the following range.
            before, limit = self._neighbours(where, singles[done][0])
            blocks = [one for one in singles[done:] if one[0] < limit]
            done += len(blocks)
            if before is not None:
                end = before.end
                offsets += [one[0] for one in blocks if one[0] < end and _has(before, one)]
            ranges, folded = fold((one for one in blocks if one[0] + one[1] <= limit), before)
            self._write_ranges(where, [each for each in ranges if each != before])
            offsets += folded
        if len(offsets) == len(singles):  # the usual case
            self._batch.add(f"DELETE FROM blocks {_AT}", [where])
        else:
            rows = [(*where, offset) for offset in offsets]
            self._batch.add(f"DELETE FROM blocks {_AT} AND place = ?", rows)
        # Blocks that stay are read each time, so more of them make it rarer.
        self._writes_left[where] = max(FOLD_EVERY, len(singles) - len(offsets))

    def _join_ranges(self, where: Where) -> None:
        """Make one range of those that continue each other, as after the merge of layers."""
        ranges = self._ranges(where)
        joined = join(ranges)
        if len(joined) < len(ranges):
            self._batch.add(f"DELETE FROM block_ranges {_AT}", [where])
            self._write_ranges(where, joined)

    def _unfold(self, where: Where, folded: BlockRange, from_offset: int, to_offset: int) -> None:
        """Turn a part of a range into single blocks."""
        middle = folded.part(from_offset, to_offset)
        self._batch.add(f"DELETE FROM block_ranges {_AT} AND place = ?", [(*where, folded.offset)])
        outside = folded.part(0, from_offset), folded.part(to_offset)
        self._write_ranges(where, filter(None, outside))
        self._batch.add(
            "INSERT OR IGNORE INTO blocks VALUES (?, ?, ?, ?, ?)",
            [(*where, *block) for block in middle.blocks()] if middle else [],
        )

    def _write_ranges(self, where: Where, ranges: Iterable[BlockRange]) -> None:
        rows = [(*where, each.offset, each.end, each.packed()) for each in ranges]
        self._batch.add(_WRITE_RANGE, rows)

    # --- reading

    def sizes(self) -> Iterator[tuple[Where, int, int, int]]:
        """Yield all blocks as (where, offset, bytes of each, blocks); later ones replace others."""
        ranges = "SELECT vm, position, place, data FROM block_ranges ORDER BY vm, position, place"
        for vm_number, position, offset, data in self._connection.execute(ranges):
            for run in BlockRange.unpacked(offset, data).sizes():
                yield (vm_number, position), *run
        singles = "SELECT vm, position, place, size_bytes FROM blocks ORDER BY vm, position, place"
        for vm_number, position, offset, size_bytes in self._connection.execute(singles):
            where = vm_number, position
            self._writes_left[where] = self._writes_left.get(where, FOLD_EVERY) - 1
            yield where, offset, size_bytes, 1

    def blocks(self, layers: Sequence[Where], from_offset: int) -> Iterator[StoredBlock]:
        """Yield blocks in the order of their offsets; at each, that of the first of ``layers``."""
        for piece in self.pieces(layers, from_offset):
            if isinstance(piece, BlockRange):
                yield from piece.blocks()
            else:
                yield piece

    def pieces(self, layers: Sequence[Where], from_offset: int) -> Iterator[Piece]:
        """Yield the blocks of ``layers`` by offset, as ranges where they are folded."""
        sources: list[Iterable[Piece]] = []
        for where in layers:
            sources.append(map(StoredBlock._make, self._singles(where, from_offset)))
            sources.append(self._folded_pieces(where, layers, from_offset))
        # Of equal offsets, the one of the first source comes first.
        merged = heapq.merge(*sources, key=_OFFSET)
        return (next(same) for _, same in groupby(merged, key=_OFFSET))

    def _folded_pieces(
        self, where: Where, layers: Sequence[Where], from_offset: int
    ) -> Iterator[Piece]:
        """Yield the ranges of a layer, unfolded where other blocks lie among theirs."""
        for offset, data in self._range_rows(where, from_offset, _END):
            each = BlockRange.unpacked(offset, data).part(from_offset)
            if each is None:
                continue
            spans = (self._span(other, each, ranges=other != where) for other in layers)
            bounds = [offset for span in spans for offset in span or ()]
            if not bounds:
                yield each
                continue
            first, end = min(bounds), max(bounds)
            if head := each.part(0, first):
                yield head
            if middle := each.part(first, end):
                yield from middle.blocks()
            if tail := each.part(end):
                yield tail

    def _span(self, where: Where, of: BlockRange, *, ranges: bool = True) -> tuple[int, int] | None:
        """Return the offsets from and before which a position has blocks within ``of``."""
        values = *where, of.offset, of.end
        single = f"SELECT min(place), max(place) + 1 FROM blocks {_AT} AND place >= ? AND place < ?"
        found = [*self._read(single, values).fetchone()]
        if ranges:
            folded = f"SELECT min(place), max(end_place) FROM block_ranges {_AT} "
            found += self._read(f"{folded} AND end_place > ? AND place < ?", values).fetchone()
        bounds = [offset for offset in found if offset is not None]
        return (min(bounds), max(bounds)) if bounds else None

    def _neighbours(self, where: Where, offset: int) -> tuple[BlockRange | None, int]:
        """Return the last range that begins up to ``offset``, and the offset of the next one."""
        values = *where, offset
        last = f"SELECT place, data FROM block_ranges {_AT} AND place <= ? ORDER BY place DESC"
        row = self._read(f"{last} LIMIT 1", values).fetchone()
        following = f"SELECT ifnull(min(place), {_END}) FROM block_ranges {_AT} AND place > ?"
        return row and BlockRange.unpacked(*row), self._read(following, values).fetchone()[0]

    def _ranges(
        self, where: Where, from_offset: int = 0, to_offset: int = _END
    ) -> list[BlockRange]:
        rows = self._range_rows(where, from_offset, to_offset)
        return [BlockRange.unpacked(*row) for row in rows]

    def _range_rows(self, where: Where, from_offset: int, to_offset: int) -> sqlite3.Cursor:
        return self._read(
            f"SELECT place, data FROM block_ranges {_AT} AND end_place > ? AND place < ? "
            "ORDER BY place",
            (*where, from_offset, to_offset),
        )

    def _singles(self, where: Where, from_offset: int) -> sqlite3.Cursor:
        select = f"SELECT place, size_bytes, data FROM blocks {_AT} AND place >= ? ORDER BY place"
        return self._read(select, (*where, from_offset))

    def _read(self, statement: str, values: Sequence[int]) -> sqlite3.Cursor:
        self._batch.flush()  # so that earlier writes of the transaction are visible
        return self._connection.execute(statement, values)


def _has(folded: BlockRange, block: tuple[int, int, bytes]) -> bool:
    """Return whether a range has this very block, which was written again."""
    there = folded.part(block[0], block[0] + 1)
    return there is not None and next(there.blocks()) == block
