"""Reader of loads that may have separators of thousands."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from cluster.files import tables
from fusion.errors import InvalidInput

#: Load in MHz that hardly any VM has.
MOST_MHZ = 300_000.0


class GroupedNumbers:
    """Reader of ``columns`` of one kind, in which the other cells show what a separator means.

    ``bare`` returns the text of a cell without what surrounds its number. There is a ``notation``
    where the user has options for it.
    """

    def __init__(
        self,
        path: Path,
        source: str,
        header: tables.Header,
        *columns: int,
        bare: Callable[[str], str] = str.strip,
        notation: tables.Notation | None = None,
    ) -> None:
        self._path, self._source, self._header, self._columns = path, source, header, columns
        self._bare, self._notation = bare, notation
        self._thousands: dict[str, tables.Thousands] = {}  # by separator

    def of(self, row: Sequence[str], line: int, column: int, most: float) -> float:
        """Return the number in a ``column`` of ``row``, which is not plausible above ``most``.

        Raises ``InvalidInput`` with its place.
        """
        cell = self._bare(row[column]) if column < len(row) else ""
        found = tables.EITHER.fullmatch(cell)
        if found is None:
            return tables.number_at(lambda: self._place(line, column), cell, self._header.delimiter)
        separator = found[1]
        if separator not in self._thousands:
            # Between commas, programs write 71.125 beside 500.
            is_whole = (self._header.delimiter, separator) != (",", ".")
            self._thousands[separator] = tables.Thousands(
                self._cells(), self._notation, is_whole=is_whole
            )
        try:
            return self._thousands[separator].number(cell, most)
        except ValueError as error:
            raise InvalidInput(f"{self._place(line, column)}: {cell!r} {error}") from None

    def _place(self, line: int, column: int) -> str:
        return tables.place_of(self._source, line, self._header, column)

    def _cells(self) -> Iterator[str]:
        for _, row in tables.rows(self._path, self._source, self._header):
            yield from (self._bare(row[column]) for column in self._columns if column < len(row))
