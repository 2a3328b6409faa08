"""Ends of exports and imports, whose tasks last as long as the call of a reader or sender."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import CANCELLING, Task
from fusion.errors import Refused

#: Kinds of tasks.
EXPORT, IMPORT = "vm.export", "vm.import"

#: Reason for the end of a transfer whose caller is gone.
LEFT = "the caller disconnected"

_CALLERS = {EXPORT: "reader", IMPORT: "sender"}


@dataclass(eq=False)
class TransferTasks:
    """Cancels and ends the tasks of transfers."""

    core: Core

    async def cancel(self, task: Task) -> None:
        """End a transfer before its next piece. Raises ``Refused`` if it has ended."""
        self.core.tasks.check_cancellable(task)
        self.core.tasks.set_mode(task, CANCELLING)

    def check_wanted(self, task: Task) -> None:
        """Raise ``Refused`` if ``task`` was cancelled."""
        if task.mode == CANCELLING:
            raise Refused(f"the {_noun(task)} was cancelled")

    def end_later(self, end: Callable[[], None]) -> None:
        """Call ``end`` for a call that was cancelled, if this VRM still serves a moment later.

        A VRM that dies or loses its role cancels its calls too, and must change nothing then.
        """
        self.core.clock.call_later(0.0, lambda: None if self.core.store.closed else end())

    def end(self, vm: Vm, task: Task, reason: str = "") -> None:
        """End ``task``, with the ``reason`` if not all of ``vm`` was transferred."""
        noun, severity = _noun(task), Severity.INFO
        if reason == LEFT or (reason and task.mode == CANCELLING):
            by = (
                f"its {_CALLERS[task.kind]}, which disconnected"
                if reason == LEFT
                else "the operator"
            )
            self.core.tasks.end_cancelled(task, by=by)
            text = f"the {noun} of VM {vm.title} was cancelled"
        elif reason:
            self.core.tasks.fail(task, reason)
            text, severity = f"VM {vm.title} was not {noun}ed: {reason}", Severity.ERROR
        else:
            self.core.tasks.succeed(task)
            text = f"VM {vm.title} was {noun}ed"
        self.core.events.emit_about(vm, severity, task.kind, text, task=task)


def _noun(task: Task) -> str:
    return task.kind.removeprefix("vm.")
