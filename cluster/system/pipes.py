"""Child processes with a pipe for messages to and from their parent."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from multiprocessing import Pipe
from multiprocessing.connection import wait
from typing import Any

from cluster.system import signals
from cluster.system.children import Separation, start

if sys.platform == "win32":
    from multiprocessing.connection import PipeConnection as Connection
else:
    from multiprocessing.connection import Connection

__all__ = ["Connection", "pipe_to_parent", "readable", "send_whole", "start_with_pipe"]

#: Windows waits for at most 64 objects at once, and Python needs some of them for itself.
_MOST_IN_ONE_WAIT = 60


def start_with_pipe(
    command: Sequence[str], descriptors: Sequence[int] = (), **options: Any
) -> tuple[subprocess.Popen[bytes], Connection]:
    """Start a program that calls ``pipe_to_parent``; Ctrl-C does not reach it.

    On Unix, it also inherits ``descriptors``. The ``options`` are those of ``Popen``.
    """
    ours, theirs = Pipe()
    with theirs:
        number = theirs.fileno()
        if sys.platform == "win32":
            os.set_handle_inheritable(number, True)
            inherited = {"handle_list": [number]}
            options["startupinfo"] = subprocess.STARTUPINFO(lpAttributeList=inherited)
        else:
            options["pass_fds"] = [number, *descriptors]
        return start([*command, str(number)], Separation.NO_CTRL_C, **options), ours


def readable(pipes: Sequence[Connection], within_s: float) -> list[Connection]:
    """Wait so long for any of ``pipes`` to have a message or to end, and return all that do."""
    found: list[Any] = []
    if sys.platform == "win32":
        starts = range(0, len(pipes), _MOST_IN_ONE_WAIT)
        # Ctrl-C ends a wait with this error where its handler raises nothing.
        with suppress(InterruptedError):
            for first in starts:
                share_s = 0.0 if found else within_s / len(starts)
                found += wait(pipes[first : first + _MOST_IN_ONE_WAIT], share_s)
    else:
        found += wait(pipes, within_s)
    return found


def send_whole(pipe: Connection, message: bytes) -> None:
    """Send a message that may have to wait for its reader, even if Ctrl-C is handled meanwhile."""
    if sys.platform == "win32":
        from concurrent.futures import ThreadPoolExecutor

        # Ctrl-C cancels only what the main thread writes.
        writer = ThreadPoolExecutor(1)
        sent = writer.submit(pipe.send_bytes, message)
        writer.shutdown(wait=False)
        signals.result_of(sent)
    else:
        pipe.send_bytes(message)


def pipe_to_parent() -> Connection:
    """Return the pipe in a process that ``start_with_pipe`` has started."""
    number = int(sys.argv[-1])
    # The parent sees the end of this process by the pipe, so no further child may have it.
    if sys.platform == "win32":
        os.set_handle_inheritable(number, False)
    else:
        os.set_inheritable(number, False)
    return Connection(number)
