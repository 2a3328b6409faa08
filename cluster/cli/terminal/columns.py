"""Layout of tables for a terminal of any width.

A result is never left out, and no word is broken. A table that is too wide first shortens very long
names, and then hides empty columns and the least useful details, which a note names. Results that
still do not fit stand below their row.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from cluster.cli.terminal.short_names import shorten
from cluster.cli.terminal.text import width_of, wrapped

GAP = 2

#: Width of names that are long enough to recognise in a table.
SHORTEST_NAME = 24

#: Cells without a value.
_EMPTY = ("", "-")


@dataclass(frozen=True, slots=True)
class Column:
    """A column of a table, with one cell for each row."""

    title: str
    cells: Sequence[str]
    right: bool = False
    dispensable: int = 0  # 0 for a result; of the details, the largest number is hidden first
    coloured: bool = False  # cells are states
    shortest: int = 0  # width to which longer names may be shortened; 0 keeps them whole

    def __post_init__(self) -> None:
        object.__setattr__(self, "cells", [shorten(cell) for cell in self.cells])

    @property
    def width(self) -> int:
        return max(map(width_of, (self.title, *self.cells)))

    @property
    def is_empty(self) -> bool:
        return all(cell in _EMPTY for cell in self.cells)

    @property
    def least_width(self) -> int:
        """Width at which the cells are as short as they may be, and still distinct."""
        if not self.shortest or not all(cell.isascii() for cell in self.cells):
            return self.width
        whole = [it for it in self.cells if all(len(word) <= self.shortest for word in it.split())]
        least = max(self.shortest, *map(len, (self.title, *whole)))
        distinct = len(set(self.cells))
        for width in range(least, self.width):
            if len({shortened(text, width) for text in self.cells}) == distinct:
                return width
        return self.width

    def aligned(self) -> list[str]:
        """Return the title and the cells, padded to the column's width."""
        width = self.width
        align = str.rjust if self.right else str.ljust
        return [
            align(text, width + len(text) - width_of(text)) for text in (self.title, *self.cells)
        ]


@dataclass(frozen=True, slots=True)
class Layout:
    """The place of each column in a terminal that is ``width`` wide."""

    width: int
    beside: Sequence[Column]  # side by side, under the heading
    below: Sequence[Column]  # each cell with its title, in lines below its row
    hidden: Sequence[Column]

    def rows(self) -> Iterator[tuple[str, ...]]:
        """Yield the padded cells of the heading, and then of each row."""
        return zip(*(column.aligned() for column in self.beside), strict=True)

    def lines_below(self, row: int) -> list[str]:
        """Return the lines below ``row``. Short cells share a line."""
        found: list[str] = []
        for column in self.below:
            if column.cells[row] in _EMPTY:
                continue
            text = f"{column.title}: {column.cells[row]}"
            if found and width_of(found[-1] + text) + GAP <= self.width:
                found[-1] = joined([found[-1], text])
            else:
                found += wrapped(text, " " * GAP, indent=2 * GAP, width=self.width)
        return found

    def note(self) -> list[str]:
        return hidden_note([column.title for column in self.hidden], self.width)


def hidden_note(names: Sequence[str], width: int) -> list[str]:
    """Return the lines that name the hidden columns, if there are any."""
    text = f"Hidden columns: {', '.join(names)} (use --json or a wider terminal)"
    return list(wrapped(text, indent=GAP, width=width)) if names else []


def layout(columns: Sequence[Column], width: int) -> Layout:
    """Return the layout of ``columns`` in ``width``, with names as long as there is room for."""
    least = [column.least_width for column in columns]

    def room(places: Sequence[int]) -> int:
        return width - sum(least[place] + GAP for place in places) + GAP

    # The last of these is hidden first: a column without any value, then the least useful detail.
    details = [k for k, each in enumerate(columns) if (k and each.is_empty) or each.dispensable]
    details.sort(key=lambda place: (columns[place].is_empty, columns[place].dispensable))
    kept = [place for place in range(len(columns)) if place not in details]
    below = []
    while room(kept) < 0 and len(kept) > 1:
        # A sentence goes first, since it reads well on a line of its own.
        long = [place for place in kept[1:] if least[place] > SHORTEST_NAME]
        below.append(max(long, key=least.__getitem__) if long else kept[-1])
        kept.remove(below[-1])
    hidden = []
    while details and room(kept + details) < 0:
        hidden.append(details.pop())
    beside, left = [], max(room(kept + details), 0)
    for place in sorted(kept + details):
        column = columns[place]
        own = min(column.width, least[place] + left)
        beside.append(replace(column, cells=[shortened(text, own) for text in column.cells]))
        left -= own - least[place]
    moved, left_out = ([columns[place] for place in sorted(each)] for each in (below, hidden))
    return Layout(width, beside, moved, left_out)


def lines(columns: Sequence[Column], width: int) -> Iterator[str]:
    """Yield the lines of a table without colours, the heading first."""
    table = layout(columns, width)
    heading, *rows = table.rows()
    yield joined(heading)
    for row, cells in enumerate(rows):
        yield joined(cells)
        yield from table.lines_below(row)
    yield from table.note()


def joined(cells: Sequence[str]) -> str:
    """Return the cells of a row as a line."""
    return (" " * GAP).join(cells).rstrip()


def shortened(text: str, width: int) -> str:
    """Return ``text`` without its middle if it is wider than ``width``."""
    if width_of(text) <= width:
        return text
    end = (width - 1) // 2
    return f"{text[: width - 1 - end]}…{text[len(text) - end :]}"
