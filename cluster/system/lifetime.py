"""End of this process: at once, with its parent, or by becoming another program."""

from __future__ import annotations

import os
import signal
import sys
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import NoReturn

#: Option of prctl(2): send a signal to this process when the thread that started it ends.
_PR_SET_PDEATHSIG = 1

_INPUT = 0


def exit_at_once(code: int) -> NoReturn:
    """End this process, without any cleaning up and whatever its threads do."""
    if sys.platform == "win32":
        from cluster.system import windows

        # ``os._exit`` kills the other threads, and then lets each library clean up. Those of Ray
        # and gRPC can then wait for ever for one of these threads.
        windows.terminate_this_process(code)
    os._exit(code)


def replace_process(command: Sequence[str]) -> None:
    """Become the program ``command`` with the same pid. Windows cannot, and there this returns."""
    if sys.platform != "win32":
        os.execv(command[0], list(command))


def call_at_end_of_input(callback: Callable[[], object]) -> None:
    """Call ``callback`` in a thread once standard input has ended, as a pipe does with the parent.

    The rest of this process and its children get an empty input. On Windows they would hang at
    their first access to a pipe from which a thread is reading.
    """
    lifeline = os.dup(_INPUT)
    nothing = os.open(os.devnull, os.O_RDONLY)
    os.dup2(nothing, _INPUT)
    os.close(nothing)

    def wait() -> None:
        with suppress(OSError):
            while os.read(lifeline, 4096):
                pass
        callback()

    threading.Thread(target=wait, name="lifeline", daemon=True).start()


def die_with_parent() -> None:
    """Have Linux kill this process when the thread that has started it ends, whatever it does."""
    if sys.platform == "linux":
        import ctypes

        with suppress(AttributeError, OSError):
            ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
