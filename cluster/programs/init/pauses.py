"""Pauses of all processes of a machine."""

from __future__ import annotations

import os
import signal
from contextlib import suppress

from cluster.programs import kernel


class Pauses:
    """SIGSTOP does not nest, so a pause notes the processes that the user has stopped before."""

    def __init__(self) -> None:
        self._stopped_before: set[int] = set()

    def begin(self) -> None:
        self._stopped_before = {pid for pid in _processes() if _state(pid, pid) == b"T"}
        send(-1, signal.SIGSTOP)
        # The kernel picks one thread to stop the others, and that one may wait in a sync.
        for pid in _processes():
            for thread in _threads(pid):
                with suppress(OSError):
                    kernel.signal_thread(pid, thread, signal.SIGSTOP)

    def end(self) -> None:
        for pid in {*_processes()} - self._stopped_before if self._stopped_before else [-1]:
            send(pid, signal.SIGCONT)


def executing_threads() -> set[int]:
    """Return the threads that are neither stopped nor dead."""
    return {it for pid in _processes() for it in _threads(pid) if _state(pid, it) not in b"TtZX"}


def send(pid: int, number: int) -> None:
    with suppress(ProcessLookupError):
        os.kill(pid, number)


def _processes() -> list[int]:
    return [int(name) for name in os.listdir("/proc") if name.isdecimal() and name != "1"]


def _threads(pid: int) -> list[int]:
    try:
        return [*map(int, os.listdir(f"/proc/{pid}/task"))]
    except OSError:
        return []


def _state(pid: int, thread: int) -> bytes:
    """Return the letter for the state of a thread; see proc(5)."""
    try:
        with open(f"/proc/{pid}/task/{thread}/stat", "rb", buffering=0) as file:
            return file.read(512).rpartition(b") ")[2][:1]
    except OSError:
        return b"X"
