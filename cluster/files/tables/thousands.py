"""Meaning of the separator in numbers such as ``1.200``, which can be 1200 or 1.2."""

from __future__ import annotations

import re
from collections.abc import Iterable

from cluster.files.tables.notation import NAME_THE_MARK, Notation
from cluster.files.tables.numbers import GROUPED

#: Number that can have a separator of thousands, or three digits after its decimal mark.
EITHER = re.compile(r"[-+]?[1-9][0-9]{0,2}([.,])[0-9]{3}", re.ASCII)

_PARTED = re.compile(r"[0-9]*([.,])[0-9]+", re.ASCII)
_OTHER = {".": ",", ",": "."}
_GROUP = 3

#: Cells after which one decimal mark is taken for that of the whole column.
_ENOUGH_CELLS = 10_000


class Thousands:
    """Reader of ambiguous numbers by the other ``cells`` of their column.

    Without a ``notation``, the user has no option that decides them. If the column ``is_whole``,
    its numbers are usually whole ones, so that ``500`` shows ``1.857`` to be one, too.
    """

    def __init__(self, cells: Iterable[str], notation: Notation | None, *, is_whole: bool) -> None:
        self._notation, self._is_whole = notation, is_whole
        self._marks: set[str] = set()
        self._has_small = self._has_large = self._has_padded = False
        self._largest = 0.0
        for count, cell in enumerate(cells):
            self._learn(cell.lstrip("+-"))
            if self._marks and count >= _ENOUGH_CELLS:
                break

    def number(self, cell: str, most: float) -> float:
        """Return the number in a ``cell`` that matches ``EITHER``; none is plausible above
        ``most``. Raises ``ValueError`` with the rest of a sentence.
        """
        separator = cell[-_GROUP - 1]
        small, large = float(cell.replace(separator, ".")), float(cell.replace(separator, ""))
        named = None if self._notation is None else self._notation.decimal_mark
        if len(self._marks) == 1:
            return small if separator in self._marks else large
        if named is not None:
            return small if separator == named else large
        if abs(large) > most:
            return small
        if not self._marks:
            if self._has_large:  # that one would have the separator as well
                return small
            if self._has_small and (self._is_whole or self._has_padded):
                return large
            if self._largest > most:
                return small
        remedy = "replace it with one of these" if self._notation is None else NAME_THE_MARK
        raise ValueError(f"could be {small:g} or {large:.0f}; {remedy}")

    def _learn(self, cell: str) -> None:
        if cell.isdecimal():
            self._has_large |= len(cell) > _GROUP
            self._has_small |= len(cell) <= _GROUP and cell != "0"
        elif either := EITHER.fullmatch(cell):
            # A program that pads 2.1 to 2.100 does not write 500 without a decimal mark.
            self._has_padded |= cell.endswith("0")
            self._largest = max(self._largest, float(cell.replace(either[1], "")))
        elif parted := _PARTED.fullmatch(cell):
            self._marks.add(parted[1])
        elif grouped := GROUPED.fullmatch(" ".join(cell.split())):
            if grouped[3]:
                self._marks.add(grouped[0][grouped.start(3) - 1])
            elif grouped[2] in _OTHER:
                self._marks.add(_OTHER[grouped[2]])
            else:
                self._has_large = True
