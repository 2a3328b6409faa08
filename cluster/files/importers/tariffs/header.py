"""Header of a table of prices: the columns with times, values, and areas."""

from __future__ import annotations

from collections.abc import Container, Sequence
from itertools import islice

from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Sheet, Table
from cluster.files.importers.tariffs.times import is_hour, is_time
from cluster.files.importers.tariffs.titles import Quantity, Title, title_of

#: Rows in which the header is searched for.
_HEADER_ROWS = 50

#: Columns that tell the rows of several areas or auctions apart.
_AREAS = frozenset({"area", "zone id", "zone name", "country", "bidding zone", "market"})
_SEQUENCES = frozenset({"sequence"})


def header_of(sheet: Sheet) -> tuple[Table, dict[Quantity, Title]] | None:
    """Return the table below the first row that names a price or a carbon intensity, and has times
    below it.
    """
    for number, names in enumerate(sheet.rows[:_HEADER_ROWS], start=1):
        titles = {place: found for place, name in enumerate(names) if (found := _title(name))}
        below = next((row for row in islice(sheet.rows, number, None) if any(row)), ())
        time = _time(names, below, titles)
        if not titles or time is None:
            continue
        columns, chosen = {"time": time}, {}
        for quantity in Quantity:
            places = [place for place, title in titles.items() if title.quantity is quantity]
            if places:
                columns[quantity] = min(places, key=lambda place: titles[place].rank)
                chosen[quantity] = titles[columns[quantity]]
        for place, name in enumerate(names):
            written = cells.text(name).casefold()
            first = below[place] if place < len(below) else None
            if place not in (time, *titles) and is_hour(written, first):
                columns.setdefault("hour", place)
            elif written in _AREAS:
                columns.setdefault("area", place)
            elif written in _SEQUENCES:
                columns.setdefault("sequence", place)
        return Table(sheet, number, columns, {}), chosen
    return None


def _title(name: object) -> Title | None:
    return title_of(name) if isinstance(name, str) else None


def _time(names: Sequence[object], below: Sequence[object], others: Container[int]) -> int | None:
    """Return the column with times by the row ``below`` the header: dates, or else hours."""
    places = [place for place in range(min(len(names), len(below))) if place not in others]
    times = [place for place in places if is_time(below[place])]
    hours = [place for place in places if is_hour(cells.text(names[place]), below[place])]
    return next(iter([*(each for each in times if each not in hours), *times, *hours]), None)
