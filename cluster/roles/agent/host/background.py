"""Background tasks of an agent: an unexpected error ends neither other tasks nor the process.

Several hosts may share a process, and an error that a VM causes on one host may follow the VM to
the next. So an agent does not crash on an unexpected error. Single pieces of work, such as a
migration, end with the error. Loops that all hosts need start again after a pause. In both cases
the VRM receives an event, ``host.error``, and the log has the traceback.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.notices import NoticeQueue
from cluster.rpc.errors import describe_exception
from cluster.runtime.clock import Clock
from cluster.runtime.hooks import Event
from fusion.errors import FusionError

#: Pauses before a loop starts again, in heartbeat intervals: the first one, doubled each time, and
#: the longest one.
FIRST_PAUSE, LONGEST_PAUSE = 0.125, 32.0


class Background:
    """Runs work and loops in one group of tasks, which ends with the agent."""

    def __init__(
        self, host_group: HostGroup, notices: NoticeQueue, clock: Clock, *, interval_s: float
    ) -> None:
        self._host_group = host_group
        self._notices = notices
        self._clock = clock
        self._interval_s = interval_s
        self._tasks: asyncio.TaskGroup | None = None
        #: Called with the description of each unexpected error, the error, and its host or "".
        self.on_error = Event[[str, BaseException, str]]()
        #: Called with an error that ends the process after all.
        self.on_fatal_error = Event[[BaseException]]()

    def run_in(self, tasks: asyncio.TaskGroup) -> None:
        """Let ``tasks`` own all work that starts from now on."""
        self._tasks = tasks

    def start[T](
        self, what: str, work: Coroutine[Any, Any, T], *, host: str = ""
    ) -> asyncio.Task[T | None]:
        """Start ``work`` once; its result is ``None`` after an unexpected failure."""
        assert self._tasks is not None, "run_in comes first"
        return self._tasks.create_task(self._run_work(what, work, host), name=what)

    def keep_running(
        self, what: str, loop: Callable[[], Awaitable[None]], *, host: str = ""
    ) -> None:
        """Start ``loop``, and start it again whenever it fails, until it returns."""
        assert self._tasks is not None, "run_in comes first"
        self._tasks.create_task(self._run_loop(what, loop, host), name=what)

    def report_failure(
        self, what: str, error: Exception, *, host: str = "", vm: int = 0
    ) -> FusionError:
        """Report an unexpected ``error`` on ``host`` (empty: in the whole process).

        Returns an error with the same text, for callers.
        """
        cause = _first_cause(error)
        reason = f"{what} failed unexpectedly: {describe_exception(cause)}"
        self.on_error(reason, error, host)
        # This also fails a simulated run, so that no unexpected error goes unnoticed there.
        handle = asyncio.get_running_loop().call_exception_handler
        handle({"message": reason, "exception": error})
        powered = [*self._host_group.powered]
        subject = host or next(iter(powered), "")
        if subject:
            others = f" and {len(powered) - 1} more" if not host and len(powered) > 1 else ""
            message = f"host {subject}{others}: {reason}"
            self._notices.add("host.error", message, host=subject, vm=vm, severe=True)
            self._host_group.vms_changed.set()
        return FusionError(reason)

    async def _run_work[T](self, what: str, work: Coroutine[Any, Any, T], host: str) -> T | None:
        try:
            return await work
        except Exception as error:
            self.report_failure(what, error, host=host)
            return None

    async def _run_loop(self, what: str, loop: Callable[[], Awaitable[None]], host: str) -> None:
        pause_s = FIRST_PAUSE * self._interval_s
        while True:
            began_s = self._clock.now()
            try:
                await loop()
                return
            except Exception as error:
                self.report_failure(what, error, host=host)
            longest_s = LONGEST_PAUSE * self._interval_s
            if self._clock.now() - began_s > longest_s:  # it worked for a while
                pause_s = FIRST_PAUSE * self._interval_s
            await self._clock.sleep(pause_s)
            pause_s = min(2 * pause_s, longest_s)


def _first_cause(error: BaseException) -> BaseException:
    """Return the first error of those with which a group of tasks failed."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error
