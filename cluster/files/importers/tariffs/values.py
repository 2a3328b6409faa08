"""Values in a column of prices or carbon intensities, whose cells may name their unit."""

from __future__ import annotations

import math
import re
from collections.abc import Sequence

from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Row
from cluster.files.importers.tariffs.titles import Quantity, Title, title_in_cell
from cluster.files.tables import EITHER, Notation, Thousands
from fusion.errors import InvalidInput

#: Sign, unit, sign, number and unit: ``-€5``, ``EUR -5``, ``5,25 ct/kWh``.
_WITH_UNIT = re.compile(r"([-+]?)([^-+0-9.,]*)([-+]?)([0-9](?:[0-9.,'’ ]*[0-9])?)(.*)")

#: Grams, and a price in one of the currencies with a high value, that no kWh has.
_MOST_GRAMS, _MOST_PRICE = 2000.0, 20.0
_HIGH_CURRENCIES = "", "EUR", "USD", "GBP", "CHF"

#: Factor of prices in hundredths for each kWh.
_CENTS = 0.01


def values_of(rows: Sequence[Row], title: Title, notation: Notation) -> tuple[list[float], Title]:
    """Return the values of a column, NaN where there is none, and its title with the unit that the
    cells name. The table of the rows reports mistakes.
    """
    bare = []
    for row in rows:
        value, own = _without_unit(row.value(title.quantity))
        if own is not None and _agree(title, own):
            title = title._replace(
                factor=title.factor or own.factor, currency=title.currency or own.currency
            )
        elif own is not None:
            row.report(title.quantity, row.value(title.quantity), "in the same unit as its column")
        bare.append(value)
    thousands = Thousands(
        (each for each in bare if isinstance(each, str)), notation, is_whole=False
    )
    values = []
    for row, value in zip(rows, bare, strict=True):
        if isinstance(value, str) and EITHER.fullmatch(value):
            try:
                values.append(thousands.number(value, _most(title)))
            except ValueError as error:
                raise InvalidInput(f"{row.place(title.quantity)}: {value!r} {error}") from None
        else:
            values.append(_number(row, title.quantity, value))
    return values, title


def _without_unit(value: object) -> tuple[object, Title | None]:
    if not isinstance(value, str):
        return value, None
    text = cells.text(value).replace("−", "-")  # spreadsheets can write the longer sign
    found = _WITH_UNIT.fullmatch(text)
    own = title_in_cell((found[2] + found[5]).strip()) if found else None
    return (found[1] + found[3] + found[4], own) if found and own else (text, None)


def _agree(column: Title, cell: Title) -> bool:
    currencies = {column.currency, cell.currency} - {""}
    factors = {column.factor, cell.factor} - {None}
    # A bare currency is a whole one, and no unit of a column in cents.
    in_cents = cell.factor is None and column.factor == _CENTS
    return (
        column.quantity is cell.quantity
        and max(len(currencies), len(factors)) <= 1
        and not in_cents
    )


def _most(title: Title) -> float:
    """Return the largest plausible number in a column."""
    if title.quantity is Quantity.CARBON:
        return _MOST_GRAMS / (title.factor or 1.0)
    return _MOST_PRICE / (title.factor or 1.0) if title.currency in _HIGH_CURRENCIES else math.inf


def _number(row: Row, quantity: Quantity, value: object) -> float:
    found = cells.decimal(value)
    if found is None:
        row.report(quantity, row.value(quantity), "a number")
    elif found < 0 and quantity is Quantity.CARBON:
        row.report(quantity, value, "a carbon intensity (0 or more)")
    return math.nan if found is None else found
