"""Progress bars of tasks on a terminal."""

from __future__ import annotations

from collections.abc import Sequence
from types import TracebackType

from rich.console import Console
from rich.progress import BarColumn, Progress, TaskID, TextColumn, TimeElapsedColumn
from rich.table import Column

from cluster.api.operations.tasks import ENDED, task_status
from cluster.cli.terminal.migration_figures import progress_phrase
from cluster.cli.terminal.short_names import shorten
from cluster.cli.terminal.text import width_of
from cluster.rpc.rolling import ROLL
from cluster.rpc.v1 import vrm_pb2 as vrm

#: More tasks than these share one bar.
BARS = 8

MIGRATION = "vm.migrate"

#: Narrow terminals cut longer names.
NAME_WIDTH = 16


class TaskProgress:
    """A bar per task, or one for all of them; removed when the tasks have ended."""

    def __init__(self, console: Console, tasks: Sequence[vrm.Task]) -> None:
        longest = min(NAME_WIDTH, max(width_of(_name_of(task)) for task in tasks))
        # Migrations and rolls show their state instead, since 80 columns have no room for both.
        terse = len(tasks) <= BARS and all(task.kind in (MIGRATION, ROLL) for task in tasks)
        self._progress = Progress(
            TextColumn("{task.description}", markup=False, table_column=_uncut(longest)),
            *(() if terse else (BarColumn(bar_width=24),)),
            TextColumn("{task.percentage:>3.0f} %", table_column=_uncut(5)),
            *(() if terse else (TimeElapsedColumn(),)),
            TextColumn("{task.fields[reason]}", style="dim", markup=False),
            console=console,
            transient=True,
        )
        self._bars: dict[str, TaskID] = {}
        self._ended: set[str] = set()
        self._together: TaskID | None = None
        if len(tasks) <= BARS:
            for task in tasks:
                name = _name_of(task)
                title = name if terse else f"{task.kind} {name}"
                self._bars[task.id] = self._progress.add_task(title, total=100, reason="")
        else:
            title = f"{len(tasks)} {tasks[0].kind} tasks"
            self._together = self._progress.add_task(title, total=len(tasks), reason="")

    def __enter__(self) -> TaskProgress:
        self._progress.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._progress.stop()

    def update(self, task: vrm.Task) -> None:
        """Show the current state of ``task``."""
        if self._together is not None:
            if task_status(task) in ENDED and task.id not in self._ended:
                self._ended.add(task.id)
                self._progress.advance(self._together)
            return
        self._progress.update(
            self._bars[task.id], completed=task.progress_percent, reason=_detail(task)
        )


def _name_of(task: vrm.Task) -> str:
    return shorten(task.entity_name or task.entity)


def _uncut(width: int) -> Column:
    """Return a column that keeps ``width`` on a narrow terminal."""
    return Column(no_wrap=True, min_width=width)


def _detail(task: vrm.Task) -> str:
    if task.HasField("migration") and task_status(task) not in ENDED:
        return progress_phrase(task.migration)
    return task.reason
