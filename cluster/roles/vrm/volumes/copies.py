"""Volumes that get the content of another one, from the order to the last block.

The content is that of a snapshot, so the source may change meanwhile. An array takes content only
by the number of its order, and only as long as no VM has the volume: late requests change nothing.
"""

from __future__ import annotations

import json
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial
from typing import NamedTuple

from cluster.roles.vrm.agents.data_copies import CopyJob, DataCopying
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.snapshots.references import ImageUser
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, SnapshotState, VmSnapshot
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.clients import VolumeArrays
from cluster.roles.vrm.volumes.procedure import CREATE, VolumeProcedure
from cluster.roles.vrm.volumes.repetition import Repetition
from cluster.roles.vrm.volumes.snapshot_log import VolumeSnapshotLog
from cluster.roles.vrm.volumes.snapshots import VolumeSnapshots
from cluster.roles.vrm.volumes.sources import CopySource
from cluster.roles.vrm.volumes.volume_log import LooseVolume, VolumeLog, VolumeState
from cluster.runtime.hooks import Event
from cluster.runtime.interruption import Interruption
from fusion.base.reasons import caused_by
from fusion.base.volume_id import VolumeId
from fusion.errors import FusionError, Refused
from fusion.spec import VolumeSpec

#: Kind of the tasks that copy into a volume which exists.
COPY = "volume.copy"

CANCELLED = "it was cancelled"


class CopyOrder(NamedTuple):
    """Source of a copy, as its task keeps it.

    ``image`` tells a snapshot of a VM from one of the volume alone.
    """

    volume: str
    array: str
    snapshot: int
    image: bool

    @staticmethod
    def of(task: Task) -> CopyOrder | None:
        """Return the source; ``None`` if the volume begins empty."""
        _, _, details = task.mode.partition(" ")
        return CopyOrder(*json.loads(details)) if details else None

    @property
    def volume_id(self) -> VolumeId:
        found = VolumeId.parse(self.volume)
        assert found is not None
        return found


