"""Tasks: orders that take time."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from enum import StrEnum
from typing import Any, Self

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.errors import TaskFailed
from cluster.api.handles.handle import Collection, Handle
from cluster.api.handles.records import Record
from cluster.api.operations import tasks as operations
from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import ENDED, TaskOrder, task_row
from cluster.api.worlds.driver import Driver, Operation
from cluster.rpc.v1 import vrm_pb2
from fusion.errors import NotFound

__all__ = ["MigrationPhase", "MigrationProgress", "Task", "TaskStatus", "Tasks"]


class TaskStatus(StrEnum):
    """Status of a task."""

    PENDING = "pending"
    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    CANCELLED = "cancelled"


class MigrationPhase(StrEnum):
    """Phase of a migration. The guest is paused during ``hand-over``."""

    UNSPECIFIED = "unspecified"
    PRE_COPY = "pre-copy"
    HAND_OVER = "hand-over"
    MOVED = "moved"
    STAYED = "stayed"


class MigrationProgress(Record):
    """A migration's progress. All sizes except ``wire_bytes`` are uncompressed."""

    phase: MigrationPhase
    round: int
    #: Memory sent so far.
    raw_bytes: int
    #: Its size on the network.
    wire_bytes: int
    #: Local volume data sent so far; it goes before the memory.
    disk_bytes: int
    remaining_bytes: int
    rate_bytes_s: float
    #: How fast the guest is writing to its memory.
    dirty_bytes_s: float
    #: How much the guest is throttled, as a fraction.
    throttle_share: float
    elapsed_s: float
    #: Estimated time remaining.
    left_s: float | None
    #: How long the guest was paused.
    downtime_s: float | None
    zero_pages: int
    checked_pages: int


class Task(Handle):
    """An operation that the VRM has accepted.

    Methods return the task once it has succeeded, or immediately with ``wait=False``.
    """

    _identity = "id"

    id: str
    #: Such as ``vm.migrate``.
    kind: str
    #: ID of the VM, host or other object that it applies to.
    entity: str
    entity_name: str
    status: TaskStatus
    progress_percent: int
    #: Why it is waiting or has failed; for a successful task, any warning.
    reason: str | None
    started_s: float
    ended_s: float | None
    cancellable: bool
    #: Progress, if the task is a migration that has started.
    migration: MigrationProgress | None

    def __init__(self, driver: Driver, row: Row) -> None:
        super().__init__(driver, row)
        self._last = row

    def _row(self) -> Row:
        self._driver.check_open()
        if self._last["status"] not in ENDED:  # the VRM deletes old tasks
            self._last = super()._row()
        return self._last

    async def _read(self, connection: Connection) -> Row:
        return task_row(await operations.find_task(connection, self._key))

    @property
    def ended(self) -> bool:
        """Whether it has succeeded, failed or been cancelled."""
        return self.status in ENDED

    def wait(self) -> Self:
        """Wait for the task to succeed. Raises ``TaskFailed`` if it fails or is cancelled."""
        self._await_end()
        if failure := operations.failure_of(self._last):
            raise TaskFailed(failure)
        return self

    def cancel(self, *, wait: bool = True) -> Self:
        """Cancel the task if it can still be undone, and return once it has ended."""
        values.switch(wait, "wait")
        self._last = task_row(self._driver.do(lambda it: operations.cancel_task(it, self._key)))
        if wait:
            self._await_end()
        return self

    def _await_end(self) -> None:
        self._driver.check_open()
        if self._last["status"] not in ENDED:
            self._last = task_row(self._driver.do(lambda it: operations.until_ended(it, self._key)))


class Tasks(Collection[Task]):
    """The tasks that the VRM has retained, by ID, oldest first."""

    _handle, _noun = Task, "task"
    _counted = "task"

    async def _read(self, connection: Connection) -> list[Row]:
        return [task_row(task) for task in await connection.tasks()]

    async def _find(self, connection: Connection, name: str) -> Row:
        return task_row(await operations.find_task(connection, name))


def submitted(driver: Driver, order: Operation[vrm_pb2.Task], wait: bool) -> Task:
    """Send ``order``, and return its task; with ``wait``, once that has succeeded."""
    values.switch(wait, "wait")
    task = Task(driver, task_row(driver.do(order)))
    return task.wait() if wait else task


class Orderable(Handle):
    """A part that takes orders."""

    def _order(self, order: TaskOrder, wait: bool) -> Task:
        """Send an operation that takes a connection and the identity of this part."""
        with self._existing():
            return submitted(self._driver, lambda it: order(it, self._key), wait)

    def _ask[T](self, question: Callable[[Connection, str], Coroutine[Any, Any, T]]) -> T:
        """Return the answer to such an operation, which the VRM has in its own records."""
        with self._existing():
            return self._driver.read(lambda it: question(it, self._key))

    @contextmanager
    def _existing(self) -> Iterator[None]:
        """Say so if what was not found is this part; the VRM would only know its identity."""
        try:
            yield
        except NotFound:
            self._row()
            raise


COMMANDS = {
    "task list": "Datacenter.tasks",
    "task show": "Task.to_dict",
    "task watch": "Task.wait",
    "task cancel": "Task.cancel",
}
