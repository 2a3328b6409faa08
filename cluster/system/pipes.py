"""Child processes with a pipe for messages to and from their parent."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Sequence
from multiprocessing import Pipe
from typing import Any

from cluster.system.children import Separation, start

if sys.platform == "win32":
    from multiprocessing.connection import PipeConnection as Connection
else:
    from multiprocessing.connection import Connection

__all__ = ["Connection", "pipe_to_parent", "start_with_pipe"]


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


def pipe_to_parent() -> Connection:
    """Return the pipe in a process that ``start_with_pipe`` has started."""
    number = int(sys.argv[-1])
    # The parent sees the end of this process by the pipe, so no further child may have it.
    if sys.platform == "win32":
        os.set_handle_inheritable(number, False)
    else:
        os.set_inheritable(number, False)
    return Connection(number)
