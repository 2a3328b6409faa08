"""Blocks of a volume that were written while it is copied."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple


class Changes(NamedTuple):
    """Offsets of changed blocks, the number of the last of these changes, and whether others
    follow.
    """

    offsets: list[int]
    last: int
    more: bool


class ChangedBlocks:
    """Offsets in the order of their last changes, which are numbered from 1.

    Reading removes nothing, so a request whose answer was lost can be repeated.
    """

    def __init__(self) -> None:
        self._numbers: dict[int, int] = {}  # by offset
        self._last = 0

    def note(self, offsets: Iterable[int]) -> None:
        """Note that blocks were written."""
        for offset in offsets:
            self._last += 1
            self._numbers.pop(offset, None)
            self._numbers[offset] = self._last

    def after(self, number: int, at_most: int) -> Changes:
        """Return the oldest changes after ``number``; a block counts by its last one."""
        later: list[int] = []
        for offset, changed in reversed(self._numbers.items()):
            if changed <= number:
                break
            later.append(offset)
        oldest = later[: -at_most - 1 : -1]
        last = self._numbers[oldest[-1]] if oldest else number
        return Changes(oldest, last, len(later) > at_most)
