"""Tasks: operations that take time; durable, watched and cancellable."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from enum import StrEnum

from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.table import Table
from cluster.rpc.v1 import agent_pb2
from cluster.runtime.clock import Clock
from fusion.base.names import some_of
from fusion.base.reasons import caused_by, obstacle_of, with_obstacle
from fusion.base.retention import KEPT_RECORDS
from fusion.errors import NotFound, Refused

#: Number of ended tasks that are kept; older ones are deleted.
KEPT = KEPT_RECORDS

#: Fields that are stored; the others are of one run of the VRM.
_STORED = (
    *("number", "kind", "entity", "entity_name", "request_id", "status"),
    *("progress_percent", "reason", "started_s", "ended_s", "mode", "obstacle", "forced_stops"),
)

#: Kinds of tasks that supersede all earlier requests for the same VM.
ORDERS = (
    "vm.start",
    "vm.stop",
    "vm.reboot",
    "vm.pause",
    "vm.resume",
    "vm.hibernate",
    "vm.wake",
    "vm.snapshot-restore",
    "vm.delete",
)


#: Mode of a task that the operator has cancelled, and that has not ended yet.
CANCELLING = "called-off"
#: Mode of a task that has created its VM, and failed to start it. No host has such a name.
UNSTARTED = "not started"


class TaskStatus(StrEnum):
    """Status of a task."""

    PENDING = "pending"
    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    CANCELLED = "cancelled"


OPEN = (TaskStatus.PENDING, TaskStatus.RUNNING)


@dataclass(slots=True, eq=False)
class Task:
    """One task.

    ``reason`` is why it failed, what it waits for, or what it left undone. ``mode`` keeps the
    details that a restart of the VRM needs to resume it.
    """

    number: int
    kind: str
    entity: str
    entity_name: str
    request_id: str
    status: TaskStatus
    progress_percent: int
    reason: str
    started_s: float
    ended_s: float = -1.0
    mode: str = ""
    obstacle: str = ""  # the ``ObstacleKind`` for which it has failed, if any
    forced_stops: str = ""  # a line for each guest that was to shut down, and did not
    cancellable: bool = False
    migration: agent_pb2.MigrationProgress | None = None  # the last progress of a live migration
    changed: Broadcast = field(default_factory=Broadcast)
    revision: int = 0
    change: int = 0  # number of its last change among those of all tasks

    @property
    def id(self) -> str:
        return f"t-{self.number:06d}"

    @property
    def ended(self) -> bool:
        return self.status not in OPEN


class Tasks:
    """All tasks that are kept, oldest first."""

    def __init__(self, store: VrmStore, clock: Clock) -> None:
        self._store = store
        self.clock = clock
        self._tasks: dict[int, Task] = {}
        self._of_request: dict[str, Task] = {}
        self._last_order: dict[str, int] = {}  # number of the task, by its entity
        #: Counter of all changes of tasks.
        self.changes = 0
        #: Number of those that have only changed the progress.
        self.progress_changes = 0
        #: Tasks that are in a block of ``awaiting_others``.
        self.awaiting: list[Task] = []
        self.totals: Counter[tuple[str, TaskStatus]] = Counter()  # (kind, status)
        self._table = Table(store, "tasks", Task, _STORED)
        for task in self._table.read("ORDER BY number"):
            task.cancellable = task.status is TaskStatus.PENDING
            task.reason = with_obstacle(task.reason, task.obstacle)
            self._remember(task)

    # Finding tasks

    def all(self) -> list[Task]:
        return list(self._tasks.values())

    def under_way(self) -> list[Task]:
        """Return the tasks that have not ended."""
        return [task for task in self._tasks.values() if not task.ended]

    def superseded(self, task: Task, entity: str) -> bool:
        """Return whether ``entity`` got a later request than ``task``."""
        return self._last_order.get(entity, 0) > task.number

    def last_order(self, entity: str) -> int:
        """Return the number of the last task that changes the state of ``entity``, 0 if none."""
        return self._last_order.get(entity, 0)

    def count(self) -> int:
        return len(self._tasks)

    def known(self, identity: str) -> Task | None:
        digits = identity.removeprefix("t-")
        return self._tasks.get(int(digits)) if digits.isdecimal() else None

    def find(self, identity: str) -> Task:
        """Return the task ``t-…``. Raises ``NotFound``."""
        task = self.known(identity)
        if task is None:
            digits = identity.removeprefix("t-")
            if len(self._tasks) >= KEPT and digits.isdecimal() and int(digits) < max(self._tasks):
                raise NotFound(f"task {identity} is no longer kept; only the last {KEPT:,} are")
            raise NotFound(f"task {identity!r} not found; 'fusion task list' shows all tasks")
        return task

    def recall(self, identity: str, kind: str, entity: str, entity_name: str) -> Task:
        """Return the task ``t-…`` of a record, which may have been deleted as one of the oldest.

        In its place stands one that has ended, with nothing but what the record has of it.
        """
        number = int(identity.removeprefix("t-"))
        return self._tasks.get(number) or Task(
            number, kind, entity, entity_name, "", TaskStatus.SUCCEEDED, 100, "", started_s=-1.0
        )

    def of_request(self, request_id: str) -> Task | None:
        """Return the task that this request started, if it did."""
        return self._of_request.get(request_id) if request_id else None

    async def watch(self, task: Task) -> AsyncIterator[Task]:
        """Yield ``task`` now and after every change, until it has ended.

        A slow reader misses intermediate steps, never the last one.
        """
        while True:
            revision = task.revision
            yield task
            if revision != task.revision:
                continue
            if task.ended:
                return
            await task.changed.wait()

    async def wait_until_ended(self, task: Task) -> None:
        async for _ in self.watch(task):
            pass

    # Their course

    def open(
        self,
        kind: str,
        entity: str,
        entity_name: str,
        request_id: str = "",
        *,
        waits_for: str = "",
        mode: str = "",
    ) -> Task:
        """Add a task: running, or pending and cancellable if it ``waits_for`` something."""
        task = Task(
            number=self._store.raise_counter("task"),
            kind=kind,
            entity=entity,
            entity_name=entity_name,
            request_id=request_id,
            status=TaskStatus.PENDING if waits_for else TaskStatus.RUNNING,
            progress_percent=0,
            reason=waits_for,
            started_s=self.clock.now(),
            mode=mode,
            cancellable=bool(waits_for),
        )
        self._remember(task)
        self._table.put(task)
        self._trim()
        return task

    def begin(self, task: Task, *, cancellable: bool = False) -> None:
        """Start a pending task; it is ``cancellable`` if the capability that runs it can end it."""
        task.cancellable = cancellable
        self._set_status(task, TaskStatus.RUNNING, "")

    def lock(self, task: Task) -> None:
        """Refuse to cancel ``task`` from now on."""
        if task.cancellable:
            task.cancellable = False
            self._notify(task)

    def unlock(self, task: Task) -> None:
        """Allow the capability that runs ``task`` to cancel it from now on."""
        if not task.cancellable:
            task.cancellable = True
            self._notify(task)

    def progress(self, task: Task, share: float) -> None:
        """Publish the share of ``task`` that is done, 0 to 1."""
        percent = int(100 * share)
        if percent != task.progress_percent and not task.ended:
            task.progress_percent = percent
            self.progress_changes += 1
            self._notify(task)

    def raise_progress(self, task: Task, share: float) -> None:
        """Publish the share of ``task`` that is done, unless it has already shown more."""
        if int(100 * share) > task.progress_percent:
            self.progress(task, share)

    def progress_migration(
        self, task: Task, share: float, figures: agent_pb2.MigrationProgress
    ) -> None:
        """Publish the progress of a migration; the share that is done never decreases."""
        if not task.ended:
            task.progress_percent = max(task.progress_percent, int(100 * share))
            task.migration = figures
            self.progress_changes += 1
            self._notify(task)

    @contextmanager
    def awaiting_others(self, task: Task) -> Iterator[None]:
        """Declare that ``task`` only waits for other tasks in the block, so time can be skipped."""
        self.awaiting.append(task)
        try:
            yield
        finally:
            self.awaiting.remove(task)

    def set_mode(self, task: Task, mode: str) -> None:
        """Store the details that a restart of the VRM needs to resume ``task``."""
        task.mode = mode
        self._table.put(task)

    def set_wait_reason(self, task: Task, reason: str) -> None:
        """Publish what a task under way waits for; empty if nothing."""
        if task.reason != reason and not task.ended:
            self._set_status(task, task.status, reason)

    def note_forced_stops(self, task: Task, guests: Iterable[str]) -> None:
        """Store ``guests`` that were stopped by force, which the end of ``task`` then reports."""
        lines = "\n".join(dict.fromkeys((*task.forced_stops.splitlines(), *guests)))
        if lines != task.forced_stops:
            task.forced_stops = lines
            self._table.put(task)

    def succeed(self, task: Task, warning: str = "") -> None:
        task.progress_percent = 100
        self._end(task, TaskStatus.SUCCEEDED, warning)

    def fail(self, task: Task, reason: str) -> None:
        task.obstacle = obstacle_of(reason)
        self._end(task, TaskStatus.FAILED, reason)

    def cancel(self, task: Task) -> None:
        """Cancel a task that has not begun. Raises ``Refused`` if it is too late."""
        self.check_cancellable(task)
        self.end_cancelled(task)

    def check_cancellable(self, task: Task) -> None:
        """Raise ``Refused`` if it is too late to cancel ``task``."""
        if task.ended:
            raise Refused(f"task {task.id} has already finished ({task.status})")
        if not task.cancellable:
            raise Refused(
                f"task {task.id} ({task.kind}) is in progress and can't be cancelled at this stage"
            )

    def end_cancelled(self, task: Task, completed: str = "", *, by: str = "the operator") -> None:
        """End a task that was cancelled; ``completed`` is the part that stays done."""
        reason = f"cancelled by {by}"
        self._end(task, TaskStatus.CANCELLED, f"{reason}: {completed}" if completed else reason)

    def _end(self, task: Task, status: TaskStatus, reason: str) -> None:
        task.cancellable = False
        task.ended_s = self.clock.now()
        if task.forced_stops:
            forced = f"force-stopped: {some_of(task.forced_stops.splitlines())}"
            reason = caused_by(f"{reason}; {forced}", reason) if reason else forced
        self._set_status(task, status, reason)

    def _set_status(self, task: Task, status: TaskStatus, reason: str) -> None:
        self.totals[task.kind, task.status] -= 1
        self.totals[task.kind, status] += 1
        task.status = status
        task.reason = reason
        self._table.put(task)
        self._notify(task)

    def _notify(self, task: Task) -> None:
        self.changes += 1
        task.change = self.changes
        task.revision += 1
        task.changed.notify()

    # The store

    def changed_after(self, change: int) -> list[Task]:
        """Return the tasks that have changed after that number of changes."""
        return [task for task in self._tasks.values() if task.change > change]

    def _remember(self, task: Task) -> None:
        self.changes += 1
        task.change = self.changes
        self._tasks[task.number] = task
        self.totals[task.kind, task.status] += 1
        if task.request_id:
            self._of_request[task.request_id] = task
        if task.kind in ORDERS:
            self._last_order[task.entity] = task.number

    def _trim(self) -> None:
        while len(self._tasks) > KEPT:
            oldest = next((task for task in self._tasks.values() if task.ended), None)
            if oldest is None:
                return
            del self._tasks[oldest.number]
            self._of_request.pop(oldest.request_id, None)
            self._store.write("DELETE FROM tasks WHERE number = ?", (oldest.number,))
