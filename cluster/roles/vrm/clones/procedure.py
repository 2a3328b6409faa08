"""Orders to make clones, from the image to the start of the last VM.

Until all volumes exist, the clones are in state *creating*. If anything fails before that, all of
them disappear again. A restart of the VRM continues an order whose image is complete.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, replace
from typing import Any

from cluster.roles.vrm.agents.data_copies import CopyJob, DataCopying, volumes_of
from cluster.roles.vrm.clones.copying import CloneVolumes
from cluster.roles.vrm.clones.images import Images
from cluster.roles.vrm.clones.orders import SEALED, CloneOrder
from cluster.roles.vrm.clones.starting import CloneStart
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.references import ImageUser
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, VmSnapshot
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.group_start import summary
from cluster.runtime.interruption import Interruption
from fusion.base.names import some_of
from fusion.base.reasons import caused_by
from fusion.errors import FusionError, Refused
from fusion.programs.data import DataStep
from fusion.storage.attached_volumes import can_be_copied

#: Kinds of the tasks: clones of a VM, and of a template.
CLONE, DEPLOY = "vm.clone", "template.deploy"


@dataclass(eq=False)
class CloneProcedure:
    """Carries out orders, each for one task."""

    core: Core
    _: KW_ONLY
    log: SnapshotLog
    snapshots: VmSnapshots
    images: Images
    volumes: CloneVolumes
    start: CloneStart
    copying: DataCopying

    def __post_init__(self) -> None:
        self._interruptions: dict[Task, Interruption] = {}

    def begin(self, task: Task, image: VmSnapshot | None) -> None:
        """Begin an order within the transaction that stores it.

        Without an ``image``, the source is one as it is now.
        """
        if image is not None:
            self.log.references.add(image.number, ImageUser.of_task(task))
            self._set_image(task, image)
        self._begin(task)

    def resume(self, task: Task) -> None:
        """Continue an order that a restart of the VRM interrupted."""
        order = CloneOrder.of(task)
        clones = order.clones(self.core.inventory)
        if order.complete:
            self.start.keep(task, clones, memory=order.memory)
            self.core.spawn(self._start(task, clones))
        elif order.cancelled or not order.snapshot:
            why = (
                "it was cancelled"
                if order.cancelled
                else f"{RESTARTED} before the image was created"
            )
            self.core.spawn(self._undo(task, clones, why))
        else:
            self._begin(task)

    def _begin(self, task: Task) -> None:
        self.core.tasks.unlock(task)
        self._interruptions[task] = Interruption()
        self.core.spawn(self._make(task))

    async def cancel(self, task: Task) -> None:
        """Undo an order; its task ends when nothing is left.

        Raises ``Refused`` if it is too late.
        """
        self.core.tasks.check_cancellable(task)
        self._change(task, cancelled=True)
        self.core.tasks.lock(task)
        self._interruptions[task].interrupt(Refused("it was cancelled"))

    # The procedure

    async def _make(self, task: Task) -> None:
        order = CloneOrder.of(task)
        clones = order.clones(self.core.inventory)
        try:
            image = await self._image(task, order)
            with self._interruptions[task]:
                await self._copy(task, image, order, clones)
            self.core.tasks.lock(task)
            with self.core.store.transaction():
                for vm in clones:
                    if vm.epoch < SEALED:
                        self.core.inventory.epochs.raise_epoch(vm)
            await self.volumes.seal(clones)
            await self.core.program_data.carry_out(image.data_order(DataStep.CLONE, clones))
        except FusionError as failure:
            await self._undo(task, clones, str(failure))
            return
        finally:
            del self._interruptions[task]
        self._complete(task, order, clones, image)
        if order.start:
            await self._start(task, clones)

    async def _copy(
        self, task: Task, image: VmSnapshot, order: CloneOrder, clones: Sequence[Vm]
    ) -> None:
        """Make the volumes, which take their space at once, and then wait for their data."""
        volumes = {} if order.linked or order.is_test else volumes_of(image.vm, image.number)
        last_share = 0.5 if order.start else 1.0
        has_load = bool(volumes) and any(image.vm.spec.disk_loads())
        has_data = has_load or any(it.data_bytes or it.assumed_bytes for it in volumes.values())

        def progress(share: float) -> None:
            if not has_data:
                self.core.tasks.progress(task, share * last_share)

        await self.volumes.make(image, order, clones, progress)
        job = CopyJob(
            f"template {task.entity}" if task.kind == DEPLOY else f"VM {image.vm.title}",
            volumes,
            await self.copying.data_bytes(volumes, image.number),
            vm=image.vm if task.kind == CLONE else None,
            task=task,
            targets=clones[0].spec.volumes,
            times=len(clones),
            last_share=last_share,
        )
        await self.copying.copy(job)

    async def _image(self, task: Task, order: CloneOrder) -> VmSnapshot:
        """Return the image of an order, a new hidden snapshot unless it has one."""
        image = self.log.get(order.snapshot)
        if image is None:
            source = self.core.inventory.vms.get(order.source)
            if source is None:
                raise Refused("the source was deleted")
            image = await self.images.take(source, task)
            clone, *_ = order.clones(self.core.inventory)
            if not can_be_copied(clone.spec, image.vm.spec, image.number):
                raise Refused(f"the disks of VM {source.title} changed in the meantime")
            with self.core.store.transaction():
                self._set_image(task, image)
        return image

    def _set_image(self, task: Task, image: VmSnapshot) -> None:
        """Store the image, with the references of linked clones to it."""
        order = self._change(task, snapshot=image.number)
        if order.linked:
            for vm in order.clones(self.core.inventory):
                self.images.add(image, vm)

    def _complete(
        self, task: Task, order: CloneOrder, clones: Sequence[Vm], image: VmSnapshot
    ) -> None:
        """Record that all clones exist."""
        kind = "linked clone" if order.linked else "clone"
        made = some_of([vm.name for vm in clones])
        text = (
            f"{len(clones)} {kind}{'s' if len(clones) > 1 else ''} of VM {image.vm.title}: {made}"
        )
        with self.core.store.transaction():
            self.core.inventory.catalog.created(clones)
            if order.memory:
                for vm in clones:
                    self.core.inventory.vm_states.hibernate(vm, SEALED, image.cpu_generation)
            self._change(task, complete=True)
            self.snapshots.release(image, ImageUser.of_task(task))
            self._emit(task, Severity.INFO, text)
            if not order.start:
                self.core.tasks.succeed(task)

    async def _start(self, task: Task, clones: Sequence[Vm]) -> None:
        """Start the clones, which exist from now on whatever happens."""
        failures = await self.start.start(task, clones)
        if not failures:
            self.core.tasks.succeed(task)
            return
        why = summary(failures, len(clones))
        reason = caused_by(f"all clones were created, but {why}", why)
        self.core.tasks.fail(task, reason)
        self._emit(task, Severity.INFO, reason)

    async def _undo(self, task: Task, clones: Sequence[Vm], reason: str) -> None:
        """Remove all clones of an order, and then end its task."""
        self.core.tasks.lock(task)
        if clones:
            await self.volumes.delete(clones, task)
        with self.core.store.transaction():
            for vm in clones:
                self.images.release_all(vm)
                self.core.inventory.catalog.delete(vm)
            self.snapshots.release_all(ImageUser.of_task(task))
            if CloneOrder.of(task).cancelled:
                self.core.tasks.end_cancelled(task)
                return
            reason = caused_by(f"no VM was created: {reason}", reason)
            self.core.tasks.fail(task, reason)
            self._emit(task, Severity.ERROR, reason)

    def _emit(self, task: Task, severity: Severity, text: str) -> None:
        vm = task.entity if task.kind == CLONE else ""
        self.core.events.emit(severity, task.kind, text, vm=vm, task=task.id)

    def _change(self, task: Task, **changes: Any) -> CloneOrder:
        """Store a changed order, and return it."""
        order = replace(CloneOrder.of(task), **changes)
        self.core.tasks.set_mode(task, order.packed())
        return order
