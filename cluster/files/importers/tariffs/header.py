"""Header of a table of prices: the columns with times, values, and areas."""

from __future__ import annotations

from collections.abc import Container, Sequence
from dataclasses import replace
from itertools import islice, zip_longest

from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Sheet, Table
from cluster.files.importers.tariffs.times import is_day_number, is_hour, is_time, zone_in
from cluster.files.importers.tariffs.titles import Quantity, Title, is_unit, title_of

#: Rows in which the header is searched for.
_HEADER_ROWS = 50

#: Columns that tell the rows of several areas or auctions apart.
_AREAS = frozenset({"area", "zone id", "zone name", "country", "bidding zone", "market"})
_SEQUENCES = frozenset({"sequence"})


def header_of(sheet: Sheet) -> tuple[Table, dict[Quantity, Title]] | None:
    """Return the table below the first row that names a price or a carbon intensity, and has times
    below it.
    """
    for number, row in enumerate(sheet.rows[:_HEADER_ROWS], start=1):
        names = _with_units(sheet.rows[number - 2] if number > 1 else (), row)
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
        rows = [*sheet.rows[: number - 1], names, *sheet.rows[number:]]
        return Table(replace(sheet, rows=rows), number, columns, {}), chosen
    return None


def _with_units(above: Sequence[object], row: Sequence[object]) -> Sequence[object]:
    """Return the names of columns: ``row``, or the row ``above`` it if it has only their units."""
    pairs = [(cells.text(name), cells.text(unit)) for name, unit in zip_longest(above, row)]
    titled = [unit for _, unit in pairs if title_of(unit)]
    if not any(title_of(name) for name, _ in pairs) and not titled:
        return row
    if not all(name for name, unit in pairs if unit) or not all(map(is_unit, titled)):
        return row
    if not titled and any(map(str.isdigit, "".join(unit for _, unit in pairs))):
        return row
    return [
        f"{name} [{unit.strip('[]()')}]" if title_of(unit) or zone_in(unit) else name
        for name, unit in pairs
    ]


def _title(name: object) -> Title | None:
    return title_of(name) if isinstance(name, str) else None


def _time(names: Sequence[object], below: Sequence[object], others: Container[int]) -> int | None:
    """Return the column with times by the row ``below`` the header: dates, or else hours."""
    places = [place for place in range(min(len(names), len(below))) if place not in others]
    times = [place for place in places if is_time(below[place])]
    times.sort(key=lambda place: is_day_number(below[place]))  # a volume can look like one
    hours = [place for place in places if is_hour(cells.text(names[place]), below[place])]
    return next(iter([*(each for each in times if each not in hours), *times, *hours]), None)
