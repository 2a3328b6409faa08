"""Frames and tables of a state history in memory; frames are in chunks that can be read alone.

A chunk is deflated, and begins with a whole frame. The page asks for the chunks that it shows. What
the timeline needs of each frame, the numbers of VMs by display state, is in a list of its own.
"""

from __future__ import annotations

import zlib
from bisect import bisect_left
from collections import deque
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from cluster.telemetry.state_history.frames import Frame, coarser
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.states import VmDisplayState

#: Instants with which a row of a table is over.
ENDS = "ended", "cleared", "running"

#: Frames of a chunk.
CHUNK = 60

#: Loads of more VMs than these are kept in steps of 3 %: pages show them as colours only.
MANY = 5000

#: Decimal places of the instants in ``History.counts``.
_DIGITS = 3


@dataclass(slots=True)
class Chunk:
    """Frames from ``first_s`` to ``last_s``, deflated."""

    number: int
    first_s: float
    last_s: float
    data: bytes


class History:
    """The frames of the last ``kept_s``, in at most ``most_bytes``."""

    def __init__(self, hosts: int, kept_s: float = np.inf, most_bytes: float = np.inf) -> None:
        self._hosts = hosts
        self._kept_s = kept_s
        self._most_bytes = most_bytes
        self._chunks: deque[Chunk] = deque()
        self._bytes = 0
        self._open: list[bytes] = []
        self._first_s = 0.0
        self._before = Frame.empty(hosts)
        self._number = 0
        self.chunk_frames: float = CHUNK
        #: For each frame: its instant, and numbers of VMs by display state.
        self.counts: deque[list[float]] = deque()
        #: Instants at which a host's demand was higher than any before, each with that share.
        self.demand_peaks: list[list[float]] = []

    def add(self, frame: Frame) -> bytes:
        """Keep ``frame``; return it as its difference from the one before."""
        if len(self._open) == self.chunk_frames:
            self._close()
        if len(frame.vm_load) > MANY:
            frame = replace(frame, vm_load=coarser(frame.vm_load))
        whole = not self._open
        packed = self._packed(frame, self._before)
        if whole:
            self._first_s = frame.time_s
        self._open.append(self._packed(frame, Frame.empty(self._hosts)) if whole else packed)
        self._before = frame
        by_state = np.bincount(frame.vm_state, minlength=len(VmDisplayState)).tolist()
        self.counts.append([round(frame.time_s, _DIGITS), *by_state, int(frame.gap)])
        demand = int(frame.host_demand.max(initial=0)) / 100
        if not self.demand_peaks or demand > self.demand_peaks[-1][1]:
            self.demand_peaks.append([round(frame.time_s, _DIGITS), demand])
        self._trim(frame.time_s)
        return packed

    def present(self) -> bytes:
        """Return the last frame as a whole."""
        return self._packed(self._before, Frame.empty(self._hosts))

    def _packed(self, frame: Frame, before: Frame) -> bytes:
        return frame.packed(before, added=len(frame.host_state) - self._hosts)

    @property
    def first_s(self) -> float:
        """Instant of the oldest frame."""
        return self._chunks[0].first_s if self._chunks else self._first_s

    def index(self) -> list[list[float]]:
        """Return number, first and last instant of each chunk; the last one still grows."""
        last = [self._number, self._first_s, self._before.time_s]
        return [[each.number, each.first_s, each.last_s] for each in self._chunks] + [last]

    def chunk(self, number: int) -> bytes | None:
        """Return a chunk, deflated."""
        if number == self._number:
            return _deflated(self._open)
        first = self._chunks[0].number if self._chunks else 0
        there = 0 <= number - first < len(self._chunks)
        return self._chunks[number - first].data if there else None

    def release(self, number: int) -> None:
        """Forget the content of a chunk that is stored elsewhere."""
        for chunk in self._chunks:
            if chunk.number == number:
                self._bytes -= len(chunk.data)
                chunk.data = b""

    def _close(self) -> None:
        data = _deflated(self._open)
        self._chunks.append(Chunk(self._number, self._first_s, self._before.time_s, data))
        self._bytes += len(data)
        self._number += 1
        self._open = []

    def _trim(self, now_s: float) -> None:
        while self._chunks and (
            self._chunks[0].last_s < now_s - self._kept_s or self._bytes > self._most_bytes
        ):
            self._bytes -= len(self._chunks.popleft().data)
        first_s = round(self.first_s, _DIGITS)  # as in ``counts``, or its own row could be dropped
        while self.counts and self.counts[0][0] < first_s:
            self.counts.popleft()


class CurrentTables:
    """Present rows of all tables, for readers that have not received the earlier changes."""

    def __init__(self, most_rows: int = 20_000) -> None:
        self._most = most_rows
        self.tables: dict[str, dict[str, Any]] = {}
        self.logs: dict[str, list[Any]] = {}
        self.facts: dict[str, Any] = {}

    def apply(self, patch: Patch) -> None:
        for name, rows in patch.tables.items():
            table = self.tables.setdefault(name, {})
            for key, row in rows.items():
                if row is None:
                    table.pop(key, None)
                else:
                    table[key] = row
            if name != "vms":
                for key in list(table)[: max(0, len(table) - self._most)]:
                    del table[key]
        for name, added in patch.logs.items():
            log = self.logs.setdefault(name, [])
            log += added
            del log[: max(0, len(log) - self._most)]
        self.facts |= patch.facts

    def forget_before(self, time_s: float) -> None:
        """Drop rows that were over before ``time_s``, as pages do (``run.js``)."""
        for log in self.logs.values():
            del log[: bisect_left(log, time_s, key=lambda row: float(row[0]))]
        for table in self.tables.values():
            for key in [key for key, row in table.items() if _is_over(row, time_s)]:
                del table[key]

    def document(self) -> dict[str, Any]:
        return {"tables": self.tables, "logs": self.logs, "facts": self.facts}


def _is_over(row: Any, time_s: float) -> bool:
    ends = [row.get(end) for end in ENDS] if isinstance(row, dict) else []
    return any(isinstance(end, float) and end < time_s for end in ends)


def _deflated(frames: list[bytes]) -> bytes:
    packer = zlib.compressobj(6, zlib.DEFLATED, -15)
    return packer.compress(b"".join(frames)) + packer.flush()
