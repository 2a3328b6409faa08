"""Cancellation of tasks that concern all VMs of a host."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.migration_log import Migration
from cluster.roles.vrm.migration.service import MigrationService
from cluster.roles.vrm.tasks.tasks import CANCELLING, Task
from cluster.runtime.interruption import Interruption
from fusion.errors import FusionError

#: Reason for which a cancelled task has not ended yet.
ENDING = "it was cancelled; its migrations are being stopped"


class GroupCancelled(FusionError):
    """The operator has cancelled the task; the message has the progress made until then."""


class GroupAborted(FusionError):
    """The VRM has ended the task because of a failure, which the message names."""


class GroupCancellation:
    """Cancels tasks with all their migrations, except those that have reached the hand-over.

    VMs that have moved by then stay at their destinations.
    """

    def __init__(self, core: Core, *, migration: MigrationService) -> None:
        self._tasks = core.tasks
        self._migration = migration
        self._under_way: dict[Task, Interruption] = {}

    def cancel(self, task: Task) -> None:
        """Cancel ``task`` durably. Raises ``Refused`` if it is too late."""
        self._tasks.check_cancellable(task)
        self._tasks.set_mode(task, CANCELLING)
        self._tasks.set_wait_reason(task, ENDING)
        self._under_way[task].interrupt(GroupCancelled())

    def abort(self, task: Task, reason: str) -> None:
        """Have ``task`` fail at once, if it moves VMs or shuts them down at present."""
        if task in self._under_way:
            self._under_way[task].interrupt(GroupAborted(reason))

    @contextmanager
    def cancellable(self, task: Task) -> Iterator[None]:
        """Make ``task`` cancellable within this block.

        A cancellation raises ``GroupCancelled`` in the block; one from before a restart of the VRM
        does so at once.
        """
        interruption = self._under_way[task] = Interruption()
        if task.mode == CANCELLING:
            interruption.interrupt(GroupCancelled())
        else:
            self._tasks.unlock(task)
        try:
            with interruption:
                yield
        finally:
            self._tasks.lock(task)
            del self._under_way[task]

    async def end_migrations(self, migrations: Sequence[Migration]) -> None:
        """Cancel ``migrations``, and return when all have ended with any outcome."""
        await asyncio.gather(*map(self._end, migrations))

    async def _end(self, migration: Migration) -> None:
        with suppress(FusionError):  # too late, or the source is silent: it ends without this
            await self._migration.cancel(migration.task)
        await self._tasks.wait_until_ended(migration.task)
