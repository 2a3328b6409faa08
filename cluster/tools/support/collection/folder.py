"""Folder of a collection, through which everything passes without secrets, and its archive."""

from __future__ import annotations

import json
import math
import shutil
import tarfile
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from itertools import islice
from pathlib import Path
from typing import Any, BinaryIO

from cluster.files.output_files import Unwritten, reported
from cluster.live.run.permissions import create_private
from cluster.tools.support.collection.redaction import Redaction
from fusion.errors import Refused

LOGS, BLACK_BOXES, STATE = PARTS = ("logs", "black-boxes", "state")

_ROWS_AT_ONCE = 5000

_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False).encode


class Folder:
    """Files of a collection. Those of other ``parts`` than the given ones are dropped."""

    def __init__(self, path: Path, redaction: Redaction, parts: Iterable[str] = PARTS) -> None:
        self.path = path
        self.redaction = redaction
        self.parts = tuple(parts)
        #: Parties and files, each with the reason why the collection lacks it.
        self.missing: list[tuple[str, str]] = []

    def miss(self, what: str, why: object) -> None:
        self.missing.append((what, getattr(why, "strerror", None) or str(why)))

    @contextmanager
    def attempt(self, what: str) -> Iterator[None]:
        """Go on after any error in the block: files can be damaged in ways that nobody expects."""
        try:
            yield
        except Unwritten:
            raise
        except Exception as error:
            self.miss(what, f"cannot be read completely ({type(error).__name__}: {error})")

    def clean(self, text: str) -> str:
        """Return ``text`` without secrets."""
        self.redaction.learn(text.encode(errors="replace"))
        return self.redaction.text(text)

    def write_text(self, name: str, text: str) -> None:
        if self._is_wanted(name):
            self._append(name, self.clean(text))

    def write_document(self, name: str, value: Any, *, form: str = "{}") -> None:
        """Write ``value`` as JSON, in place of the braces in ``form``."""
        if self._is_wanted(name):
            (clean,) = self.redaction.documents([value])
            self._append(name, form.replace("{}", _in_lines(clean)) + "\n")

    def write_rows(self, name: str, rows: Iterable[Any]) -> None:
        """Write one JSON document a line; without rows, there is no file."""
        left = iter(rows)
        while self._is_wanted(name) and (some := list(islice(left, _ROWS_AT_ONCE))):
            self._append(name, "".join(f"{_json(row)}\n" for row in self.redaction.documents(some)))

    def _is_wanted(self, name: str) -> bool:
        return "/" not in name or name.partition("/")[0] in self.parts

    def _append(self, name: str, text: str) -> None:
        file = self.path / name
        with reported(self.path.parent.parent):
            for parent in reversed(Path(name).parents):
                (self.path / parent).mkdir(mode=0o700, exist_ok=True)
            create_private(file)
            with file.open("a", encoding="utf-8", errors="backslashreplace") as opened:
                opened.write(text)


def _json(value: Any) -> str:
    try:
        return _encode(value)
    except ValueError:  # JSON has no infinite numbers
        return _encode(_finite(value))


def _in_lines(value: Any, margin: str = "\n") -> str:
    """Return JSON with a line for each key, and for each object in a list."""
    inner = f"{margin}  "
    if value and isinstance(value, dict):
        lines = (f"{_json(key)}: {_in_lines(item, inner)}" for key, item in value.items())
        return f"{{{inner}{f',{inner}'.join(lines)}{margin}}}"
    if value and isinstance(value, list) and isinstance(value[0], dict):
        return f"[{inner}{f',{inner}'.join(map(_json, value))}{margin}]"
    return _json(value)


def _finite(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _finite(item) for key, item in value.items()}
    if isinstance(value, list):
        return list(map(_finite, value))
    return str(value) if isinstance(value, float) and not math.isfinite(value) else value


def archive_of(folder: Path) -> Path:
    return folder.with_name(f"{folder.name}.tar.gz")


def is_free(folder: Path) -> bool:
    """Return whether a collection in ``folder`` would replace nothing."""
    empty = folder.is_dir() and not any(folder.iterdir())
    return (empty or not folder.exists()) and not archive_of(folder).exists()


@contextmanager
def packed(target: Path) -> Iterator[Path]:
    """Yield a folder that becomes ``target``, with an archive beside it, at the end of the block.

    After an error or Ctrl-C, neither exists. Raises ``Refused`` or ``Unwritten``.
    """
    with reported(target):
        if not is_free(target):
            raise Refused(f"--out: {target} or its archive already exists; choose a new folder")
        target.parent.mkdir(parents=True, exist_ok=True)
        hidden = Path(tempfile.mkdtemp(prefix=".fusion-", suffix=".part", dir=target.parent))
    try:
        folder = hidden / target.name
        with reported(target):
            folder.mkdir(mode=0o700)
        yield folder
        with reported(target):
            create_private(archive_of(folder))
            with archive_of(folder).open("wb") as stream:
                _pack(folder, stream)
            _move(folder, target)
            archive_of(folder).rename(archive_of(target))
    finally:
        shutil.rmtree(hidden, ignore_errors=True)


def _move(folder: Path, target: Path) -> None:
    if not target.exists():
        folder.rename(target)
        return
    for entry in folder.iterdir():  # it may be the current folder of a shell, or a mount point
        shutil.move(entry, target)


def _pack(folder: Path, stream: BinaryIO) -> None:
    def without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        return entry

    with tarfile.open(fileobj=stream, mode="w:gz", compresslevel=3) as archive:
        archive.add(folder, folder.name, filter=without_owner)
