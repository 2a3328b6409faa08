"""Orders about snapshots of single volumes.

The array freezes a volume at one instant, whichever host writes to it. So the VM of the volume may
do anything meanwhile.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import KW_ONLY, dataclass
from functools import partial

from cluster.roles.vrm.agents.data_copies import DataCopying
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotState
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.program_check import check_no_data
from cluster.roles.vrm.volumes.checks import VolumeChecks
from cluster.roles.vrm.volumes.clients import VolumeArrays
from cluster.roles.vrm.volumes.repetition import Repetition
from cluster.roles.vrm.volumes.snapshot_log import VolumeSnapshot, VolumeSnapshotLog
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from fusion.base.reasons import caused_by
from fusion.errors import FusionError, InvalidInput, NotFound, Refused
from fusion.programs.data import NotWithProgram
from fusion.vms.rules import check_snapshot_name

#: Kinds of tasks. Their mode is the number of the snapshot.
CREATE, DELETE = "volume.snapshot-create", "volume.snapshot-delete"


@dataclass(eq=False)
class VolumeSnapshots:
    """Creates and deletes snapshots, one order per volume at a time.

    Requests raise ``FusionError``, with nothing changed, if they are not possible.
    """

    core: Core
    _: KW_ONLY
    volumes: VolumeLog
    log: VolumeSnapshotLog
    checks: VolumeChecks
    arrays: VolumeArrays
    repetition: Repetition
    copying: DataCopying

    def __post_init__(self) -> None:
        self._resumed: set[int] = set()
        for kind in (CREATE, DELETE):
            self.core.kinds.register(kind, self._resume)

    # Requests

    def create(self, volume: str, name: str, request_id: str) -> Task:
        """Take a snapshot of a volume that is free, or attached to a VM in any state."""
        check_snapshot_name(name)
        found = self.volumes.find(volume)
        if self.log.named(found.id, name) is not None:
            raise InvalidInput(
                f"name: volume {found.title} already has a snapshot named {name}; choose another "
                "name"
            )
        check_no_data(self.core, found.vm, found.index, NotWithProgram.COPY)
        self.checks.check_settled(found)
        with self.core.store.transaction():
            snapshot = self.log.add(found.id, found.spec, name)
            mode = str(snapshot.number)
            task = self.core.tasks.open(CREATE, *found.entity, request_id, mode=mode)
        self.core.spawn(self._create(snapshot, task))
        return task

    def delete(self, volume: str, name: str, request_id: str) -> Task:
        """Delete a snapshot that no copy reads."""
        found = self.volumes.find(volume)
        snapshot = self.log.ready(found, name)
        if snapshot.copies:
            copies = ", ".join(task.id for task in snapshot.copies)
            raise Refused(
                f"{snapshot.title} is being copied by task {copies}; wait, or cancel the task"
            )
        self.checks.check_settled(found)
        with self.core.store.transaction():
            self.log.set_state(snapshot, SnapshotState.DELETING)
            mode = str(snapshot.number)
            task = self.core.tasks.open(DELETE, *found.entity, request_id, mode=mode)
        self.core.spawn(self.drop(snapshot, task))
        return task

    # Procedures

    async def take(self, snapshot: VolumeSnapshot) -> None:
        """Have the array take a snapshot, unless it has it. Raises ``FusionError``."""
        await self.repetition.attempt(partial(self.arrays.take, snapshot))

    async def _create(self, snapshot: VolumeSnapshot, task: Task) -> None:
        try:
            await self.take(snapshot)
        except FusionError as failure:
            with self.core.store.transaction():
                self.log.set_state(snapshot, SnapshotState.DELETING)
                self.core.outcomes.fail(
                    task, caused_by(f"failed to take {snapshot.title}: {failure}", failure)
                )
            await self.drop(snapshot, None)
            return
        with self.core.store.transaction():
            self.log.set_state(snapshot, SnapshotState.READY)
            self.core.outcomes.succeed(task, f"{snapshot.title} was taken")

    async def drop(self, snapshot: VolumeSnapshot, task: Task | None) -> None:
        """Delete a snapshot on its array, and its record last."""
        if task is not None:
            with suppress(NotFound):  # it was deleted with its VM
                found = self.volumes.find(str(snapshot.volume))
                volumes = {found.id: found.spec}
                await self.copying.merge(snapshot.title, volumes, snapshot.number, task, found.vm)
        await self.repetition.insist(partial(self.arrays.drop, snapshot), task)
        with self.core.store.transaction():
            self.log.remove(snapshot)
            if task is not None:
                self.core.outcomes.succeed(task, f"{snapshot.title} was deleted")

    # Snapshots for copies

    def release(self, snapshot: VolumeSnapshot, task: Task) -> None:
        """End the use of a snapshot by ``task``, within a transaction; a hidden one is deleted."""
        snapshot.copies.remove(task)
        if snapshot.hidden:
            self.log.set_state(snapshot, SnapshotState.DELETING)
            self.core.spawn(self.drop(snapshot, None))

    # After a restart of the VRM

    def _resume(self, task: Task) -> None:
        snapshot = self.log.get(int(task.mode))
        if snapshot is None:
            self.core.tasks.fail(task, f"{RESTARTED}, and volume {task.entity_name} is gone")
            return
        self._resumed.add(snapshot.number)
        self.core.spawn(
            self._create(snapshot, task) if task.kind == CREATE else self.drop(snapshot, task)
        )

    def finish(self) -> None:
        """Drop the snapshots that were given up, or that no copy reads any more."""
        for snapshot in self.log.all():
            if snapshot.number in self._resumed or snapshot.copies:
                continue
            if snapshot.state is SnapshotState.DELETING or snapshot.hidden:
                self.core.spawn(self.drop(snapshot, None))
