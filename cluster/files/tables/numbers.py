"""Numbers in the cells of text tables, with decimal commas and separators of thousands."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Sequence
from itertools import chain, islice
from pathlib import Path

import numpy as np

from cluster.files.tables.records import Header, place_of
from cluster.files.tables.text_file import open_lines
from fusion.arrays import Floats
from fusion.errors import InvalidInput

_THOUSANDS = re.compile(r"[0-9]{1,3},[0-9]{3}", re.ASCII)

#: Number with separators of thousands, the first separator, and the digits after the point.
GROUPED = re.compile(
    r"([0-9]{1,3}([,.' ’])[0-9]{3}(?:\2[0-9]{3})*)(?:(?!\2)[,.]([0-9]+))?", re.ASCII
)
_SEPARATORS = str.maketrans("", "", ",.' ’")

#: Digits of a number that is certainly finite.
_PLAIN_DIGITS = 300

#: Texts in place of a missing value.
MISSING = frozenset({"", "-", "n/a", "na", "nan", "null", "none"})


def plain_numbers(
    path: Path, header: Header, columns: Sequence[int], most: int | None = None
) -> Floats | None:
    """Return ``columns`` as ``[rows, columns]`` of a table of plain numbers, or None if it has
    anything else. At most the first ``most`` rows are read.

    This takes a fifth of the time of ``rows``.
    """
    try:
        with open_lines(path, header.encoding) as file:
            lines = islice(filter(str.strip, islice(file, header.line, None)), most)
            if (first := next(lines, None)) is None:  # numpy would warn
                return np.empty((0, len(columns)))
            table = np.loadtxt(
                chain([first], lines),
                delimiter=header.delimiter,
                usecols=columns,
                comments=None,
                ndmin=2,
            )
    except ValueError, OSError:
        return None
    return table if np.isfinite(table).all() else None


def number(cell: str) -> float:
    """Return the number in ``cell``: with a decimal comma or a ``%``, or missing (NaN).

    Raises ``ValueError``.
    """
    try:
        value = float(cell)
    except ValueError:
        text = cell.strip().removesuffix("%").rstrip().casefold()
        if text in MISSING:
            return math.nan
        grouped = GROUPED.fullmatch(" ".join(text.split()))
        if grouped and (grouped[3] or grouped[2] not in ",."):
            return without_thousands(grouped)
        if text.count(",") == 1 and "." not in text:
            text = text.replace(",", ".")
        value = float(text)
    if math.isinf(value) or "_" in cell:
        raise ValueError(cell)
    return value


def without_thousands(grouped: re.Match[str]) -> float:
    """Return a number that ``GROUPED`` has found."""
    return float(f"{grouped[1].translate(_SEPARATORS)}.{grouped[3] or 0}")


def cell_number(row: Sequence[str], column: int, source: str, line: int, header: Header) -> float:
    """Return the number in one cell of a row. Raises ``InvalidInput`` with its place."""
    cell = row[column] if column < len(row) else ""
    if cell.isascii() and cell.replace(".", "", 1).isdigit() and len(cell) < _PLAIN_DIGITS:
        return float(cell)  # as nearly all cells are; this takes half the time
    return number_at(lambda: place_of(source, line, header, column), cell, header.delimiter)


def number_at(place: Callable[[], str], cell: str, delimiter: str) -> float:
    """Return the number in the ``cell`` at ``place``. Raises ``InvalidInput`` with that."""
    try:
        value = number(cell)
    except ValueError:
        raise InvalidInput(f"{place()}: {cell.strip()[:40]!r} is not a number") from None
    if "," in cell and delimiter == "," and _THOUSANDS.fullmatch(cell.strip()):
        raise InvalidInput(
            f"{place()}: {cell.strip()!r} is ambiguous: the comma could be a decimal mark or a "
            "thousands separator; use a decimal point, or no separator"
        )
    return value
