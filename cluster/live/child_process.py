"""Python processes that are connected to this one by a pipe, and have nothing else in common."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from multiprocessing import Pipe
from multiprocessing.connection import Connection
from pathlib import Path

from cluster.live.unused_libraries import allow_libraries
from cluster.runtime.children import python_command

#: Time between two checks of a child for its parent.
_CHECK_S = 1.0

#: As on the command line: one thread for a process, and no messages of gRPC about its copies.
_SETTINGS = {"GRPC_VERBOSITY": "ERROR", "OPENBLAS_NUM_THREADS": "1", "OMP_NUM_THREADS": "1"}


def start(module: str, output: Path | None = None) -> tuple[subprocess.Popen[bytes], Connection]:
    """Start the ``main`` of ``module`` in a new process, with the import path of this one.

    What it prints is added to the file ``output``, if there is one.
    """
    allow_libraries()
    paths = filter(os.path.isabs, sys.path)
    ours, theirs = Pipe()
    errors = None if os.environ.get("FUSION_DEBUG") else subprocess.DEVNULL
    with theirs, (output or Path(os.devnull)).open("ab") as opened:
        process = subprocess.Popen(
            python_command(module, str(theirs.fileno())),
            pass_fds=[theirs.fileno()],
            stdin=subprocess.DEVNULL,
            stdout=opened,
            stderr=errors if output is None else subprocess.STDOUT,
            cwd="/",
            env={**os.environ, **_SETTINGS, "PYTHONPATH": os.pathsep.join(paths)},
            start_new_session=True,  # Ctrl-C is for the command, which then ends this process
        )
    return process, ours


def pipe_to_parent() -> Connection:
    """Return the pipe that ``start`` made, in the process that it started."""
    return Connection(int(sys.argv[1]))


def end_in_order() -> None:
    """End this process in good order on SIGTERM, and if its parent dies, even while it reads
    nothing from its pipe.

    A thread could watch the parent as well, but then no copies of this process could be made.
    """
    parent = os.getppid()

    def end(*_: object) -> None:
        sys.exit(1)

    def check(*_: object) -> None:
        if os.getppid() != parent:
            sys.exit(1)

    signal.signal(signal.SIGTERM, end)
    signal.signal(signal.SIGALRM, check)
    signal.setitimer(signal.ITIMER_REAL, _CHECK_S, _CHECK_S)
