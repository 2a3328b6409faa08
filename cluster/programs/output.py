"""Output of the processes of a VM, as lines in its log."""

from __future__ import annotations

import asyncio
import os
import time
import tty
from collections.abc import Callable, Sequence
from pathlib import Path

from cluster.programs.logs import BoundedLog, Entry
from cluster.runtime.hooks import Event

#: Longer lines are split.
LONGEST_LINE = 8192

#: Silence after which a line without an end is logged.
_UNFINISHED_S = 1.0

#: Lines that are kept of each second. More would make the supervisor late with pauses.
MOST_LINES_S = 5000


class Output:
    """Log with ``at_s`` and ``text`` for each line."""

    def __init__(self, file: Path, now: Callable[[], float]) -> None:
        #: Called with new entries.
        self.written = Event[[Sequence[Entry]]]()
        self._log = BoundedLog(file)
        self._now = now
        self._second = self._count = 0

    def open(self) -> int:
        """Return a descriptor for processes, whose lines are logged. The caller closes it.

        It is a terminal, since most programs hold back what they write to a pipe.
        """
        reading, writing = os.openpty()
        tty.setraw(writing)
        loop, rest = asyncio.get_running_loop(), b""
        unfinished: asyncio.TimerHandle | None = None

        def add_rest() -> None:
            nonlocal rest
            self.add([rest] if rest else [])
            rest = b""

        def read() -> None:
            nonlocal rest, unfinished
            try:
                chunk = os.read(reading, 1 << 16)
            except OSError:  # all writers have closed it
                chunk = b""
            *lines, rest = (rest + chunk).split(b"\n")
            self.add(lines)
            if unfinished is not None:
                unfinished.cancel()
            if not chunk or len(rest) > LONGEST_LINE:
                add_rest()
            elif rest:
                unfinished = loop.call_later(_UNFINISHED_S, add_rest)
            if not chunk:
                loop.remove_reader(reading)
                os.close(reading)

        loop.add_reader(reading, read)
        return writing

    def add(self, lines: Sequence[bytes]) -> None:
        if (second := int(time.monotonic())) != self._second:
            self._second, self._count = second, 0
        room, self._count = MOST_LINES_S - self._count, self._count + len(lines)
        if room < 0 or not lines:
            return
        texts = [
            line[start : start + LONGEST_LINE].decode(errors="replace").removesuffix("\r")
            for line in lines[:room]
            for start in range(0, len(line) or 1, LONGEST_LINE)
        ]
        if len(lines) > room:
            texts.append(f"[more than {MOST_LINES_S:,} lines in a second; the rest were dropped]")
        at_s = round(self._now(), 4)
        entries = [{"at_s": at_s, "text": text} for text in texts]
        self._log.write(entries)
        self.written(entries)
