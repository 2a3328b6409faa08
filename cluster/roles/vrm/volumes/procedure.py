"""Procedures of orders about volumes, and their recovery after a restart of the VRM.

An array takes writes to a volume only by its present attachment. So an order ends when the array
has confirmed it, and an attachment that was given up is ended there, whether it had begun or not.
"""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.clients import VolumeArrays
from cluster.roles.vrm.volumes.plugging import VolumePlugging
from cluster.roles.vrm.volumes.repetition import Repetition
from cluster.roles.vrm.volumes.shared_arrays import SharedArrays
from cluster.roles.vrm.volumes.shared_detachment import SharedDetachment
from cluster.roles.vrm.volumes.unlinking import Unlinking
from cluster.roles.vrm.volumes.volume_log import FoundVolume, LooseVolume, VolumeLog, VolumeState
from fusion.base.reasons import caused_by
from fusion.base.volume_id import VolumeId
from fusion.errors import FusionError
from fusion.spec import VmSpec
from fusion.storage.attached_volumes import with_volume
from fusion.units import format_size

#: Kinds of tasks. Their mode begins with the identity of the volume; the number of the VM follows
#: where a shared one is attached or detached.
CREATE, REMOVE, ATTACH = "volume.create", "volume.remove", "volume.attach"
DETACH, RESIZE = "volume.detach", "volume.resize"


