"""Copies and archives of folders that foreign programs have written. All raise ``OSError``.

Modes, times and links stay; links are never followed. Sockets are left out.
"""

from __future__ import annotations

import errno
import os
import shutil
import stat
import tarfile
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from cluster.system.files import remove_folder
from fusion.units import format_size

#: Space that a copy leaves free: the datacenter stands still on a disk with half of it.
RESERVE_BYTES = 64 << 20


def check_room(folder: Path, needed_bytes: int) -> None:
    """Raise ``OSError`` if a copy into ``folder`` would fill its disk."""
    free = shutil.disk_usage(folder).free
    if free < (needed := needed_bytes + RESERVE_BYTES):
        sizes = f"{format_size(free)} free, {format_size(needed)} needed"
        raise OSError(errno.ENOSPC, f"the disk is full: {sizes}")


def size_of(path: Path, *, with_holes: bool = False) -> int:
    """Return the bytes of all files at ``path``, which may be changing."""
    with suppress(FileNotFoundError):
        status = path.lstat()
        if stat.S_ISDIR(status.st_mode):
            return sum(size_of(each, with_holes=with_holes) for each in path.iterdir())
        return status.st_size if with_holes else 512 * status.st_blocks
    return 0


def copy_folder(source: Path, target: Path) -> None:
    """Copy ``source`` to the new ``target``, which appears whole or not at all."""
    draft = target.with_name(f".{target.name}.new")
    target.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    remove_folder(draft)
    check_room(target.parent, size_of(source))
    try:
        _copy(source, draft, {})
        draft.rename(target)
    finally:
        remove_folder(draft)


def pack(folder: Path, names: Iterable[str], archive: Path) -> None:
    """Write the entries of ``folder`` with these names, as far as they exist, to ``archive``."""

    def without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid = entry.gid = 0
        entry.uname = entry.gname = ""
        return entry

    present = [name for name in names if (folder / name).exists()]
    check_room(archive.parent, sum(size_of(folder / name, with_holes=True) for name in present))
    with tarfile.open(archive, "w") as opened:
        for name in present:
            opened.add(folder / name, name, filter=without_owner)


def unpack(archive: Path, folder: Path) -> None:
    """Make ``folder`` from an ``archive`` of ``pack``, whose programs the user trusts."""
    folder.mkdir(mode=0o700, parents=True)
    check_room(folder, archive.stat().st_size)
    with tarfile.open(archive) as opened:
        opened.extraction_filter = lambda entry, _: entry  # the others change modes and links
        opened.extractall(folder)


def _copy(source: Path, target: Path, linked: dict[int, Path]) -> None:
    status = source.lstat()
    if stat.S_ISDIR(status.st_mode):
        target.mkdir()
        for each in source.iterdir():
            _copy(each, target / each.name, linked)
    elif stat.S_ISLNK(status.st_mode):
        target.symlink_to(source.readlink())
    elif stat.S_ISFIFO(status.st_mode):
        os.mkfifo(target)
    elif not stat.S_ISREG(status.st_mode):
        return
    elif (first := linked.setdefault(status.st_ino, target)) != target:
        target.hardlink_to(first)
    else:
        _copy_content(source, target, status.st_size)
    shutil.copystat(source, target, follow_symlinks=False)


def _copy_content(source: Path, target: Path, size: int) -> None:
    """Copy a file without filling its holes."""
    with source.open("rb", buffering=0) as old, target.open("wb", buffering=0) as new:
        at = 0
        while at < size:
            try:
                at = old.seek(at, os.SEEK_DATA)
            except OSError as error:
                if error.errno != errno.ENXIO:
                    raise
                break
            count = old.seek(at, os.SEEK_HOLE) - at
            new.seek(at)
            at += os.sendfile(new.fileno(), old.fileno(), at, count) or size
        new.truncate(size)
