"""Detachment of a shared volume from one VM, which its array may refuse.

The holder of a reservation keeps the volume while others have it. Only the array can decide that,
and only once the guest sends no more commands.
"""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.plugging import VolumePlugging
from cluster.roles.vrm.volumes.repetition import Repetition
from cluster.roles.vrm.volumes.shared_arrays import SharedArrays
from cluster.roles.vrm.volumes.volume_log import (
    FoundVolume,
    LooseVolume,
    Volume,
    VolumeLog,
    VolumeState,
)
from cluster.rpc.reservations import reservation_from_message
from fusion.errors import FusionError, Refused
from fusion.spec import VmSpec
from fusion.storage.attached_volumes import with_volume, without_volume
from fusion.storage.shared_volumes import check_may_leave


@dataclass(eq=False)
class SharedDetachment:
    """Carries out orders that were checked; each holds its VM until it ends."""

    core: Core
    _: KW_ONLY
    log: VolumeLog
    plugging: VolumePlugging
    arrays: SharedArrays
    repetition: Repetition

    def begin(self, found: FoundVolume, vm: Vm, task: Task) -> None:
        vm.holds.take(task, Hold.CHANGE)
        self.core.spawn(self._detach(found, vm, task))

    async def _detach(self, found: FoundVolume, vm: Vm, task: Task) -> None:
        try:  # so that the holder's guest does not lose the volume for a moment
            there = await self.repetition.attempt(partial(self.arrays.reservation, found))
            check_may_leave(reservation_from_message(there), vm.number, len(there.members))
        except FusionError as refusal:
            self._fail(found, vm, task, refusal)
            return
        with self.core.store.transaction():
            spec = replace(found.spec, index=found.index)
            volume = self.log.put(found.id, spec, VolumeState.DETACHING, vm.number)
            self._configure(vm, without_volume(vm.spec, found.index))
        try:
            await self.plugging.plug_out(vm, vm.epoch)
        except FusionError as refusal:  # the guest goes on with the volume
            self._keep(volume, vm, task, refusal)
            return
        await self._leave(volume, vm, task)

    async def resume(self, volume: LooseVolume, vm: Vm | None, task: Task) -> None:
        """Finish an order whose array may have ended the attachment already."""
        self.log.put(volume.id, volume.spec, VolumeState.DETACHING, volume.vm_number)
        if vm is not None:
            await self.plugging.settle(vm, vm.epoch)
        await self._leave(volume, vm, task)

    async def _leave(self, volume: LooseVolume, vm: Vm | None, task: Task) -> None:
        """End the attachment at the array, or return the volume to a VM that has to keep it."""
        while True:
            try:
                await self.arrays.leave(volume, always=vm is None or vm.deleted)
                break
            except FusionError as failure:
                refused = isinstance(failure, Refused)
                if refused and vm is not None and await self._attach_again(volume, vm):
                    self._keep(volume, vm, task, failure)
                    return
                self.core.tasks.set_wait_reason(task, f"waiting: {failure}")
            await self.core.clock.sleep(self.repetition.retry_s)
        with self.core.store.transaction():
            self.log.remove(volume)
            whose = "its VM" if vm is None else f"VM {vm.title}"
            self.core.outcomes.succeed(task, f"volume {volume.title} was detached from {whose}", vm)
        if vm is not None:
            vm.holds.drop(task)

    async def _attach_again(self, volume: LooseVolume, vm: Vm) -> bool:
        """Give a VM the volume back; return False if no host has it after all.

        The attachment gets a new number, since a request to end the old one may be on its way.
        """
        with self.core.store.transaction():
            spec = replace(volume.spec, attachment=self.core.store.raise_counter("snapshot"))
            self.log.put(volume.id, spec, VolumeState.DETACHING, vm.number)
        epoch = vm.epoch
        try:
            await self.arrays.join(volume, epoch)
            await self.plugging.plug_in(vm, epoch, with_volume(vm.spec, volume.index, volume.spec))
        except FusionError:
            await self.plugging.settle(vm, vm.epoch)
            return False
        return True

    def _keep(self, volume: LooseVolume, vm: Vm, task: Task, reason: FusionError) -> None:
        with self.core.store.transaction():
            self._configure(vm, with_volume(vm.spec, volume.index, volume.spec))
            self.log.remove(volume)
            self._fail(volume, vm, task, reason)

    def _fail(self, volume: Volume, vm: Vm, task: Task, reason: FusionError) -> None:
        with self.core.store.transaction():
            self.core.outcomes.fail(task, f"volume {volume.title} is still attached: {reason}", vm)
        vm.holds.drop(task)

    def _configure(self, vm: Vm, spec: VmSpec) -> None:
        if not vm.deleted:
            self.core.inventory.catalog.configure(vm, spec, unsure=vm.cpu_unsure)
