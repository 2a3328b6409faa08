"""Bounded logs of JSON lines, each with an instant of emulated time in ``at_s``."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

#: Size at which a file becomes the older one of the two that are kept.
MOST_BYTES = 4 << 20

Entry = dict[str, Any]


def older_file(file: Path) -> Path:
    return file.with_name(f"{file.name}.1")


class BoundedLog:
    """Writer of a log. On a full disk, entries are lost, and the programs go on."""

    def __init__(self, file: Path) -> None:
        self.file = file
        file.parent.mkdir(parents=True, exist_ok=True)

    def write(self, entries: Sequence[Mapping[str, Any]]) -> None:
        with suppress(OSError):
            with self.file.open("a", encoding="utf-8") as opened:
                opened.writelines(f"{json.dumps(entry)}\n" for entry in entries)
                is_full = opened.tell() >= MOST_BYTES
            if is_full:
                self.file.replace(older_file(self.file))


def read_log(file: Path) -> Iterator[Entry]:
    """Yield the entries that are kept, the oldest first. Their texts are not escaped."""
    for each in (older_file(file), file):
        with suppress(FileNotFoundError), each.open(encoding="utf-8") as opened:
            for line in opened:
                with suppress(ValueError):  # it is being written, or the disk was full
                    yield json.loads(line)
