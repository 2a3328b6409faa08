"""Protection of a simulation from the signal handlers of its user's program.

Python runs handlers in the main thread, between any two instructions. An exception from one, such
as ``KeyboardInterrupt``, would end whichever task of a role was running. So the main thread only
waits while another thread does the work, and no handler has to be replaced.
"""

from __future__ import annotations

import _thread
import sys
import threading
from collections.abc import Callable
from typing import Generic, TypeVar

from cluster.api.worlds.turns import TURN
from cluster.runtime.policies.time_limit import interrupt_overdue_policies

T = TypeVar("T")

#: Returns whether the caller has been interrupted; work then returns at its next safe point.
Interrupted = Callable[[], bool]

#: Longest delay of a handler, since a signal that reaches another thread does not wake this one.
_WAKE_S = 0.02


def shielded(work: Callable[[Interrupted], T]) -> T:
    """Return the result of ``work``. An exception of a handler is raised after it has returned."""
    if threading.get_ident() != threading.main_thread().ident or TURN.is_held:
        return work(bool)
    job = _Job(work)
    try:
        try:
            _thread.start_new_thread(job.run, ())  # Ctrl-C can break the locks of ``Thread.start``
        except RuntimeError:  # Python exits
            job.run()
        _wait_for(job.unfinished)
    except BaseException:
        job.is_interrupted = True
        _wait_for(job.working)
        raise
    return job.result()


class _Job(Generic[T]):
    def __init__(self, work: Callable[[Interrupted], T]) -> None:
        self.is_interrupted = False
        #: Held until the end of the work, and only while it is under way.
        self.unfinished, self.working = _thread.allocate_lock(), _thread.allocate_lock()
        self.unfinished.acquire()
        self._work = work
        self._results: list[T] = []
        self._errors: list[BaseException] = []

    def run(self) -> None:
        if not self.working.acquire(blocking=False):
            return  # the caller was interrupted before this thread began
        if (trace := threading.gettrace()) is not None:  # of debuggers and of coverage
            sys.settrace(trace)
        try:
            self._results.append(self._work(lambda: self.is_interrupted))
        except BaseException as error:
            self._errors.append(error)
        finally:
            self.working.release()
            self.unfinished.release()

    def result(self) -> T:
        if self._errors:
            raise self._errors.pop()
        return self._results[0]


def _wait_for(lock: _thread.LockType) -> None:
    while not lock.acquire(timeout=_WAKE_S):
        interrupt_overdue_policies()
