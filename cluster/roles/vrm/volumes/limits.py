"""Limits and disk loads of volumes, which hosts apply to the guests that use them."""

from __future__ import annotations

import asyncio
from dataclasses import KW_ONLY, dataclass, replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.checks import VolumeChecks
from cluster.roles.vrm.volumes.plugging import VolumePlugging
from cluster.roles.vrm.volumes.volume_log import FoundVolume, VolumeLog
from fusion.errors import FusionError, InvalidInput
from fusion.settings.disk_loads import DiskLoad, VolumeQos
from fusion.spec import VolumeSpec
from fusion.storage.volume_audit import limits_text, load_text
from fusion.vms.rules import load_violations, qos_violations

#: Kinds of tasks. Their mode is the identity of the volume.
LIMIT, LOAD = "volume.limit", "volume.load"


@dataclass(eq=False)
class VolumeLimits:
    """Changes the limits and loads of volumes, also of those that running VMs use.

    Both raise ``FusionError`` with nothing changed.
    """

    core: Core
    _: KW_ONLY
    log: VolumeLog
    checks: VolumeChecks
    plugging: VolumePlugging

    def __post_init__(self) -> None:
        for kind in (LIMIT, LOAD):
            self.core.kinds.register(kind, self._resume)

    def change(
        self, name: str, qos: VolumeQos, request_id: str, *, keep_weight: bool = False
    ) -> Task:
        """Give a volume other limits."""
        found = self.log.find(name)
        if keep_weight:
            qos = replace(qos, weight=found.spec.qos.weight)
        for violation in qos_violations(qos, "qos"):
            raise InvalidInput(str(violation))
        return self._store(LIMIT, found, replace(found.spec, qos=qos), request_id)

    def load(self, name: str, load: DiskLoad | None, request_id: str) -> Task:
        """Give a volume another disk load."""
        found = self.log.find(name)
        for violation in load_violations(load, "disk"):
            raise InvalidInput(str(violation))
        return self._store(LOAD, found, replace(found.spec, disk=load), request_id)

    def _store(self, kind: str, found: FoundVolume, spec: VolumeSpec, request_id: str) -> Task:
        self.checks.check_changeable(found)
        with self.core.store.transaction():
            self.log.configure(found, spec)
            task = self.core.tasks.open(kind, *found.entity, request_id, mode=str(found.id))
        self._begin(replace(found, spec=spec), task)
        return task

    def _begin(self, found: FoundVolume, task: Task) -> None:
        for vm in found.vms:
            vm.holds.take(task, Hold.CHANGE)
        self.core.spawn(self._apply(found, task))

    async def _apply(self, found: FoundVolume, task: Task) -> None:
        """Have the hosts of all its VMs apply the stored values of a volume."""
        await asyncio.gather(*(self._settle(vm, task) for vm in found.vms))
        if task.kind == LIMIT:
            text = f"I/O limits for volume {found.title} changed: {limits_text(found.spec.qos)}"
        else:
            text = f"disk load for volume {found.title} changed: {load_text(found.spec.disk)}"
        with self.core.store.transaction():
            self.core.outcomes.succeed(task, text, found.vm)

    async def _settle(self, vm: Vm, task: Task) -> None:
        await self.plugging.settle(vm, vm.epoch)
        vm.holds.drop(task)

    def _resume(self, task: Task) -> None:
        """Finish an order that a restart of the VRM interrupted."""
        try:
            self._begin(self.log.find(task.mode), task)
        except FusionError:
            self.core.tasks.fail(task, f"{RESTARTED}, and volume {task.mode} is gone")
