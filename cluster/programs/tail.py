"""Readers that follow the logs of programs, and the form of their text for people."""

from __future__ import annotations

import json
import os
import re
from contextlib import suppress
from pathlib import Path

from cluster.programs.logs import Entry, older_file

_COLOURS = re.compile(r"\x1b\[[0-9;]*m")


def printable(text: str) -> str:
    """Return ``text`` without colours; other characters that control terminals are escaped."""
    if text.isprintable():
        return text
    plain = _COLOURS.sub("", text)
    return "".join(it if it.isprintable() or it == "\t" else ascii(it)[1:-1] for it in plain)


class LogTail:
    """Reads each entry of a bounded log once, also while the log is rotated."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._place = (0, b"", 0)  # inode and beginning of the last file, and the bytes read of it

    def read(self, most_bytes: int | None = None) -> list[Entry]:
        """Return the new entries; with ``most_bytes``, only those at the end of each file."""
        with _Opened(self._file) as newer, _Opened(older_file(self._file)) as older:
            # After a rotation between the two, both are the same file.
            files = [it for it in (older, newer) if it.identity]
            known = [at for at, it in enumerate(files) if it.identity == self._place[:2]]
            entries: list[Entry] = []
            for file in files[known[0] if known else 0 :]:
                assert file.identity is not None
                start = self._place[2] if file.identity == self._place[:2] else 0
                lines, end = file.lines(start, most_bytes)
                self._place = (*file.identity, end)
                for line in lines:
                    with suppress(ValueError):  # it was cut, or the disk was full
                        entries.append(json.loads(line))
        return entries


class _Opened:
    """A file of a log. It has no ``identity`` until its first line is complete."""

    def __init__(self, file: Path) -> None:
        self.identity: tuple[int, bytes] | None = None
        try:
            self._file = file.open("rb")
        except FileNotFoundError:
            return
        # The inode alone does not do: that of a replaced file is used again.
        if (first := self._file.readline()).endswith(b"\n"):
            self.identity = os.fstat(self._file.fileno()).st_ino, first

    def lines(self, start: int, most_bytes: int | None) -> tuple[list[bytes], int]:
        """Return the complete lines from the offset ``start`` on, and the offset after them."""
        size = self._file.seek(0, os.SEEK_END)
        first = start if most_bytes is None else max(start, size - most_bytes)
        self._file.seek(first)
        data = self._file.read(size - first)
        *lines, rest = data.split(b"\n")
        return lines[first > start :], size - len(rest)

    def __enter__(self) -> _Opened:
        return self

    def __exit__(self, *_: object) -> None:
        if hasattr(self, "_file"):
            self._file.close()
