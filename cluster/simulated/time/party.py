"""Parties: units of code that crash and hang as one."""

from __future__ import annotations

import asyncio
from collections import deque
from contextvars import Context, ContextVar
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from cluster.simulated.time.loop import ScheduledCall, Timer


class Party:
    """One incarnation of a role, or the world itself.

    Tasks and callbacks belong to the party in whose context they were made. The party keeps
    references to its tasks, since an event loop does not.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        self.frozen = False
        self.dead = False
        self.backlog: deque[ScheduledCall | Timer] = deque()
        self._tasks: dict[asyncio.Task[Any], None] = {}

    def __repr__(self) -> str:
        return f"<party {self.name}>"

    def owns(self, task: asyncio.Task[Any]) -> None:
        """Keep ``task`` referenced until it is done."""
        self._tasks[task] = None
        task.add_done_callback(self._tasks.pop, context=IMMEDIATE)
        if self.dead:  # made by a task that is ending: it ends too, without a report
            _end(task)

    def end_tasks(self) -> None:
        """Cancel every task, and ignore its outcome."""
        for task in list(self._tasks):
            _end(task)


def _end(task: asyncio.Task[Any]) -> None:
    task.add_done_callback(_forget_outcome)
    task.cancel()


def _forget_outcome(task: asyncio.Task[Any]) -> None:
    if not task.cancelled():
        task.exception()  # read, so that asyncio does not report it as never retrieved


#: The party to which the running code belongs.
PARTY: ContextVar[Party | None] = ContextVar("party", default=None)

#: Context of messages under way: they arrive whether or not their sender still lives.
NO_PARTY = Context()

#: Context of internal bookkeeping, such as the one callback at the end of every task. The loop runs
#: it immediately instead of queueing it, since no other code can observe the difference.
IMMEDIATE = Context()
