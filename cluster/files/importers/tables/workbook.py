"""Reader of workbooks."""

from __future__ import annotations

import io
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from inspect import signature
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster.files.importers.tables.archives import (
    archived_files,
    base_name,
    only_workbook,
    unpacked,
)
from cluster.files.importers.tables.limits import (
    MAX_CELLS,
    MAX_FILE_BYTES,
    MAX_ROWS,
    check_extent,
    too_far,
)
from cluster.files.importers.tables.table import Sheet, letters
from cluster.files.yaml_text import escaped
from fusion.errors import InvalidInput

if TYPE_CHECKING:
    from python_calamine import CalamineSheet, CalamineWorkbook

#: Beginnings of files: packed XML, and the older format, which also holds encrypted workbooks.
_PACKED, _OLDER = b"PK\x03\x04", b"\xd0\xcf\x11\xe0"

#: First and last cell of a range, by row and column from 0.
type Range = tuple[tuple[int, int], tuple[int, int]]


def is_workbook(path: Path) -> bool:
    """Return whether the file at ``path`` begins as a workbook does. Raises ``OSError``."""
    with path.open("rb") as file:
        return file.read(len(_PACKED)) in (_PACKED, _OLDER)


class Workbook:
    """Workbook at ``path``, which may be zipped. Raises ``InvalidInput`` if it cannot be read."""

    def __init__(self, path: Path) -> None:
        from python_calamine import CalamineWorkbook

        if path.stat().st_size > MAX_FILE_BYTES:
            raise InvalidInput(f"{path} is too large; the limit is {MAX_FILE_BYTES >> 20} MiB")
        self._title, content = _title_and_content(path)
        with _reported(self._title):
            check_extent(io.BytesIO(content), self._title)
            # From a path, the reader would trust the ending of the name.
            self._workbook = CalamineWorkbook.from_filelike(_repacked(content))
            self.names: list[str] = self._workbook.sheet_names

    def sheets(self, names: Sequence[str]) -> list[Sheet]:
        """Return the sheets with these names."""
        found, cells = [], 0
        with _reported(self._title):
            for name in names:
                sheet = _with_merged_cells(self._workbook, name)
                row, column = sheet.end or (0, 0)
                cells += (row + 1) * (column + 1)
                if row >= MAX_ROWS or cells > MAX_CELLS:
                    raise too_far(f"{self._title}, {name}", f"{letters(column)}{row + 1}")
                found.append(_sheet(sheet, name))
        return found


def _title_and_content(path: Path) -> tuple[str, bytes]:
    """Return the workbook at ``path`` or in the archive there, after its name in messages."""
    names = archived_files(path)
    if names is None:
        return str(path), path.read_bytes()
    name = only_workbook(path, names)
    return f"{escaped(base_name(name))} in {path}", unpacked(path, [name])[0]


def _repacked(content: bytes) -> io.BytesIO:
    """Return a workbook whose extent is checked, in a new container if it is packed.

    The reader rejects harmless irregularities, such as a time that a document server has patched.
    """
    if not content.startswith(_PACKED):
        return io.BytesIO(content)
    packed = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(content)) as old, zipfile.ZipFile(packed, "w") as new:
        for name in dict.fromkeys(old.namelist()):
            new.writestr(zipfile.ZipInfo(name), old.read(name))
    packed.seek(0)
    return packed


def _with_merged_cells(workbook: CalamineWorkbook, name: str) -> CalamineSheet:
    """Return a sheet. Since version 0.12, python-calamine has to be asked for its merged cells."""
    read: Callable[..., CalamineSheet] = workbook.get_sheet_by_name
    if "load_merged_cells" in signature(read).parameters:
        return read(name, load_merged_cells=True)
    return read(name)


def _sheet(sheet: CalamineSheet, name: str) -> Sheet:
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
def _reported(title: str) -> Iterator[None]:
    """Convert errors of the reader to sentences."""
    from python_calamine import CalamineError, PasswordError

    try:
        yield
    except PasswordError:
        raise InvalidInput(
            f"{title} is password-protected; save a copy without a password, and import that"
        ) from None
    except (CalamineError, zipfile.BadZipFile, zlib.error) as error:
        raise InvalidInput(
            f"{title} is not a complete workbook ({error}); open it in a spreadsheet program and "
            "save it again, or export it again"
        ) from None
