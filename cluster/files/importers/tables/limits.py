"""Limits of workbooks, which are checked before the reader takes time and memory."""

from __future__ import annotations

import re
import zipfile
from pathlib import Path

from cluster.files.importers.tables.table import letters
from fusion.errors import InvalidInput

#: Limits of a file, and of its unpacked content, which is searched in a second or two.
MAX_FILE_BYTES = MAX_CONTENT_BYTES = 256 << 20
MAX_ROWS = 200_000
MAX_COLUMNS = 702  # to ZZ
#: Cells from A1 to the last row and column. Each takes 40 bytes, even an empty one.
MAX_CELLS = 10_000_000

_SHEET = re.compile(r"xl/worksheets/[^/]*\.xml")
#: Rest of the tag of a cell with content, from its column on.
_FILLED = rb' r="(%s)([0-9]{1,9})"[^>]{0,200}(?<!/)>'
_CELL = re.compile(_FILLED % b"[A-Z]+")
#: Text before the end of a cell that surely has its beginning.
_CELL_BYTES = 1 << 18


def check_extent(path: Path) -> None:
    """Raise ``InvalidInput`` if a packed workbook is past a limit."""
    if not zipfile.is_zipfile(path):
        return
    with zipfile.ZipFile(path) as archive:
        entries = archive.infolist()
        if any(entry.filename.lower().endswith(".csv") for entry in entries):
            raise InvalidInput(f"{path} is a packed folder; unpack it, and name the folder")
        size_bytes = sum(entry.file_size for entry in entries)
        if size_bytes > MAX_CONTENT_BYTES:
            raise InvalidInput(
                f"{path} is too large: it unpacks to {size_bytes >> 20:,} MiB, and at most "
                f"{MAX_CONTENT_BYTES >> 20} MiB are read; delete the sheets that are not needed, "
                "or export CSV files"
            )
        for entry in entries:
            # An entry that is larger than it states ends here, with a wrong checksum.
            with archive.open(entry) as stream:
                content = stream.read(entry.file_size + 1)
            if _SHEET.fullmatch(entry.filename):
                _check_cells(path, content)


def too_far(place: str, *cells: str) -> InvalidInput:
    """Return the error for one or two ``cells`` that make a sheet too large."""
    return InvalidInput(
        f"{place}: the cell {' or '.join(cells)} is too far out; sheets have at most {MAX_ROWS:,} "
        f"rows, columns up to {letters(MAX_COLUMNS - 1)}, and {MAX_CELLS:,} cells up to their last "
        "ones. Delete it, if it is there by mistake"
    )


def _check_cells(path: Path, content: bytes) -> None:
    end = content.rfind(b"</c>")
    if end < 0:
        end = content.rfind(b":c>")
    cells = _CELL.findall(content, max(end - _CELL_BYTES, 0), max(end, 0))
    if not cells:
        return
    last, rows = b"".join(cells[-1]).decode(), max(int(cells[-1][1]), 1)
    if rows > MAX_ROWS:
        raise too_far(str(path), last)
    pattern = re.compile(_FILLED % _columns_from(min(MAX_CELLS // rows, MAX_COLUMNS)))
    if pattern.fullmatch(f' r="{last}">'.encode()):
        raise too_far(str(path), last)
    if far := pattern.search(content):
        cell = (far[1] + far[2]).decode()
        raise too_far(str(path), *([cell] if len(far[1]) > len("ZZ") else [last, cell]))


def _columns_from(column: int) -> bytes:
    """Return a pattern for the letters of the columns from this one on, which has at least two."""
    first, second, *third = letters(column)
    later = "" if first == "Z" else f"|[{chr(ord(first) + 1)}-Z][A-Z]"
    return ("[A-Z]{3}" if third else f"[A-Z]{{3}}|{first}[{second}-Z]{later}").encode()
