"""Reader of workbooks."""

from __future__ import annotations

import io
import re
import zipfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeAlias

from cluster.files.importers.tables.table import Sheet, letters
from fusion.errors import InvalidInput

if TYPE_CHECKING:
    from python_calamine import CalamineWorkbook

#: Limits of a file, of its unpacked content, and of a sheet.
MAX_FILE_BYTES = 256 << 20
MAX_CONTENT_BYTES = 2 << 30
MAX_ROWS = 200_000
MAX_COLUMNS = 702  # to ZZ

#: Beginnings of files: packed XML, and the older format, which also holds encrypted workbooks.
_PACKED, _OLDER = b"PK\x03\x04", b"\xd0\xcf\x11\xe0"

#: First and last cell of a range, by row and column from 0.
Range: TypeAlias = tuple[tuple[int, int], tuple[int, int]]

_SHEET = re.compile(r"xl/worksheets/[^/]*\.xml")
_FILLED = rb'<(?:\w+:)?c [^>]*?r="([A-Z]+)([0-9]+)"[^>]*[^/>]>'
_FAR_COLUMN = re.compile(_FILLED.replace(b"[A-Z]+", b"[A-Z]{3}"))
_CELL = re.compile(_FILLED)
#: End of a sheet that surely has its last cell.
_LAST_BYTES = 1 << 16


def is_workbook(beginning: bytes) -> bool:
    """Return whether a file with this ``beginning`` can be a workbook."""
    return beginning.startswith((_PACKED, _OLDER))


class Workbook:
    """Workbook at ``path``. Raises ``InvalidInput`` if it cannot be read."""

    def __init__(self, path: Path) -> None:
        from python_calamine import CalamineWorkbook

        if path.stat().st_size > MAX_FILE_BYTES:
            raise InvalidInput(f"{path} is too large; at most {MAX_FILE_BYTES >> 20} MiB are read")
        self._path = path
        with _reported(path):
            _check_extent(path)
            # From a path, the reader would trust the ending of the name.
            self._workbook = CalamineWorkbook.from_filelike(io.BytesIO(path.read_bytes()))
            self.names: list[str] = self._workbook.sheet_names

    def sheets(self, names: Sequence[str]) -> list[Sheet]:
        """Return the sheets with these names."""
        with _reported(self._path):
            return [_sheet(self._workbook, name) for name in names]


def _sheet(workbook: CalamineWorkbook, name: str) -> Sheet:
    sheet = workbook.get_sheet_by_name(name)
    rows: list[list[Any]] = sheet.to_python(skip_empty_area=False)
    merged = sheet.merged_cell_ranges
    return Sheet(name, _unmerged(rows, merged) if merged else rows)


def _unmerged(rows: list[list[Any]], merged: Iterable[Range]) -> list[list[Any]]:
    """Return ``rows`` where each of several merged ones has the value that they share.

    Titles that span columns stay in the first one, and empty rows stay empty.
    """
    filled = [any(value not in ("", None) for value in row) for row in rows]
    for (first, column), (last, _) in merged:
        for number in range(first + 1, min(last + 1, len(rows))):
            if filled[number] and column < len(rows[number]):
                rows[number][column] = rows[first][column]
    return rows


@contextmanager
def _reported(path: Path) -> Iterator[None]:
    """Convert errors of the reader to sentences."""
    from python_calamine import CalamineError, PasswordError

    try:
        yield
    except PasswordError:
        raise InvalidInput(
            f"{path} is protected with a password; save it without one, and import that"
        ) from None
    except (CalamineError, zipfile.BadZipFile) as error:
        raise InvalidInput(
            f"{path} is not a complete workbook ({error}); open it in a spreadsheet and save it "
            "again, or export it again"
        ) from None


def _check_extent(path: Path) -> None:
    """Refuse workbooks that would take too much memory: each cell up to the last one takes some."""
    if not zipfile.is_zipfile(path):
        return
    with zipfile.ZipFile(path) as archive:
        entries = archive.infolist()
        if any(entry.filename.lower().endswith(".csv") for entry in entries):
            raise InvalidInput(f"{path} is a packed folder; unpack it, and name the folder")
        if sum(entry.file_size for entry in entries) > MAX_CONTENT_BYTES:
            raise InvalidInput(
                f"{path} is too large; at most {MAX_CONTENT_BYTES >> 30} GiB are unpacked"
            )
        for entry in entries:
            if _SHEET.fullmatch(entry.filename):
                _check_cells(path, archive.read(entry))


def _check_cells(path: Path, content: bytes) -> None:
    far = _FAR_COLUMN.search(content)
    last = far or next(reversed(list(_CELL.finditer(content[-_LAST_BYTES:]))), None)
    if last is None or (far is None and int(last[2]) <= MAX_ROWS):
        return
    cell = f"{last[1].decode()}{last[2].decode()}"
    raise InvalidInput(
        f"{path}: the cell {cell} is too far out; sheets have at most {MAX_ROWS:,} rows, and "
        f"columns up to {letters(MAX_COLUMNS - 1)}. Delete it, if it is there by mistake"
    )