@dataclass(eq=False)
class VolumeCopies:
    """Carries out copies, each for one task: into new volumes, and into others that no VM has."""

    core: Core
    _: KW_ONLY
    log: VolumeLog
    snapshot_log: VolumeSnapshotLog
    snapshots: VolumeSnapshots
    images: SnapshotLog
    vm_snapshots: VmSnapshots
    arrays: VolumeArrays
    repetition: Repetition
    procedure: VolumeProcedure
    copying: DataCopying

    def __post_init__(self) -> None:
        self._interruptions: dict[Task, Interruption] = {}
        #: A volume has all of its content, while the source still exists.
        self.copied = Event[[LooseVolume, CopyOrder]]()
        for kind in (CREATE, COPY):
            self.core.kinds.register(kind, self._resume, self.cancel)

    def begin(self, volume: LooseVolume, source: CopySource, task: Task) -> None:
        """Store the source with its task, within the transaction that stores the order."""
        snapshot, array = source.snapshot, source.spec.array
        if snapshot is None:
            snapshot = self.snapshot_log.add(source.volume, source.spec, "", hidden=True)
        image = isinstance(snapshot, VmSnapshot)
        if image:
            self.images.references.add(snapshot.number, ImageUser.of_task(task))
        order = CopyOrder(str(source.volume), array, snapshot.number, image)
        self.core.tasks.set_mode(task, f"{volume.id} {json.dumps(order)}")
        self._run(volume, order, task)

    async def cancel(self, task: Task) -> None:
        """End a copy, and delete what there is of it. Raises ``Refused`` if it is too late."""
        self.core.tasks.check_cancellable(task)
        volume, order = self.procedure.volume_of(task), CopyOrder.of(task)
        assert volume is not None and order is not None  # as long as the task is under way
        self._end(volume, order, task, CANCELLED)
        self._interruptions[task].interrupt(Refused(CANCELLED))

    # The procedure

    def _run(self, volume: LooseVolume, order: CopyOrder, task: Task) -> None:
        snapshot = self.snapshot_log.get(order.snapshot)
        if snapshot is not None:
            snapshot.copies.append(task)
        self._interruptions[task] = Interruption()
        self.core.tasks.unlock(task)
        self.core.spawn(self._make(volume, order, task))

    async def _make(self, volume: LooseVolume, order: CopyOrder, task: Task) -> None:
        attempt = self.repetition.attempt
        try:
            with self._interruptions[task]:
                snapshot = self.snapshot_log.get(order.snapshot)
                if snapshot is not None and snapshot.hidden:
                    await self.snapshots.take(snapshot)
                    self.snapshot_log.set_state(snapshot, SnapshotState.READY)
                if task.kind == CREATE:
                    await attempt(partial(self.arrays.create, volume))
                await self._copy_data(volume, order, task)
                await self.transfer(volume, order, task)
        except FusionError as failure:
            if not task.ended:
                self._end(volume, order, task, str(failure))
            return
        finally:
            del self._interruptions[task]
        self.copied(volume, order)
        with self.core.store.transaction():
            self.log.put(volume.id, volume.spec, VolumeState.FREE)
            self._release(order, task)
            self.core.outcomes.succeed(
                task, f"volume {volume.title} now contains a copy of {order.volume}"
            )

    async def _copy_data(self, volume: LooseVolume, order: CopyOrder, task: Task) -> None:
        """Give a volume the data of its source in place of its content, and take the time."""
        found = self.log.find(order.volume)
        source = {found.id: found.spec}
        data_bytes = await self.copying.data_bytes(source, order.snapshot)
        await self.repetition.attempt(partial(self.arrays.clear, volume, data_bytes[found.id]))
        title = f"volume {found.title}"
        job = CopyJob(title, source, data_bytes, vm=found.vm, task=task, targets=[volume.spec])
        await self.copying.copy(job)

    async def transfer(self, volume: LooseVolume, order: CopyOrder, task: Task) -> None:
        """Write all blocks of a source, in the order of their offsets. Raises ``FusionError``."""
        attempt, offset = self.repetition.attempt, 0
        total_bytes = done_bytes = 0
        while True:
            reply = await attempt(
                partial(self.arrays.read, order.array, order.volume_id, order.snapshot, offset)
            )
            total_bytes = total_bytes or reply.total_bytes
            if reply.blocks:
                await attempt(partial(self.arrays.write, volume, reply.blocks))
                offset = reply.blocks[-1].offset + 1
                done_bytes += sum(block.size_bytes for block in reply.blocks)
                self.core.tasks.raise_progress(task, min(done_bytes / max(total_bytes, 1), 1.0))
            if not reply.more:
                return

    def _end(self, volume: LooseVolume, order: CopyOrder, task: Task, reason: str) -> None:
        """End a copy that failed or was cancelled: a new volume is deleted, another one emptied."""
        made = task.kind == CREATE
        with self.core.store.transaction():
            if made:
                self.log.put(volume.id, volume.spec, VolumeState.DELETING)
                text = f"volume {volume.title} was not created: {reason}"
            else:
                empty = self.numbered(volume.spec.with_data_of(None))
                self.log.put(volume.id, empty, VolumeState.CREATING)
                text = f"volume {volume.title} is now empty: {reason}"
            self._release(order, task)
            if reason == CANCELLED:
                self.core.outcomes.end_cancelled(task, text)
            else:
                self.core.outcomes.fail(task, caused_by(text, reason))
        self.core.spawn(self.procedure.delete(volume, None) if made else self.empty(volume))

    async def empty(self, volume: LooseVolume) -> None:
        """Delete the content of a volume, which is then free."""
        await self.repetition.insist(partial(self.arrays.clear, volume), None)
        self.log.put(volume.id, volume.spec, VolumeState.FREE)

    def _release(self, order: CopyOrder, task: Task) -> None:
        """End the use of the source, within a transaction."""
        self.vm_snapshots.release_all(ImageUser.of_task(task))
        snapshot = self.snapshot_log.get(order.snapshot)
        if snapshot is not None:
            self.snapshots.release(snapshot, task)

    def numbered(self, spec: VolumeSpec) -> VolumeSpec:
        """Return a specification with a new number, which the content of a copy carries."""
        return replace(spec, attachment=self.core.store.raise_counter("snapshot"))

    # After a restart of the VRM

    def _resume(self, task: Task) -> None:
        order = CopyOrder.of(task)
        if order is None:
            self.procedure.resume(task)
            return
        volume = self.procedure.volume_of(task)
        if volume is None:
            self.core.tasks.fail(task, f"{RESTARTED}, and its volume is gone")
            return
        self._run(volume, order, task)

    def finish(self) -> None:
        """Continue to empty volumes whose copies have failed."""
        for volume in self.log.loose():
            if volume.state is VolumeState.CREATING and not self.procedure.has_resumed(volume):
                self.core.spawn(self.empty(volume))