@dataclass(eq=False)
class VolumeProcedure:
    """Carries out orders that are stored."""

    core: Core
    _: KW_ONLY
    log: VolumeLog
    plugging: VolumePlugging
    arrays: VolumeArrays
    repetition: Repetition
    unlinking: Unlinking
    shared_arrays: SharedArrays
    shared_detachment: SharedDetachment

    def __post_init__(self) -> None:
        self._resumed: set[LooseVolume] = set()
        for kind in (REMOVE, ATTACH, DETACH, RESIZE):
            self.core.kinds.register(kind, self.resume)

    async def create(self, volume: LooseVolume, task: Task) -> None:
        """Create a volume, or delete what there may be of it."""
        try:
            await self.repetition.attempt(lambda: self.arrays.create(volume))
        except FusionError as failure:
            with self.core.store.transaction():
                self.log.put(volume.id, volume.spec, VolumeState.DELETING)
                self.core.outcomes.fail(
                    task, caused_by(f"volume {volume.title} was not created: {failure}", failure)
                )
            await self.delete(volume, None)
            return
        with self.core.store.transaction():
            self.log.put(volume.id, volume.spec, VolumeState.FREE)
            self.core.outcomes.succeed(task, f"volume {volume.title} was created")

    async def delete(self, volume: LooseVolume, task: Task | None) -> None:
        await self.repetition.insist(lambda: self.arrays.delete(volume), task)
        with self.core.store.transaction():
            self.log.remove(volume)
            if task is not None:
                self.core.outcomes.succeed(task, f"volume {volume.title} was deleted")

    async def attach(self, volume: LooseVolume, vm: Vm, task: Task) -> None:
        """Attach a volume at the array, and then plug it in; or give it up."""
        epoch = vm.epoch
        attach = self.shared_arrays.join if volume.spec.shared else self.arrays.attach
        try:
            await self.repetition.attempt(lambda: attach(volume, epoch))
            spec = with_volume(vm.spec, volume.index, volume.spec)
            await self.plugging.plug_in(vm, epoch, spec)
            if volume.spec.shared:  # the VM may have joined a group of two sites meanwhile
                self.core.hooks.check_member(vm)
        except FusionError as failure:
            await self.give_up(volume, vm, task, str(failure))
            return
        with self.core.store.transaction():
            self.configure(vm, with_volume(vm.spec, volume.index, volume.spec))
            self.log.remove(volume)
            self.core.outcomes.succeed(
                task, f"volume {volume.title} was attached to VM {vm.title}", vm
            )
        vm.holds.drop(task)

    async def give_up(self, volume: LooseVolume, vm: Vm | None, task: Task, reason: str) -> None:
        """End an attachment that failed, wherever it may have begun."""
        with self.core.store.transaction():
            self.log.put(volume.id, volume.spec, VolumeState.DETACHING, volume.vm_number)
            self.core.tasks.set_wait_reason(task, f"rolling back because {reason}")
        if vm is not None:
            await self.plugging.settle(vm, vm.epoch)
            vm.holds.drop(task)
        with self.core.store.transaction():
            self.core.outcomes.fail(task, f"volume {volume.title} was not attached: {reason}", vm)
        await self.free(volume, None)

    def hold(self, volume: LooseVolume, vm: Vm, task: Task) -> None:
        """Have nothing start ``vm`` until a detachment has given its volumes all their content."""
        if self.unlinking.needs(volume, vm):
            vm.holds.take(task, Hold.PLACE)

    async def detach(self, volume: LooseVolume, vm: Vm, task: Task) -> None:
        """Have the guest write what it has for a volume, and then detach it at the array."""
        try:
            await self.plugging.plug_out(vm, vm.epoch)
            if self.unlinking.needs(volume, vm):
                await self.unlinking.unlink(volume, vm)
        except FusionError as refusal:  # nothing has changed yet
            with self.core.store.transaction():
                self.configure(vm, with_volume(vm.spec, volume.index, volume.spec))
                self.log.remove(volume)
                self.core.outcomes.fail(
                    task, f"volume {volume.title} is still attached: {refusal}", vm
                )
            vm.holds.drop(task)
            return
        vm.holds.drop(task)
        await self.free(volume, task)

    async def free(self, volume: LooseVolume, task: Task | None) -> None:
        """End an attachment at the array, which then accepts another."""
        if volume.spec.shared:  # one that was given up
            leave = partial(self.shared_arrays.leave, volume, always=True)
            await self.repetition.insist(leave, None)
            with self.core.store.transaction():
                self.log.remove(volume)
            return
        await self.repetition.insist(lambda: self.arrays.detach(volume), task)
        vm = self.core.inventory.vms.get(volume.vm_number)
        with self.core.store.transaction():
            self.log.put(volume.id, replace(volume.spec, index=0), VolumeState.FREE)
            if task is not None:
                self.core.outcomes.succeed(task, f"volume {volume.title} was detached", vm)

    async def resize(self, found: FoundVolume, size_bytes: int, task: Task) -> None:
        """Enlarge a volume at its array, and then let its guests see that."""
        vm, text = found.vm, f"volume {found.title} was resized to {format_size(size_bytes)}"
        try:
            await self.repetition.attempt(
                lambda: self.arrays.resize(found.id, found.spec, size_bytes)
            )
        except FusionError as failure:
            with self.core.store.transaction():
                self.core.outcomes.fail(
                    task,
                    caused_by(f"volume {found.title} could not be enlarged: {failure}", failure),
                    vm,
                )
        else:
            self.log.configure(found, replace(found.spec, size_bytes=size_bytes))
            for each in found.vms:
                await self.plugging.settle(each, each.epoch)
            with self.core.store.transaction():
                self.core.outcomes.succeed(task, text, vm)
        for each in found.vms:
            each.holds.drop(task)

    def configure(self, vm: Vm, spec: VmSpec) -> None:
        self.core.inventory.catalog.configure(vm, spec, unsure=vm.cpu_unsure)

    # After a restart of the VRM

    def resume(self, task: Task) -> None:
        """Continue an order; an attachment that was not complete is given up."""
        identity, _, details = task.mode.partition(" ")
        if task.kind == RESIZE:
            self._resume_resize(task, identity, int(details))
            return
        member = int(details) if details and task.kind in (ATTACH, DETACH) else 0
        volume = self.volume_of(task, member)
        if volume is None and member:
            self.core.tasks.fail(task, f"{RESTARTED} before anything changed; try again")
            return
        if volume is None:
            self.core.tasks.fail(task, f"{RESTARTED}, and volume {identity} no longer exists")
            return
        vm = self.core.inventory.vms.get(volume.vm_number)
        if volume.moving and vm is not None:
            vm.holds.take(task, Hold.CHANGE)
            if task.kind == DETACH and not member:
                self.hold(volume, vm, task)
        if task.kind == CREATE:
            self.core.spawn(self.create(volume, task))
        elif task.kind == REMOVE:
            self.core.spawn(self.delete(volume, task))
        elif task.kind == ATTACH:
            self.core.spawn(self.give_up(volume, vm, task, f"{RESTARTED}; try again"))
        elif member:
            self.core.spawn(self.shared_detachment.resume(volume, vm, task))
        else:
            self.core.spawn(self._finish_detaching(volume, vm, task))

    def volume_of(self, task: Task, member: int = 0) -> LooseVolume | None:
        """Return the volume that an open task continues with, if it is not attached or gone."""
        volume_id = VolumeId.parse(task.mode.partition(" ")[0])
        volume = self.log.get(volume_id, member) if volume_id is not None else None
        if volume is not None:
            self._resumed.add(volume)
        return volume

    def has_resumed(self, volume: LooseVolume) -> bool:
        """Return whether a task has continued with ``volume``."""
        return volume in self._resumed

    def _resume_resize(self, task: Task, identity: str, size_bytes: int) -> None:
        try:
            found = self.log.find(identity)
        except FusionError:
            self.core.tasks.fail(task, f"{RESTARTED}, and volume {identity} is gone")
            return
        for vm in found.vms:
            vm.holds.take(task, Hold.CHANGE)
        self.core.spawn(self.resize(found, size_bytes, task))

    async def _finish_detaching(self, volume: LooseVolume, vm: Vm | None, task: Task) -> None:
        """Finish an order whose array may have detached the volume already."""
        if vm is not None:
            await self.plugging.settle(vm, vm.epoch)
            if self.unlinking.needs(volume, vm):
                await self.repetition.insist(lambda: self.unlinking.unlink(volume, vm), task)
            vm.holds.drop(task)
        await self.free(volume, task)

    def finish(self) -> None:
        """Continue what has no task any more: volumes that are given up."""
        for volume in self.log.loose():
            if self.has_resumed(volume):
                continue
            if volume.state is VolumeState.DELETING:
                self.core.spawn(self.delete(volume, None))
            elif volume.moving:
                self.core.spawn(self.free(volume, None))
