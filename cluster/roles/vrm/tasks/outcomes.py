"""Ends of tasks, each with its event."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.tasks.events import Events, HasSubject, Severity
from cluster.roles.vrm.tasks.tasks import UNSTARTED, Task, Tasks


@dataclass(frozen=True, slots=True)
class Outcomes:
    """Ends tasks, within the transaction that stores the outcome.

    Events are ``about`` a host or VM, if there is one, and of the kind of the task, unless another
    is given.
    """

    tasks: Tasks
    events: Events

    def succeed(
        self, task: Task, message: str, about: HasSubject | None = None, kind: str = ""
    ) -> None:
        self.tasks.succeed(task)
        self.events.emit_about(about, Severity.INFO, kind or task.kind, message, task=task)

    def fail(
        self, task: Task, reason: str, about: HasSubject | None = None, kind: str = ""
    ) -> None:
        if (task.kind, kind) == ("vm.create", "vm.start"):
            task.mode = UNSTARTED
        self.tasks.fail(task, reason)
        self.events.emit_about(about, Severity.ERROR, kind or task.kind, reason, task=task)

    def end_cancelled(self, task: Task, message: str, about: HasSubject | None = None) -> None:
        self.tasks.end_cancelled(task)
        self.events.emit_about(about, Severity.INFO, task.kind, message, task=task)
