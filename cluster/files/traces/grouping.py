"""Reader of large numbers such as ``1.200``, which can be 1200 or 1.2."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from cluster.files import tables
from fusion.errors import InvalidInput

#: Number that can have separators of thousands, or three digits after its point.
_EITHER = re.compile(r"[1-9][0-9]{0,2}([.,])[0-9]{3}", re.ASCII)

#: Number without a separator, and one with a single separator.
_WHOLE = re.compile(r"[0-9]+", re.ASCII)
_PARTED = re.compile(r"([0-9]*)([.,])([0-9]+)", re.ASCII)
_GROUP = 3


class GroupedNumbers:
    """Reader of ``columns`` of one kind, in which the other cells show what a separator means.

    ``bare`` returns the text of a cell without what surrounds its number.
    """

    def __init__(
        self,
        path: Path,
        source: str,
        header: tables.Header,
        *columns: int,
        bare: Callable[[str], str] = str.strip,
    ) -> None:
        self._path, self._source, self._header, self._columns = path, source, header, columns
        self._bare = bare
        self._groups: dict[str, bool] = {}  # by separator

    def of(self, row: Sequence[str], line: int, column: int | None = None) -> float:
        """Return the number in a ``column`` of ``row``, by default the first one.

        Raises ``InvalidInput`` with its place.
        """
        column = self._columns[0] if column is None else column
        cell = self._bare(row[column]) if column < len(row) else ""
        found = _EITHER.fullmatch(cell)
        # A point in a table with commas is one: programs write 71.250 there.
        if found is None or (found[1] == "." and self._header.delimiter == ","):
            return tables.number_at(lambda: self._place(line, column), cell, self._header.delimiter)
        separator = found[1]
        if separator not in self._groups:
            self._groups[separator] = self._separates_groups(separator, line, column, cell)
        return float(cell.replace(separator, "" if self._groups[separator] else "."))

    def _separates_groups(self, separator: str, line: int, column: int, example: str) -> bool:
        """Return whether ``separator`` is one of thousands, by the cells that show it."""
        has_small = False
        for cell in self._cells():
            if _WHOLE.fullmatch(cell):
                if len(cell) > _GROUP:
                    return False  # it would have the separator as well
                has_small |= cell != "0"
            elif parted := _PARTED.fullmatch(cell):
                before, mark, after = parted.groups()
                if mark != separator:
                    if len(after) != _GROUP:
                        return True
                elif len(after) != _GROUP or len(before) > _GROUP or before in ("", "0"):
                    return False
            elif grouped := tables.GROUPED.fullmatch(cell):
                return bool(grouped[2] == separator)
        if has_small:  # with digits after a point, it would have some
            return True
        numbers = f"{float(example.replace(separator, '.')):g} or {example.replace(separator, '')}"
        raise InvalidInput(
            f"{self._place(line, column)}: {example!r} may be {numbers}; write one of these"
        )

    def _place(self, line: int, column: int) -> str:
        return tables.place_of(self._source, line, self._header, column)

    def _cells(self) -> Iterator[str]:
        for _, row in tables.rows(self._path, self._source, self._header):
            yield from (self._bare(row[column]) for column in self._columns if column < len(row))
