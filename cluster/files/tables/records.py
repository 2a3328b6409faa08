"""Headers and rows of text tables, one row at a time."""

from __future__ import annotations

import csv
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, islice
from pathlib import Path

from cluster.files.tables.separators import (
    likeliest_separator,
    named_separator,
    possible_separators,
)
from cluster.files.tables.text_file import first_lines, open_lines
from cluster.runtime.embedding import is_embedded
from fusion.errors import InvalidInput

#: Lines in which a header is searched for: spreadsheets often have a title above it.
HEADER_LINES = 30

#: Lines in which separators are counted; titles may have none.
_COUNTED_LINES = 20

#: Notes on VMs can be longer than the limit of Python's reader.
_LONGEST_CELL = 1 << 20


@dataclass(frozen=True, slots=True)
class Header:
    """Names of the columns, and the form of the rows after them.

    ``names`` are in small letters, ``written`` as in the file.
    """

    names: tuple[str, ...]
    written: tuple[str, ...]
    delimiter: str
    line: int  # its number; 0: there is none
    encoding: str | None = None  # as the user has named it


def find_header(
    path: Path, accepts: Callable[[Sequence[str]], bool], encoding: str | None = None
) -> Header | None:
    """Return the first line whose names ``accepts`` recognises, or None."""
    lines = first_lines(path, HEADER_LINES, encoding)
    delimiters = possible_separators(lines)
    for number, line in enumerate(lines, start=1):
        for delimiter in delimiters:
            written = tuple(cells_of(line, delimiter))
            names = tuple(map(normalised, written))
            if len(names) > 1 and accepts(names):
                return Header(names, written, delimiter, number, encoding)
    return None


def cells_of(line: str, delimiter: str) -> list[str]:
    """Return the cells of one line."""
    try:
        return next(csv.reader([line.strip("\r\n")], delimiter=delimiter, skipinitialspace=True))
    except csv.Error, StopIteration:
        return []


def normalised(name: str) -> str:
    return " ".join(name.casefold().split())


def rows(path: Path, source: str, header: Header) -> Iterator[tuple[int, list[str]]]:
    """Yield the rows after ``header`` with their line numbers, without empty ones."""
    if not is_embedded():  # the library reads only traces, whose cells are short
        csv.field_size_limit(_LONGEST_CELL)
    with open_lines(path, header.encoding) as file:
        lines = islice(file, header.line, None)
        reader = csv.reader(lines, delimiter=header.delimiter, skipinitialspace=True)
        try:
            for row in reader:
                if row and (row[0] or any(map(str.strip, row))):
                    yield header.line + reader.line_num, row
        except (csv.Error, OSError) as error:
            place = header.line + reader.line_num
            raise InvalidInput(f"{source}, line {place}: cannot be read: {error}") from None


def all_rows(lines: Iterable[str], source: str) -> Iterator[list[str]]:
    """Yield all rows in the ``lines`` of a table whose header is not known, also empty ones.

    Raises ``InvalidInput``.
    """
    rest = iter(lines)
    head = list(islice(rest, _COUNTED_LINES))
    named = named_separator(head)
    if named:
        head[0] = "\n"  # an empty row in its place lets the others keep their numbers
    csv.field_size_limit(_LONGEST_CELL)
    try:
        yield from csv.reader(chain(head, rest), delimiter=named or likeliest_separator(head))
    except UnicodeDecodeError:  # open_text reports it, with its line
        raise
    except (csv.Error, ValueError) as error:
        raise InvalidInput(f"{source} is not a CSV file: {error}; export it again") from None


def place_of(source: str, line: int, header: Header, column: int) -> str:
    """Return the place of a cell, for messages."""
    if column < len(header.written) and header.line:
        return f"{source}, line {line}, column {header.written[column].strip()!r}"
    return f"{source}, line {line}, column {column + 1}"
