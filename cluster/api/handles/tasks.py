"""Tasks: orders that take time."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from enum import StrEnum
from typing import Any, Self

from cluster.api import values
from cluster.api.connection import Connection, only
from cluster.api.errors import TaskFailed
from cluster.api.handles.handle import Collection, Handle
from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import ENDED, cancel_task, task_row, task_status, until_ended
from cluster.api.worlds.driver import Driver
from cluster.rpc.v1 import vrm_pb2

__all__ = ["Task", "TaskStatus", "Tasks"]


class TaskStatus(StrEnum):
    """Status of a task."""

    PENDING = "pending"
    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    CANCELLED = "cancelled"


class Task(Handle):
    """An order that the VRM has accepted. Methods return it when it has ended, or at once with
    ``wait=False``.
    """

    _identity = "id"

    id: str
    #: Such as ``vm.migrate``.
    kind: str
    entity: str
    entity_name: str
    status: TaskStatus
    progress_percent: int
    #: Why it waits or has failed.
    reason: str | None
    started_s: float
    ended_s: float | None
    cancellable: bool

    def __init__(self, driver: Driver, row: Row) -> None:
        super().__init__(driver, row)
        self._last = row

    def _row(self) -> Row:
        if self._last["status"] not in ENDED:  # the VRM deletes old tasks
            self._last = super()._row()
        return self._last

    async def _read(self, connection: Connection) -> Row:
        return task_row(only(await connection.tasks([self._key]), "task", self._key))

    def wait(self) -> Self:
        """Return when it has succeeded. Raises ``TaskFailed`` if it fails or is cancelled."""
        if self._last["status"] not in ENDED:
            self._last = task_row(self._driver.do(lambda it: until_ended(it, self._key)))
        row = self._last
        if row["status"] != TaskStatus.SUCCEEDED:
            failed = row["status"] == TaskStatus.FAILED
            why = (
                row["reason"] or "no reason was given" if failed else f"{row['kind']} was cancelled"
            )
            raise TaskFailed(f"{row['entity_name']}: {why}")
        return self

    def cancel(self) -> None:
        """Cancel it, and return when it has ended."""

        async def cancel(connection: Connection) -> vrm_pb2.Task:
            task = await cancel_task(connection, self._key)
            return task if task_status(task) in ENDED else await until_ended(connection, task.id)

        self._last = task_row(self._driver.do(cancel))


class Tasks(Collection[Task]):
    """The tasks that the VRM still has, by their ids."""

    _handle, _noun = Task, "task"

    async def _read(self, connection: Connection) -> list[Row]:
        return [task_row(task) for task in await connection.tasks()]


def submitted(
    driver: Driver, order: Callable[[Connection], Coroutine[Any, Any, vrm_pb2.Task]], wait: bool
) -> Task:
    """Send ``order``, and return its task; with ``wait``, once that has succeeded."""
    values.switch(wait, "wait")
    task = Task(driver, task_row(driver.do(order)))
    return task.wait() if wait else task
