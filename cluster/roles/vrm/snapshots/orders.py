"""Orders about snapshots that are under way, and requests that are repeated until carried out."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import KW_ONLY, dataclass
from functools import partial

from cluster.roles.vrm.agents.array_client import ArrayUnavailable
from cluster.roles.vrm.agents.data_copies import DataCopying, volumes_of
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.clients import SnapshotArrays
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, VmSnapshot
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.tasks import Task
from fusion.errors import FusionError, Refused
from fusion.programs.data import DataStep

#: Kinds of tasks.
CREATE, RESTORE, DELETE = "vm.snapshot-create", "vm.snapshot-restore", "vm.snapshot-delete"


@dataclass(eq=False)
class SnapshotOrders:
    """One order per VM at a time, each with a task whose mode begins with its snapshot's number.

    Requests to an array that does not answer are repeated after ``retry_s``.
    """

    core: Core
    log: SnapshotLog
    arrays: SnapshotArrays
    _: KW_ONLY
    retry_s: float
    copying: DataCopying

    def __post_init__(self) -> None:
        self._hidden: set[int] = set()  # numbers of VMs of which a hidden snapshot is taken
        self._instants = set[int]()
        self._instant_over = Broadcast()

    def check_free(self, vm: Vm) -> None:
        """Raise ``Refused`` while an order about a snapshot of ``vm`` is under way."""
        task = self.log.open_task(vm)
        if task is not None:
            raise Refused(
                f"VM {vm.title} is busy with task {task.id} ({task.kind}); wait for it to finish"
            )
        if vm.number in self._hidden:
            raise Refused(
                f"VM {vm.title} is being copied for a clone, template or export; wait for that to "
                "finish"
            )

    async def wait_for_instant(self, vm: Vm) -> None:
        """Return when no snapshot of ``vm`` is being taken for another site, which is brief."""
        while vm.number in self._instants:
            await self._instant_over.wait()

    @contextmanager
    def instant(self, vm: Vm) -> Iterator[None]:
        """Reserve ``vm`` for a hidden snapshot for another site; operators' orders wait."""
        self._instants.add(vm.number)
        try:
            with self.hidden(vm):
                yield
        finally:
            self._instants.discard(vm.number)
            self._instant_over.notify()

    def open(self, kind: str, snapshot: VmSnapshot, request_id: str) -> Task:
        """Open the task of an order, within the transaction that stores the order."""
        vm, mode = snapshot.vm, str(snapshot.number)
        task = self.core.tasks.open(kind, vm.id, vm.name, request_id, mode=mode)
        self.log.note_task(vm, task)
        return task

    @contextmanager
    def hidden(self, vm: Vm) -> Iterator[None]:
        """Refuse other orders about snapshots of ``vm`` meanwhile, without a task."""
        self._hidden.add(vm.number)
        try:
            yield
        finally:
            self._hidden.discard(vm.number)

    def resume(self, vm: Vm, task: Task) -> None:
        """Continue an order from before a restart of the VRM."""
        self.log.note_task(vm, task)

    def snapshot_of(self, task: Task) -> VmSnapshot | None:
        """Return the snapshot that ``task`` is about, if it still exists."""
        return self.log.get(int(task.mode.split()[0]))

    def task_of(self, snapshot: VmSnapshot) -> Task | None:
        """Return the task under way about ``snapshot``."""
        task = self.log.open_task(snapshot.vm)
        return task if task is not None and self.snapshot_of(task) is snapshot else None

    # Requests that cannot be given up

    async def insist[Reply](
        self, snapshot: VmSnapshot, array: str, request: Callable[[], Awaitable[Reply]]
    ) -> Reply:
        """Repeat ``request`` until ``array`` has carried it out; return the answer."""
        while True:
            try:
                return await request()
            except FusionError as failure:
                task = self.task_of(snapshot)
                if task is not None:
                    silent = isinstance(failure, ArrayUnavailable)
                    why = f"waiting for storage {array}" if silent else str(failure)
                    self.core.tasks.set_wait_reason(task, why)
            await self.core.clock.sleep(self.retry_s)

    async def drop(self, snapshot: VmSnapshot) -> None:
        """Have all arrays drop a snapshot, and delete its record last."""
        if (task := self.task_of(snapshot)) is not None and task.kind == DELETE:
            vm, number = snapshot.vm, snapshot.number
            await self.copying.merge(snapshot.title, volumes_of(vm, number), number, task, vm)
        for array in snapshot.vm.spec.arrays:
            await self.insist(snapshot, array, partial(self.arrays.drop, array, snapshot))
        with suppress(FusionError):  # the folder then goes with its VM
            await self.core.program_data.carry_out(snapshot.data_order(DataStep.DROP))
        task = self.task_of(snapshot)
        with self.core.store.transaction():
            self.log.remove(snapshot)
            if task is not None:
                self.core.outcomes.succeed(task, f"{snapshot.title} was deleted", snapshot.vm)
