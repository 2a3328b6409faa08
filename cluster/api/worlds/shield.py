"""Protection of a simulation from the signal handlers of its user's program.

Python runs handlers in the main thread, between any two instructions. An exception from one, such
as ``KeyboardInterrupt``, would end whichever task of a role was running. So the main thread only
waits while another thread does the work, and no handler has to be replaced.
"""

from __future__ import annotations

import _thread
import os
import sys
import threading
from collections.abc import Callable, Iterable
from queue import SimpleQueue
from typing import Any

from cluster.api.worlds.turns import TURN
from cluster.runtime.policies.time_limit import interrupt_overdue_policies

#: Returns whether the caller has been interrupted; work then returns at its next safe point.
Interrupted = Callable[[], bool]

#: Longest delay of a handler, since a signal that reaches another thread does not wake this one.
_WAKE_S = 0.02


class Shield:
    """Starts a thread for each piece of work, so that none is left between two calls.

    One that ``keeps_thread`` has the same until it is closed: a user's policy may hold objects that
    belong to one thread, such as a connection of SQLite.
    """

    def __init__(self, *, keeps_thread: bool = False) -> None:
        self._keeps_thread = keeps_thread
        #: Work for the kept thread; None ends that thread.
        self._jobs: SimpleQueue[_Job[Any] | None] = SimpleQueue()
        #: Process that has the kept thread, or 0. A fork inherits no threads, and starts its own.
        self._pid = 0
        #: The latest job of the kept thread.
        self._last: _Job[Any] | None = None

    def run[T](self, work: Callable[[Interrupted], T]) -> T:
        """Return the result of ``work``. An exception of a handler is raised after its end."""
        if threading.get_ident() != threading.main_thread().ident or TURN.is_held:
            return work(lambda: False)
        job = _Job(work)
        try:
            self._start(job)
            _wait_for(job.unfinished)
        except BaseException:
            job.is_interrupted = True
            _wait_for(job.working)
            job.is_over = True
            raise
        return job.result()

    def close(self) -> None:
        self._keeps_thread, self._last = False, None
        self._jobs.put(None)

    def _start(self, job: _Job[Any]) -> None:
        is_busy = self._last is not None and not self._last.is_over  # a handler makes this call
        try:
            if is_busy or not self._keeps_thread:
                # Ctrl-C can break the locks of ``Thread.start``.
                _thread.start_new_thread(_serve, ([job],))
                return
            if self._pid != os.getpid():
                self._jobs = SimpleQueue()
                _thread.start_new_thread(_serve, (iter(self._jobs.get, None),))
                self._pid = os.getpid()
        except RuntimeError:  # Python exits
            job.run()
        else:
            self._last = job
            self._jobs.put(job)


def _serve(jobs: Iterable[_Job[Any]]) -> None:
    if (trace := threading.gettrace()) is not None:  # of debuggers and of coverage
        sys.settrace(trace)
    for job in jobs:
        job.run()


class _Job[T]:
    """One piece of work, with its result or its exception for the waiting main thread."""

    def __init__(self, work: Callable[[Interrupted], T]) -> None:
        self.is_interrupted = False  # a signal handler has raised in the main thread
        self.is_over = False  # the work has ended, or will never begin
        #: ``unfinished`` is held until the work ends; ``working`` only while it runs.
        self.unfinished, self.working = _thread.allocate_lock(), _thread.allocate_lock()
        self.unfinished.acquire()
        self._work = work
        self._results: list[T] = []
        self._errors: list[BaseException] = []

    def run(self) -> None:
        if not self.working.acquire(blocking=False):
            return  # the caller was interrupted before this thread began
        try:
            self._results.append(self._work(lambda: self.is_interrupted))
        except BaseException as error:
            self._errors.append(error)
        finally:
            self.is_over = True
            self.working.release()
            self.unfinished.release()

    def result(self) -> T:
        if self._errors:
            raise self._errors.pop()
        return self._results[0]


def _wait_for(lock: _thread.LockType) -> None:
    while not lock.acquire(timeout=_WAKE_S):
        interrupt_overdue_policies()
