"""Permissions of the files of runs, some of which have passwords, keys and other secrets."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

#: Mask of the launcher and all that it starts: only their user can read what they write.
PRIVATE_UMASK = 0o077

_OWNER_ONLY = 0o700


def create_private(file: Path) -> None:
    """Create ``file`` if necessary, and make it readable for its owner only.

    One that exists is not opened: closing it would drop all locks that this process has on it.
    """
    with suppress(FileExistsError):
        os.close(os.open(file, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o600))
    make_private(file)


def write_private(file: Path, text: str) -> None:
    """Write a file for its owner only; commands have the umask of their user."""
    descriptor = os.open(file, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    with os.fdopen(descriptor, "wb") as opened:
        opened.write(text.encode())


def make_private(file: Path) -> None:
    """Withdraw all permissions on a file or folder from others than its owner, if it exists."""
    with suppress(OSError):  # it has another owner, or was removed meanwhile
        file.chmod(file.stat().st_mode & _OWNER_ONLY)


def protect_runs(datacenter: Path) -> None:
    """Make the folder of a datacenter private, with all files of its runs."""
    make_private(datacenter)
    for file in datacenter.rglob("*"):
        if not file.is_symlink():
            make_private(file)
