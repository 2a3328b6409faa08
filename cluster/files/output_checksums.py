"""Checksums of the files that commands wrote, in a hidden folder beside them.

Each file has its own list, so commands that write to one folder at the same time need no lock.
"""

from __future__ import annotations

import hashlib
from pathlib import Path

FOLDER = ".fusion-checksums"


def list_of(file: Path) -> Path:
    """Return where the checksums of ``file`` are."""
    return file.parent / FOLDER / f".{file.name}.sha256"


def has_any(pattern: Path, folder: Path) -> bool:
    """Return whether a command wrote a file to ``folder`` whose path fits ``pattern``."""
    return any(folder.glob(str(list_of(pattern))))


def of_content(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def of_file(file: Path) -> str:
    with file.open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


def matches(file: Path) -> bool:
    """Return whether ``file`` is as a command wrote it."""
    listed = list_of(file)
    return listed.is_file() and of_file(file).encode() in listed.read_bytes().split()
