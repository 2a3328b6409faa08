"""Signals to processes.

Windows has only Ctrl-C and Ctrl-Break, so the other signals are imitated there:

- ``TERMINATE`` sets an event of the process, if it has called ``accept_termination``. Any other
  process is killed, as on Unix one without a handler is.
- ``STOP`` suspends the process, and sets another event, which shows that it is stopped. Windows
  counts suspensions, so with that event one ``CONTINUE`` ends any number of them, as on Unix.
"""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

TYPE_CHECKING = False  # typing takes long to import

if TYPE_CHECKING:
    from concurrent.futures import Future


TERMINATE = signal.SIGTERM

if sys.platform == "win32":
    KILL, STOP, CONTINUE = -1, -2, -3
    #: Ctrl-Break, which a closed terminal sends too.
    HANG_UP = signal.SIGBREAK
else:
    KILL, STOP, CONTINUE = signal.SIGKILL, signal.SIGSTOP, signal.SIGCONT
    HANG_UP = signal.SIGHUP

#: Requests to end: by another process, by Ctrl-C, and by a closed terminal.
ENDING = (TERMINATE, signal.SIGINT, HANG_UP)

#: Time between two checks for Ctrl-C, where that does not interrupt a wait.
_CHECK_S = 0.1


def send(pid: int, number: int) -> None:
    """Send a signal to the process ``pid``.

    Raises ``ProcessLookupError`` if that has ended. Windows can also raise ``UnknownProcessError``.
    """
    if sys.platform == "win32":
        _imitate(pid, number)
    else:
        os.kill(pid, number)


def accept_termination() -> None:
    """Let ``TERMINATE`` reach the handler that this process has for it."""
    if sys.platform == "win32":
        import threading

        from cluster.system import windows

        event = windows.create_event(_termination_event(os.getpid()))

        def pass_on() -> None:
            while True:
                windows.take_event(event)
                signal.raise_signal(TERMINATE)

        threading.Thread(target=pass_on, name="termination", daemon=True).start()


def on_signal(number: int, callback: Callable[[], object]) -> None:
    """Call ``callback`` in the running event loop whenever the signal arrives."""
    import asyncio

    loop = asyncio.get_running_loop()
    if sys.platform == "win32":

        def handle(*_: object) -> None:
            if not loop.is_closed():
                loop.call_soon_threadsafe(callback)

        signal.signal(number, handle)
    else:
        loop.add_signal_handler(number, callback)


def result_of[T](future: Future[T]) -> T:
    """Wait for the result of another thread; Ctrl-C interrupts the wait."""
    if sys.platform == "win32":
        from concurrent.futures import wait

        while not future.done():
            wait([future], _CHECK_S)
    return future.result()


@contextmanager
def interrupts_blocked() -> Iterator[None]:
    """Block Ctrl-C in copies of this process that the block makes; this one gets it afterwards."""
    if sys.platform == "win32":
        yield  # it makes no copies
    else:
        before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
        try:
            yield
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, before)


if sys.platform == "win32":

    def was_stopped(pid: int) -> bool:
        """Return whether ``STOP`` has suspended the process ``pid``."""
        from cluster.system import windows

        return windows.is_event_set(_stop_event(pid))

    def _imitate(pid: int, number: int) -> None:
        import psutil

        from cluster.system import windows
        from cluster.system.process_errors import asking_about

        with asking_about(pid), _denial_as_end():
            process = psutil.Process(pid)
            if number == STOP:
                if not was_stopped(pid):
                    process.suspend()
                    windows.create_event_in(pid, _stop_event(pid))
                    windows.change_event(_stop_event(pid), is_set=True)
            elif number == CONTINUE:
                windows.change_event(_stop_event(pid), is_set=False)
                process.resume()
            elif number == KILL or not windows.change_event(_termination_event(pid), is_set=True):
                process.kill()

    @contextmanager
    def _denial_as_end() -> Iterator[None]:
        """Take denied access for the end of a process: Windows denies all while one is ending."""
        import psutil

        try:
            yield
        except psutil.AccessDenied as error:
            raise ProcessLookupError from error

    def _termination_event(pid: int) -> str:
        return f"terminate-{pid}"

    def _stop_event(pid: int) -> str:
        return f"stopped-{pid}"
