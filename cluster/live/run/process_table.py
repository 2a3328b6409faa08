"""Processes of this machine, identified by pid and start time, and signals to them.

A process that cannot be inspected counts as alive, so that its state stays. It gets no signals,
since its pid may belong to a stranger by now.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable
from contextlib import suppress
from enum import Enum, auto

from cluster.live.run.run_state import RecordedProcess
from cluster.runtime import wall_clock
from cluster.system import signals
from cluster.system.process_errors import UnknownProcessError
from cluster.system.processes import ListedProcess, listed, look_up, status_of

_POLL_S = 0.05


class Presence(Enum):
    """State of a recorded process, as the system reports it."""

    RUNNING = auto()
    STOPPED = auto()
    ENDED = auto()
    UNKNOWN = auto()


def raylets() -> list[ListedProcess]:
    """Return the daemons of the Ray nodes on this machine."""
    return [each for each in listed() if each.program == "raylet"]


def identify(pid: int, what: str) -> RecordedProcess:
    """Return the identity of the running process ``pid``.

    Raises ``ProcessLookupError`` or ``UnknownProcessError``.
    """
    found = status_of(pid)
    if found is None:
        raise ProcessLookupError(f"process {pid} ({what}) has exited")
    return RecordedProcess(pid, found.started, what)


def myself(what: str) -> RecordedProcess:
    return identify(os.getpid(), what)


def presence_of(process: RecordedProcess) -> Presence:
    """Return the state of ``process``; a later process with the same pid does not count."""
    try:
        found = status_of(process.pid)
    except UnknownProcessError:
        return Presence.ENDED if process.is_of_earlier_boot else Presence.UNKNOWN
    if found is None or found.started != process.started:
        return Presence.ENDED
    return Presence.STOPPED if found.stopped else Presence.RUNNING


def alive(process: RecordedProcess) -> bool:
    """Return whether ``process`` runs, or may still run."""
    return presence_of(process) is not Presence.ENDED


def stopped(process: RecordedProcess) -> bool:
    """Return whether ``process`` is suspended (SIGSTOP)."""
    return presence_of(process) is Presence.STOPPED


def parent(process: RecordedProcess, program: str) -> RecordedProcess | None:
    """Return the parent of ``process``, if it runs ``program``."""
    child = look_up(process.pid)
    if child is None or child.started != process.started:
        return None
    found = look_up(child.parent)
    if found is None or found.program != program:
        return None
    return RecordedProcess(found.pid, found.started, program)


def send(process: RecordedProcess, number: int) -> None:
    """Send a signal to ``process`` if it is known to run."""
    if presence_of(process) in (Presence.RUNNING, Presence.STOPPED):
        with suppress(ProcessLookupError, UnknownProcessError):
            signals.send(process.pid, number)


def gone(processes: Iterable[RecordedProcess], within_s: float) -> bool:
    """Wait until all ``processes`` have ended; return False after ``within_s``."""
    deadline = wall_clock.monotonic() + within_s
    left = list(processes)
    while left := [process for process in left if alive(process)]:
        if wall_clock.monotonic() > deadline:
            return False
        wall_clock.sleep(_POLL_S)
    return True


def stop(process: RecordedProcess, grace_s: float) -> None:
    """Terminate ``process``, and kill it after ``grace_s``."""
    send(process, signals.TERMINATE)
    if not gone([process], grace_s):
        send(process, signals.KILL)
        gone([process], grace_s)


def stop_all(find: Callable[[], list[RecordedProcess]], grace_s: float) -> None:
    """End all processes that ``find`` returns, until it returns none.

    They are terminated first; those left after ``grace_s``, and new ones, are killed. Raises
    ``TimeoutError`` with the processes that could not be ended.
    """
    for process in find():
        send(process, signals.TERMINATE)
    ask_until = wall_clock.monotonic() + grace_s
    deadline = ask_until + 10.0
    while left := find():
        now = wall_clock.monotonic()
        if now > deadline:
            names = ", ".join(f"{process.what} ({process.pid})" for process in left)
            raise TimeoutError(f"cannot stop {names}")
        if now > ask_until:
            for process in left:
                send(process, signals.KILL)
        wall_clock.sleep(_POLL_S)
