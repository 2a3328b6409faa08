"""Writer of all CSV files for users, in which spreadsheets find no formulas."""

from __future__ import annotations

import csv
import re
from collections.abc import Iterable
from typing import TextIO

#: Beginning of a formula. Apostrophes before it count, so that the added one can be told from them.
_FORMULA = re.compile(r"'*(?:[\t\r]|\s*[-=+@])")
_NEGATIVE = re.compile(r"-\d+(?:\.\d+)?(?:e[-+]?\d+)?", re.ASCII)


class TableWriter:
    """Writes rows to ``file``. Text that would be a formula gets an apostrophe first."""

    def __init__(self, file: TextIO) -> None:
        self._file = file
        # Only the characters of this ending make Python quote a cell.
        self._rows = csv.writer(self, lineterminator="\r\n")

    def write_rows(self, rows: Iterable[Iterable[object]]) -> None:
        self._rows.writerows(map(_cell, row) for row in rows)

    def write(self, line: str) -> None:
        """Write a row that the module ``csv`` has formatted."""
        self._file.write(f"{line[:-2]}\n")


def _cell(value: object) -> object:
    if isinstance(value, str) and _FORMULA.match(value) and not _NEGATIVE.fullmatch(value):
        return f"'{value}"
    return value


def original_text(cell: str) -> str:
    """Return the text that ``TableWriter`` wrote as ``cell``."""
    return cell[1:] if cell.startswith("'") and _FORMULA.match(cell) else cell
