"""Limits of workbooks, which are checked before the reader takes time and memory."""

from __future__ import annotations

import re
import zipfile
from collections.abc import Iterator
from typing import BinaryIO

import numpy as np

from cluster.files.importers.tables.table import letters
from fusion.errors import InvalidInput

#: Limits of a file, and of its unpacked content, which is searched in a second or two.
MAX_FILE_BYTES = MAX_CONTENT_BYTES = 256 << 20
MAX_ROWS = 200_000
MAX_COLUMNS = 702  # to ZZ
#: Cells from A1 to the last row and column. Each takes 40 bytes, even an empty one.
MAX_CELLS = 10_000_000

_SHEET = re.compile(r"xl/worksheets/[^/]*\.xml")
#: Tag of a cell with content, from its place on.
_CELL = re.compile(rb' r="([A-Z]+)([0-9]{1,9})"[^>]{0,200}(?<!/)>')
_BLOCK_BYTES, _LETTERS = 1 << 20, 26
#: Text before the end of a cell that surely has its beginning.
_CELL_BYTES = 1 << 18


def check_extent(file: BinaryIO, title: str) -> None:
    """Raise ``InvalidInput`` if a packed workbook is past a limit. ``title`` is its name."""
    if not zipfile.is_zipfile(file):
        return
    with zipfile.ZipFile(file) as archive:
        entries = archive.infolist()
        size_bytes = sum(entry.file_size for entry in entries)
        if size_bytes > MAX_CONTENT_BYTES:
            raise InvalidInput(
                f"{title} is too large: it unpacks to {size_bytes >> 20:,} MiB, and the limit is "
                f"{MAX_CONTENT_BYTES >> 20} MiB; delete the sheets you don't need, or export CSV "
                "files"
            )
        for entry in entries:
            # An entry that is larger than it states ends here, with a wrong checksum.
            content = bytearray()
            with archive.open(entry) as stream:
                while block := stream.read(_BLOCK_BYTES):
                    content += block
            if _SHEET.fullmatch(entry.filename):
                _check_cells(title, content)


def too_far(place: str, *cells: str) -> InvalidInput:
    """Return the error for one or two ``cells`` that make a sheet too large."""
    return InvalidInput(
        f"{place}: cell {' or '.join(cells)} is out of range; a sheet is limited to {MAX_ROWS:,} "
        f"rows, columns up to {letters(MAX_COLUMNS - 1)}, and {MAX_CELLS:,} cells in its used "
        "range. Delete the cell if it is there by accident"
    )


def _check_cells(title: str, content: bytearray) -> None:
    end = content.rfind(b"</c>")
    if end < 0:
        end = content.rfind(b":c>")
    cells = _CELL.findall(content, max(end - _CELL_BYTES, 0), max(end, 0))
    if not cells:
        return
    last, rows = b"".join(cells[-1]).decode(), max(int(cells[-1][1]), 1)
    if rows > MAX_ROWS:
        raise too_far(title, last)
    for place in _columns_from(content, min(MAX_CELLS // rows, MAX_COLUMNS)):
        if far := _CELL.match(content, place):
            cell = (far[1] + far[2]).decode()
            is_alone = len(far[1]) > len("ZZ") or int(far[2]) == rows
            raise too_far(title, *([cell] if is_alone else [last, cell]))


def _columns_from(content: bytearray, column: int) -> Iterator[int]:
    """Yield the places of attributes that may name a cell in this column, which has two letters, or
    in a later one. A regular expression takes seconds for millions of cells.
    """
    text = np.frombuffer(content, dtype=np.uint8)
    for start in range(0, len(text), _BLOCK_BYTES):
        block = text[start : start + _BLOCK_BYTES + len('="AAA')]
        signs = np.flatnonzero(block[: -len('="AAA')] == ord("="))
        first, second, third = (block[signs + shift] - np.uint8(ord("A")) for shift in (2, 3, 4))
        is_far = (third < _LETTERS) | ((first + 1.0) * _LETTERS + second >= column)
        found = signs[(first < _LETTERS) & (second < _LETTERS) & is_far]
        yield from (found + start - len(" r")).tolist()
