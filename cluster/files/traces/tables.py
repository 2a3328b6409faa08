"""Reader of text tables as programs and spreadsheets save them, one row at a time."""

from __future__ import annotations

import csv
import gzip
import math
import re
import warnings
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import IO, TextIO

import numpy as np

from cluster.files.text_encoding import LONGEST_MARK, marked_encoding
from fusion.arrays import Floats
from fusion.errors import InvalidInput

#: A header may have commas or tabs beside the first of these that separates its columns.
DELIMITERS = (";", ",", "\t", "|")

#: Lines in which a header is searched for: spreadsheets often have a title above it.
HEADER_LINES = 30

#: Beginning of a file by which its encoding is recognised.
_BEGINNING_BYTES = 1 << 16
_GZIP = b"\x1f\x8b"

_THOUSANDS = re.compile(r"[0-9]{1,3},[0-9]{3}", re.ASCII)

#: Number with separators of thousands, the first separator, and the digits after the point.
GROUPED = re.compile(
    r"([0-9]{1,3}([,.' ’])[0-9]{3}(?:\2[0-9]{3})*)(?:(?!\2)[,.]([0-9]+))?", re.ASCII
)
_SEPARATORS = str.maketrans("", "", ",.' ’")

#: Texts in place of a missing value.
MISSING = frozenset({"", "-", "n/a", "na", "nan", "null", "none"})


@dataclass(frozen=True, slots=True)
class Header:
    """Names of the columns, and the form of the rows after them.

    ``names`` are in small letters, ``written`` as in the file.
    """

    names: tuple[str, ...]
    written: tuple[str, ...]
    delimiter: str
    line: int  # its number; 0: there is none


def open_text(path: Path) -> TextIO:
    """Open a text file, also a gzipped one, in the encoding that it has.

    Without a byte-order mark that is UTF-8, or Windows-1252 if it is not valid. Raises
    ``InvalidInput`` if it is not text.
    """
    with _open_bytes(path) as file:
        beginning = file.read(_BEGINNING_BYTES)
    encoding = marked_encoding(beginning[:LONGEST_MARK])
    if encoding is None:
        if b"\0" in beginning:
            raise InvalidInput(f"{path} is not a text file; save the table as CSV")
        try:
            beginning[:-4].decode("utf-8")  # the last character may be incomplete
            encoding = "utf-8"
        except UnicodeDecodeError as error:
            encoding = "utf-8" if error.start > len(beginning) - 8 else "cp1252"
    if _is_gzipped(path):
        return gzip.open(path, "rt", encoding=encoding, errors="replace", newline="")
    return path.open(encoding=encoding, errors="replace", newline="")


def is_empty(path: Path) -> bool:
    """Return whether a file has nothing but white space at its beginning."""
    with _open_bytes(path) as file:
        return not file.read(_BEGINNING_BYTES).strip()


def _open_bytes(path: Path) -> IO[bytes]:
    return gzip.open(path) if _is_gzipped(path) else path.open("rb")  # type: ignore[return-value]


def _is_gzipped(path: Path) -> bool:
    with path.open("rb") as file:
        return file.read(len(_GZIP)) == _GZIP


def find_header(path: Path, accepts: Callable[[Sequence[str]], bool]) -> Header | None:
    """Return the first line whose names ``accepts`` recognises, or None."""
    with open_text(path) as file:
        for number, line in enumerate(islice(file, HEADER_LINES), start=1):
            for delimiter in DELIMITERS:
                written = tuple(cells_of(line, delimiter))
                names = tuple(map(normalised, written))
                if len(names) > 1 and accepts(names):
                    return Header(names, written, delimiter, number)
    return None


def cells_of(line: str, delimiter: str) -> list[str]:
    """Return the cells of one line."""
    try:
        return next(csv.reader([line.strip("\r\n")], delimiter=delimiter, skipinitialspace=True))
    except (csv.Error, StopIteration):
        return []


def normalised(name: str) -> str:
    return " ".join(name.casefold().split())


def rows(path: Path, source: str, header: Header) -> Iterator[tuple[int, list[str]]]:
    """Yield the rows after ``header`` with their line numbers, without empty ones."""
    with open_text(path) as file:
        for _ in islice(file, header.line):
            pass
        reader = csv.reader(file, delimiter=header.delimiter, skipinitialspace=True)
        while True:
            try:
                row = next(reader, None)
            except (csv.Error, EOFError, OSError) as error:
                place = header.line + reader.line_num
                raise InvalidInput(f"{source}, line {place}: cannot be read: {error}") from None
            if row is None:
                return
            if row and (row[0] or any(map(str.strip, row))):
                yield header.line + reader.line_num, row


def plain_numbers(
    path: Path, header: Header, columns: Sequence[int], most: int | None = None
) -> Floats | None:
    """Return these columns ``[rows, columns]`` of a table of plain numbers, or None if it has
    anything else. At most the first ``most`` rows are read.

    This takes a fifth of the time of ``rows``.
    """
    try:
        with open_text(path) as file, warnings.catch_warnings():
            warnings.simplefilter("ignore")  # for a table without rows
            table = np.loadtxt(
                file,
                delimiter=header.delimiter,
                skiprows=header.line,
                usecols=columns,
                comments=None,
                ndmin=2,
                max_rows=most,
            )
    except (ValueError, EOFError, OSError):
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


def place_of(source: str, line: int, header: Header, column: int) -> str:
    """Return the place of a cell, for messages."""
    if column < len(header.written) and header.line:
        return f"{source}, line {line}, column {header.written[column].strip()!r}"
    return f"{source}, line {line}, column {column + 1}"


def cell_number(row: Sequence[str], column: int, source: str, line: int, header: Header) -> float:
    """Return the number in one cell of a row. Raises ``InvalidInput`` with its place."""
    cell = row[column] if column < len(row) else ""
    return number_at(lambda: place_of(source, line, header, column), cell, header.delimiter)


def number_at(place: Callable[[], str], cell: str, delimiter: str) -> float:
    """Return the number in the ``cell`` at ``place``. Raises ``InvalidInput`` with that."""
    try:
        value = number(cell)
    except ValueError:
        raise InvalidInput(f"{place()}: {cell.strip()[:40]!r} is not a number") from None
    if "," in cell and delimiter == "," and _THOUSANDS.fullmatch(cell.strip()):
        raise InvalidInput(
            f"{place()}: {cell.strip()!r} may have a decimal comma or separate thousands; write a "
            "point, or no separator"
        )
    return value
