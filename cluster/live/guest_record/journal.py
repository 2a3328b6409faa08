"""Journals of the guest record: files with one entry in each line.

The journal of a process begins with a header, which the process rewrites several times a second.
Its last instant dates a death or a hang, whatever has caused it. A *sealed* journal has that as an
entry in place of the header, so that it can be read on any machine.
"""

from __future__ import annotations

import json
import math
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from cluster.files.guest_record import entry_from_line, entry_to_line
from cluster.live.run import process_table
from cluster.live.run.machine import process_space
from cluster.live.run.run_state import RecordedProcess
from fusion.availability.guest_record.entries import DownCause, Entry, ProcessChange, RecordGap

FOLDER = "guest-record"
ENDING = ".journal"

#: Pattern of the journals in the folder of a run.
JOURNALS = f"{FOLDER}/*{ENDING}"

#: First line of a sealed journal.
SEALED = b"sealed\n"

HEADER_BYTES = 256


class Header(NamedTuple):
    """Identity of a process, its last sign of life, and the size that its journal then had."""

    pid: int
    started: str
    space: str
    alive_s: float
    size_bytes: int

    def to_line(self) -> bytes:
        return json.dumps(self).encode().ljust(HEADER_BYTES - 1) + b"\n"

    @staticmethod
    def from_line(line: bytes) -> Header:
        """Return the header in the first line of a journal. Raises ``ValueError``."""
        match json.loads(line):
            case [int(pid), str(started), str(space), alive_s, int(size_bytes)]:
                return Header(pid, started, space, alive_s, size_bytes)
        raise ValueError("not a journal header")


def note_injection(run: Path, process: RecordedProcess, cause: DownCause, at_s: float) -> None:
    """Write that a fault has just stopped or killed ``process``, if it has a journal.

    Its header would miss a short hang, and is too coarse at high speeds.
    """
    for file in (run / FOLDER).glob(f"*.{process.pid}.*{ENDING}"):
        with suppress(OSError, ValueError), file.open("a+b") as journal:  # the header remains
            journal.seek(0)
            header = Header.from_line(journal.readline())
            if (header.pid, header.started) == (process.pid, process.started):
                journal.write(entry_to_line(ProcessChange(at_s, file.stem, cause)))


def sealed(entries: list[Entry]) -> bytes:
    return SEALED + b"".join(map(entry_to_line, entries))


def read_journal(file: Path) -> list[Entry]:
    """Return the entries of a journal up to now, with a gap for those that it has lost."""
    damaged = f"the journal {file.name} is incomplete"
    try:
        content = file.read_bytes()
        header = None if content.startswith(SEALED) else Header.from_line(content[:HEADER_BYTES])
    except OSError, ValueError:
        return [RecordGap(-math.inf, math.inf, damaged)]
    lines = content.split(b"\n")[1:-1]  # a line without its end is still being written
    entries = _readable_entries(lines)
    is_short = header is not None and len(content) < header.size_bytes
    last_s = entries[-1].at_s if entries else -math.inf
    ended_s = math.inf
    if header is not None and (cause := _standstill_of(header)):
        at_s = max(header.alive_s, last_s)
        ended_s = at_s if cause is DownCause.HOST_DEAD else math.inf
        end: list[Entry] = [ProcessChange(at_s, file.stem, cause)]
    else:
        end = []
    if is_short or len(entries) < len(lines):
        entries.append(RecordGap(last_s, ended_s, damaged))
    return entries + end


def _readable_entries(lines: list[bytes]) -> list[Entry]:
    """Return the entries before the first damaged line."""
    entries: list[Entry] = []
    with suppress(ValueError):
        for entry in map(entry_from_line, lines):
            # A fault is dated when it is ordered, and its victim may still write after that.
            is_early = bool(entries) and entry.at_s < entries[-1].at_s
            entries.append(entry._replace(at_s=entries[-1].at_s) if is_early else entry)
    return entries


def _standstill_of(header: Header) -> DownCause | None:
    """Return whether the process of a journal is dead or hangs; None if it runs."""
    process = RecordedProcess(header.pid, header.started, "")
    has_restarted = header.space != process_space()  # the machine, or its container
    if has_restarted or not process_table.alive(process):
        return DownCause.HOST_DEAD
    return DownCause.HOST_HANG if process_table.stopped(process) else None
