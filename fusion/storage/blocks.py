"""Blocks written to a volume: their offsets and sizes."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Mapping


class Blocks(Mapping[int, int]):
    """Sizes in bytes by offset. Adjacent blocks of equal size are stored as one run, so that a
    guest that only appends, as nearly all do, takes no more memory after days than at first.

    A block of size 0 does not exist.
    """

    def __init__(self, sizes: Mapping[int, int] | None = None) -> None:
        self.total_bytes = 0
        # One entry per run, in the order of offsets. A block belongs to the last run that begins
        # before it.
        self._first: list[int] = []  # first offset
        self._size: list[int] = []  # size of each block
        self._count: list[int] = []
        for offset, size_bytes in (sizes or {}).items():
            self.put(offset, size_bytes)

    def put(self, offset: int, size_bytes: int) -> None:
        """Store a block of ``size_bytes`` at ``offset``, replacing one that is there."""
        before_bytes = self.size_at(offset)
        if size_bytes == before_bytes:
            return
        self.total_bytes += size_bytes - before_bytes
        if before_bytes:
            self._take_out(offset)
        if size_bytes:
            self._add(offset, size_bytes)

    def put_run(self, offset: int, size_bytes: int, count: int) -> None:
        """Store ``count`` adjacent blocks of ``size_bytes``; at once if none lies among them."""
        end = offset + count * size_bytes
        if count == 1 or self._has_between(offset, end):
            for each in range(count):
                self.put(offset + each * size_bytes, size_bytes)
        else:
            self.total_bytes += count * size_bytes
            self._add(offset, size_bytes, count)

    def runs(self) -> Iterator[tuple[int, int, int]]:
        """Iterate over adjacent blocks of equal size, as (offset, bytes of each, blocks)."""
        return zip(self._first, self._size, self._count, strict=True)

    def _has_between(self, offset: int, end: int) -> bool:
        run = bisect_right(self._first, end - 1) - 1
        return run >= 0 and self._first[run] + (self._count[run] - 1) * self._size[run] >= offset

    def size_at(self, offset: int) -> int:
        """Return the size of the block at ``offset``, 0 if there is none."""
        run = bisect_right(self._first, offset) - 1
        if run < 0:
            return 0
        size_bytes = self._size[run]
        place, beside = divmod(offset - self._first[run], size_bytes)
        return 0 if beside or place >= self._count[run] else size_bytes

    def __getitem__(self, offset: int) -> int:
        size_bytes = self.size_at(offset)
        if not size_bytes:
            raise KeyError(offset)
        return size_bytes

    def __iter__(self) -> Iterator[int]:
        for first, size_bytes, count in self.runs():
            yield from range(first, first + count * size_bytes, size_bytes)

    def __len__(self) -> int:
        return sum(self._count)

    def _add(self, offset: int, size_bytes: int, count: int = 1) -> None:
        """Add blocks at free offsets."""
        run = self._cut(offset)
        if (
            run
            and self._size[run - 1] == size_bytes
            and self._first[run - 1] + self._count[run - 1] * size_bytes == offset
        ):
            self._count[run - 1] += count
        else:
            self._first.insert(run, offset)
            self._size.insert(run, size_bytes)
            self._count.insert(run, count)

    def _take_out(self, offset: int) -> None:
        """Remove the block at ``offset``."""
        run = self._cut(offset)
        if self._count[run] > 1:
            self._first[run] += self._size[run]
            self._count[run] -= 1
        else:
            del self._first[run], self._size[run], self._count[run]

    def _cut(self, offset: int) -> int:
        """Split the run that extends across ``offset``; return the index of the first run that
        begins there or later.
        """
        run = bisect_right(self._first, offset - 1)
        if run:
            first, size_bytes = self._first[run - 1], self._size[run - 1]
            before, count = -(-(offset - first) // size_bytes), self._count[run - 1]
            if before < count:
                self._count[run - 1] = before
                self._first.insert(run, first + before * size_bytes)
                self._size.insert(run, size_bytes)
                self._count.insert(run, count - before)
        return run
