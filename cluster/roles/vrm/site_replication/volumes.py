"""Volumes of the VMs that hold copies: they follow those of the VMs at the other datacenter."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.export_import.clients import TransferArrays
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.site_replication.records import CopyLog
from cluster.roles.vrm.snapshots.clients import SnapshotArrays
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task, TaskStatus
from cluster.roles.vrm.volumes.parts import VolumeParts
from cluster.roles.vrm.volumes.volume_log import FoundVolume, VolumeState
from cluster.rpc.v1 import copies_pb2 as pb
from fusion.base.volume_id import VolumeId
from fusion.errors import InvalidInput, Refused
from fusion.spec import VmSpec, VolumeSpec
from fusion.storage.attached_volumes import PRESENT, volumes_in, with_volume

#: Kind of the events about a VM or a volume that has left a copy, and was not deleted.
KEPT = "site.kept"


@dataclass(eq=False)
class CopyVolumes:
    """Adds, enlarges, erases and removes volumes in place, so that a VM keeps its snapshots.

    Volumes are added and removed by the tasks that operators use, which outlast a request and a
    restart of the VRM. The record of the group lists the added ones until their copy is complete.
    All methods need the turn of the group, and raise ``FusionError``.
    """

    core: Core
    _: KW_ONLY
    log: CopyLog
    volumes: VolumeParts
    snapshot_arrays: SnapshotArrays
    contents: TransferArrays

    def check_names(
        self, specs: Iterable[VmSpec], own: Collection[int], added: Collection[str]
    ) -> None:
        """Raise ``InvalidInput`` if a volume here, beside those of the ``own`` VMs, has the name of
        one in ``specs``.
        """
        wanted = {
            volume.name: spec.name for spec in specs for volume in spec.volumes if volume.name
        }
        for found in self.volumes.log.all() if wanted else ():
            is_own = (found.vm is not None and found.vm.number in own) or str(found.id) in added
            if found.spec.name in wanted and not is_own:
                raise InvalidInput(
                    f"VM {wanted[found.spec.name]}: volume {found.title} already exists; delete "
                    "one of the two"
                )

    def has_snapshots(self, vm: Vm) -> bool:
        """Return whether a volume of ``vm`` has snapshots of its own."""
        return self.volumes.orders.checks.has_snapshots(vm)

    async def return_to(self, group: str, copies: Iterable[pb.StoredCopyVm]) -> None:
        """Remove the volumes that VMs have got since their snapshots in ``copies``.

        Those of an incomplete copy are deleted. Those of operators become free volumes.
        """
        record = self.log.group(group)
        for each in copies:
            vm = self.core.inventory.vms.get(each.vm_number)
            if vm is None:
                continue
            await self._wait_for_tasks(vm.holds.tasks)
            copied = volumes_in(vm.spec, each.snapshot or PRESENT)
            for index in [index for index, _ in vm.spec.indexed_volumes() if index not in copied]:
                await self._detach(group, self._found(vm, index))
        while record.added_volumes:
            await self._delete(record.added_volumes[-1])
            del record.added_volumes[-1]
            self.log.put(group)

    async def prepare(self, group: str, vm: Vm, wanted: VmSpec, erased: Collection[int]) -> None:
        """Give ``vm`` all volumes of ``wanted``, and empty those at the indexes ``erased``."""
        for index, volume in wanted.indexed_volumes():
            if index not in dict(vm.spec.indexed_volumes()):
                await self._add(group, vm, index, volume)
                continue
            found = self._found(vm, index)
            if volume.size_bytes > found.spec.size_bytes:
                await self._enlarge(found, vm, volume.size_bytes)
            if index in erased:
                erase = partial(self.snapshot_arrays.erase, found.spec.array, vm, index)
                await self.contents.insist(erase)

    async def _add(self, group: str, vm: Vm, index: int, volume: VolumeSpec) -> None:
        orders = self.volumes.orders
        with_place = VolumeSpec(volume.datastore, "", volume.size_bytes, volume.thin)
        creation = orders.create("", with_place, "")
        self.log.group(group).added_volumes.append(creation.entity)
        self.log.put(group)
        await self._succeed(creation)
        found = self.volumes.log.find(creation.entity)
        orders.checks.check_free(found)
        await self._succeed(orders.begin_attaching(found, found.spec, vm, index, ""))

    async def _enlarge(self, found: FoundVolume, vm: Vm, size_bytes: int) -> None:
        resize = partial(self.volumes.arrays.resize, found.id, found.spec, size_bytes)
        await self.contents.insist(resize)
        larger = replace(self._found(vm, found.index).spec, size_bytes=size_bytes)
        spec = with_volume(vm.spec, found.index, larger)
        self.core.inventory.catalog.configure(vm, spec, unsure=False)

    async def _detach(self, group: str, found: FoundVolume) -> None:
        assert found.vm is not None
        if str(found.id) not in self.log.group(group).added_volumes:
            text = (
                f"volume {found.title} is not in any copy of group {group}, so it was detached "
                f"from VM {found.vm.title} and kept as {found.id}"
            )
            self.core.events.emit_about(found.vm, Severity.WARNING, KEPT, text)
        # A volume of the other datacenter may need its name.
        nameless = replace(found, spec=replace(found.spec, name=""))
        await self._succeed(self.volumes.orders.begin_detaching(nameless, found.vm, ""))

    async def _delete(self, identity: str) -> None:
        """Delete a volume of an incomplete copy, unless an operator has made use of it."""
        await self._wait_for_tasks([e for e in self.core.tasks.under_way() if e.entity == identity])
        volume_id = VolumeId.parse(identity)
        assert volume_id is not None
        loose = self.volumes.log.get(volume_id)
        while loose is not None and loose.moving:  # its attachment was given up
            await self.core.clock.sleep(self.core.interval_s)
            loose = self.volumes.log.get(volume_id)
        if loose is not None and loose.state is VolumeState.FREE:
            try:
                removal = self.volumes.orders.remove(identity, "")
            except Refused:
                return
            await self._succeed(removal)

    def _found(self, vm: Vm, index: int) -> FoundVolume:
        return next(found for found in self.volumes.log.of_vm(vm) if found.index == index)

    async def _wait_for_tasks(self, tasks: Iterable[Task]) -> None:
        for task in list(tasks):
            await self.core.tasks.wait_until_ended(task)

    async def _succeed(self, task: Task) -> None:
        await self.core.tasks.wait_until_ended(task)
        if task.status is not TaskStatus.SUCCEEDED:
            raise Refused(task.reason)
