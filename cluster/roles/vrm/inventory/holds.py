"""Tasks that have a VM for themselves, and what they exclude meanwhile."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from enum import Flag, auto

from cluster.roles.vrm.tasks.tasks import Task
from fusion.errors import Refused


class Hold(Flag):
    """Operations on a VM that only one task may do until it drops the hold."""

    CHANGE = auto()  #: change, copy, migrate, protect or hibernate it; it may start and stop
    PLACE = auto()  #: start, stop, wake, move or delete it, or copy its volumes


class VmHolds:
    """Holds on one VM.

    Who takes one has found the VM free in the same step. After a restart of the VRM several tasks
    may have one, since each takes it again until it has ended: it then drops only its own.

    A VM that another datacenter serves is barred here. That is no hold, since no task has it, and
    it lasts as long as the other site serves the VM.
    """

    __slots__ = ("_barred", "_held")

    def __init__(self) -> None:
        self._held: dict[Task, Hold] = {}
        self._barred = ""

    def take(self, task: Task, hold: Hold) -> None:
        """Hold the VM for ``task``, in addition to what that holds already."""
        self._held[task] = self._held[task] | hold if task in self._held else hold

    def drop(self, task: Task) -> None:
        """End all holds of ``task``, if it has any."""
        self._held.pop(task, None)

    def holder(self, hold: Hold) -> Task | None:
        """Return a task with any part of ``hold``, if there is one."""
        for task, held in self._held.items():
            if held & hold:
                return task
        return None

    def check(self, vm: str, hold: Hold) -> None:
        """Raise ``Refused`` if a task has any part of ``hold`` on the VM with the title ``vm``, or
        the VM is barred.
        """
        if self._barred:
            raise Refused(f"VM {vm} {self._barred}")
        task = self.holder(hold)
        if task is not None:
            raise Refused(
                f"VM {vm} is busy with task {task.id} ({task.kind}); wait for it to finish, or "
                "cancel it"
            )

    def bar(self, reason: str) -> None:
        """Refuse all operations; ``reason`` ends a sentence that begins with the VM."""
        self._barred = reason

    def unbar(self) -> None:
        self._barred = ""

    @property
    def barred(self) -> str:
        """The reason for which the VM is barred; empty if it is not."""
        return self._barred

    @contextmanager
    def unbarred(self) -> Iterator[None]:
        """Let a block use the VM although it is barred."""
        barred, self._barred = self._barred, ""
        try:
            yield
        finally:
            self._barred = barred

    @property
    def free(self) -> bool:
        """Whether no task has a hold, and the VM is not barred."""
        return not (self._held or self._barred)

    @property
    def tasks(self) -> Collection[Task]:
        """The tasks with a hold."""
        return self._held.keys()
