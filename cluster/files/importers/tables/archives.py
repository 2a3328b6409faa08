"""Zip archives in which people mail an export: a workbook, or a folder of CSV files."""

from __future__ import annotations

import io
import lzma
import shutil
import zipfile
import zlib
from collections.abc import Sequence
from pathlib import Path, PurePosixPath

from cluster.files.importers.tables.limits import MAX_FILE_BYTES
from fusion.base.names import some_of
from fusion.errors import InvalidInput

_WORKBOOKS = (".xlsx", ".xlsm", ".xlsb", ".xls", ".ods")
#: Beginnings of the parts of a workbook, which is a zip archive itself.
_WORKBOOK_PARTS = ("xl/", "content.xml")
#: Beginnings of files that macOS and Excel leave beside the real ones.
_SIDE_FILES = (".", "~$")
_DAMAGE = (zipfile.BadZipFile, zlib.error, lzma.LZMAError, EOFError)


def archived_files(path: Path) -> list[str] | None:
    """Return the files in the archive at ``path``; None if it is a workbook, or no archive.

    Raises ``InvalidInput`` if it is named as an archive and is damaged.
    """
    try:
        with zipfile.ZipFile(path) as archive:
            names = [entry.filename for entry in archive.infolist() if not entry.is_dir()]
    except _DAMAGE as error:
        if path.suffix.lower() == ".zip":
            raise _damaged(path, error) from None
        return None
    if any(name.lower().startswith(_WORKBOOK_PARTS) for name in names):
        return None
    return [name for name in dict.fromkeys(names) if not base_name(name).startswith(_SIDE_FILES)]


def base_name(name: str) -> str:
    """Return the name of an archived file without its folders, also those of Windows."""
    return PurePosixPath(name.replace("\\", "/")).name


def workbooks_among(names: Sequence[str]) -> list[str]:
    """Return those of the ``names`` that end as workbooks do."""
    return [name for name in names if name.lower().endswith(_WORKBOOKS)]


def only_workbook(path: Path, names: Sequence[str]) -> str:
    """Return the workbook among the ``names`` in an archive. Raises ``InvalidInput``."""
    workbooks = workbooks_among(names)
    if len(workbooks) == 1:
        return workbooks[0]
    if workbooks:
        raise InvalidInput(
            f"{path} contains several workbooks ({some_of(workbooks)}); unpack it, and specify "
            "one of them"
        )
    if any(name.lower().endswith(".csv") for name in names):
        raise InvalidInput(f"{path} is a zipped folder; unpack it, and specify the folder")
    raise InvalidInput(
        f"{path} doesn't contain a workbook; unpack it, and specify the file you need"
    )


def unpacked(path: Path, names: Sequence[str]) -> list[bytes]:
    """Return the content of some files in an archive. Raises ``InvalidInput``."""
    try:
        with zipfile.ZipFile(path) as archive:
            size_bytes = sum(archive.getinfo(name).file_size for name in names)
            if size_bytes > MAX_FILE_BYTES:
                raise InvalidInput(
                    f"{path} is too large: it unpacks to {size_bytes >> 20:,} MiB, and the limit "
                    f"is {MAX_FILE_BYTES >> 20} MiB"
                )
            return [_content(archive, name) for name in names]
    except _DAMAGE as error:
        raise _damaged(path, error) from None
    except RuntimeError:  # also for a method of compression that Python lacks
        raise InvalidInput(
            f"{path} is password-protected or uses unsupported compression; unpack it, and "
            "specify the unpacked file"
        ) from None


def _content(archive: zipfile.ZipFile, name: str) -> bytes:
    content = io.BytesIO()
    with archive.open(name) as stream:
        shutil.copyfileobj(stream, content)  # in blocks, since its stated size may be wrong
    return content.getvalue()


def _damaged(path: Path, error: Exception) -> InvalidInput:
    return InvalidInput(f"{path} cannot be unpacked: {error}; copy it again")
