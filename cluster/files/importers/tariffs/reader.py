"""Reader of prices and carbon intensities by time, as markets and spreadsheets save them."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cluster.files.importers.tables import cells
from cluster.files.importers.tables.csv_files import read_csv
from cluster.files.importers.tables.table import Row, Sheet, Table
from cluster.files.importers.tables.workbook import Workbook, is_workbook
from cluster.files.importers.tariffs.header import header_of
from cluster.files.importers.tariffs.times import Times, is_time, zone_in
from cluster.files.importers.tariffs.titles import Quantity, Title
from cluster.files.importers.tariffs.values import values_of
from cluster.files.tables import NAME_THE_ORDER, UNNAMED, Notation
from fusion.arrays import Floats
from fusion.errors import InvalidInput

#: Largest price, and least carbon intensity, of a kWh in a column whose name has no unit.
_MOST_PRICE, _LEAST_GRAMS = 3.0, 3.0

#: Rows that may share their time with others: those of an hour, as the clocks were set back.
_MOST_SHARED, _MOST_SHARED_PART = 12, 0.1

_EXAMPLES = {
    Quantity.PRICE: "price [EUR/MWh] or price [EUR/kWh]",
    Quantity.CARBON: "carbon [g/kWh] or carbon [kg/kWh]",
}


class Gap(NamedTuple):
    """First or last row of a table, which has no value: its instant, and the place of the cell."""

    at_s: float
    place: str


@dataclass(frozen=True, slots=True)
class Readings:
    """Values for each kWh, in a whole currency or in grams, from rising instants ``at_s`` on.

    Instants are seconds since 1970 by the clock of the table, or since midnight if they are
    ``daily``. The name of their column may tell the time ``zone``. So many values are ``missing``,
    and have the one before. The table may begin with a ``first_gap``, and end with a ``last_gap``.
    """

    source: str
    quantity: Quantity
    at_s: Floats
    values: Floats
    currency: str
    daily: bool
    zone: str
    missing: int
    first_gap: Gap | None = None
    last_gap: Gap | None = None


def read_readings(path: Path, notation: Notation = UNNAMED) -> list[Readings]:
    """Return the columns with prices and carbon intensities of a table.

    Raises ``InvalidInput`` with the place of a mistake, and ``OSError``.
    """
    for sheet in _sheets(path):
        found = header_of(sheet)
        if found is not None:
            return _readings(*found, path.name, notation)
    raise InvalidInput(
        f"{path.name} needs a price or carbon intensity column, next to times such as 2025-01-31 "
        f"08:00; name the columns time, {_EXAMPLES[Quantity.PRICE]}, and "
        f"{_EXAMPLES[Quantity.CARBON]}"
    )


def _sheets(path: Path) -> Sequence[Sheet]:
    if is_workbook(path):
        workbook = Workbook(path)
        return workbook.sheets(workbook.names)
    return [read_csv(path)]


def _readings(
    table: Table, titles: dict[Quantity, Title], source: str, notation: Notation
) -> list[Readings]:
    rows = _of_one_area(
        [
            row
            for row in table.rows()
            if is_time(row.value("time")) or (any(map(row.text, titles)) and not row.is_total)
        ]
    )
    names = [cells.text(name) for name in table.sheet.rows[table.header_row - 1]]
    hours = [row.value("hour") for row in rows] if "hour" in table.columns else ()
    times = Times(
        names[table.columns["time"]], [row.value("time") for row in rows], hours, notation
    )
    at_s = np.array([_instant(row, times, place) for place, row in enumerate(rows)])
    order = np.argsort(at_s, kind="stable")
    columns = [values_of(rows, title, notation) for title in titles.values()]
    table.check()
    _check_times(rows, at_s)
    found = []
    for numbers, title in columns:
        quantity, values = title.quantity, np.array(numbers, dtype=np.float64)[order]
        known = np.flatnonzero(np.isfinite(values))
        if not known.size:
            continue
        place = f"{source}, column {names[table.columns[quantity]]}"
        factor = _factor(title, values[known], place)
        first, last = (
            None
            if math.isfinite(numbers[end])
            else Gap(float(at_s[end]), rows[end].place(quantity))
            for end in order[[0, -1]].tolist()
        )
        found.append(
            Readings(
                source=source,
                quantity=quantity,
                at_s=at_s[order][known],
                values=values[known] * factor,
                currency=title.currency,
                daily=times.daily,
                zone=zone_in(names[table.columns["time"]]),
                missing=int(known[-1] - known[0]) + 1 - len(known),
                first_gap=first,
                last_gap=last,
            )
        )
    if not found:
        raise InvalidInput(f"{source} has no values below its header; export it again")
    return found


def _of_one_area(rows: Sequence[Row]) -> list[Row]:
    """Return the rows of the first sequence. Raises ``InvalidInput`` if there are several areas."""
    areas = list(dict.fromkeys(filter(None, (row.text("area") for row in rows))))
    if len(areas) > 1:
        raise InvalidInput(
            f"{rows[0].place('area')}: there are values for both {areas[0]} and {areas[1]}; keep "
            "the rows for just one area"
        )
    return [row for row in rows if row.text("sequence") == rows[0].text("sequence")]


def _instant(row: Row, times: Times, place: int) -> float:
    """Return the instant of ``row``; 0 after a mistake, which the table reports.

    Raises ``InvalidInput`` if the order of day and month is open, which concerns all rows.
    """
    try:
        return times.seconds(place)
    except ValueError as error:
        written = cells.text(row.value("time"))[:40]
        sentence = f"{row.place('time')}: {written!r} {error}"
        if sentence.endswith(NAME_THE_ORDER):
            raise InvalidInput(sentence) from None
        row.table.mistakes.append(sentence)
        return 0.0


def _check_times(rows: Sequence[Row], at_s: Floats) -> None:
    """Raise ``InvalidInput`` if many rows share their time with others."""
    _, first = np.unique(at_s, return_index=True)
    others = np.setdiff1d(np.arange(len(at_s)), first)
    if len(others) > max(_MOST_SHARED, _MOST_SHARED_PART * len(at_s)):
        row = rows[int(others[0])]
        raise InvalidInput(
            f"{row.place('time')}: there are several values for {cells.text(row.value('time'))}; "
            "keep only one per time"
        )


def _factor(title: Title, values: Floats, place: str) -> float:
    """Return the factor of a column. Without a unit, its values have to be plausible for a kWh."""
    if title.factor is not None:
        return title.factor
    most = float(np.abs(values).max())
    plausible = most <= _MOST_PRICE if title.quantity is Quantity.PRICE else most >= _LEAST_GRAMS
    if most and not plausible:
        raise InvalidInput(
            f"{place}: can't tell the unit, because values reach {most:g}; name the column "
            f"{_EXAMPLES[title.quantity]}"
        )
    return 1.0
