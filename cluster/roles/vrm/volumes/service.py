"""Service for volumes."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Protocol

from cluster.roles.vrm import messages
from cluster.roles.vrm.agents.array_client import ArrayUnavailable
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes import snapshots
from cluster.roles.vrm.volumes.copies import COPY
from cluster.roles.vrm.volumes.limits import LIMIT, LOAD
from cluster.roles.vrm.volumes.moves import MIGRATE
from cluster.roles.vrm.volumes.orders import CheckedMoves
from cluster.roles.vrm.volumes.parts import VolumeParts
from cluster.roles.vrm.volumes.procedure import ATTACH, CREATE, DETACH, REMOVE, RESIZE
from cluster.roles.vrm.volumes.volume_log import FoundVolume, VolumeState
from cluster.rpc.convert import disk_from_message, disk_to_message, qos_from_message, qos_to_message
from cluster.rpc.errors import unary
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1 import volumes_pb2_grpc, vrm_pb2
from cluster.rpc.v1.common_pb2 import Label
from cluster.rpc.v1.snapshots_pb2 import SnapshotState
from fusion.base.volume_id import VolumeId
from fusion.errors import FusionError, InvalidInput
from fusion.spec import VolumeSpec
from fusion.storage.attached_volumes import id_of
from fusion.units import MAX_SIZE_BYTES

_STATES = {state: pb.VolumeState.Value(f"VOLUME_STATE_{state.name}") for state in VolumeState}


class _Order(Protocol):
    """Any request for a task."""

    request_id: str


@dataclass(eq=False)
class VolumesService(volumes_pb2_grpc.VolumesServicer):
    """Starts orders about volumes, and lists them."""

    core: Core
    volumes: VolumeParts

    @unary
    async def CreateVolume(self, request: pb.CreateVolumeOrder) -> vrm_pb2.Task:
        size_bytes, thin = _size(request.size_bytes), not request.thick
        wanted = VolumeSpec(request.datastore, "", size_bytes, thin, shared=request.shared)
        parts = self.volumes

        def create(request_id: str) -> Task:
            parts.labels.check(request.labels)
            vm = self.core.inventory.vm(request.for_vm) if request.for_vm else None
            task = parts.orders.create(request.name, wanted, request_id, request.source, vm)
            parts.labels.replace(parts.log.find(task.entity).id, request.labels)
            return task

        return self._once(CREATE, request, create)

    @unary
    async def DeleteVolume(self, request: pb.VolumeOrder) -> vrm_pb2.Task:
        return self._once(REMOVE, request, partial(self.volumes.orders.remove, request.volume))

    @unary
    async def AttachVolume(self, request: pb.AttachVolumeOrder) -> vrm_pb2.Task:
        def attach(request_id: str) -> Task:
            vm = self.core.inventory.vm(request.vm)
            index = request.index if request.HasField("index") else None
            return self.volumes.orders.attach(request.volume, vm, request_id, index)

        return self._once(ATTACH, request, attach)

    @unary
    async def DetachVolume(self, request: pb.DetachVolumeOrder) -> vrm_pb2.Task:
        def detach(request_id: str) -> Task:
            vm = self.core.inventory.vm(request.vm) if request.vm else None
            return self.volumes.orders.detach(
                request.volume, request_id, drop_snapshots=request.drop_snapshots, vm=vm
            )

        return self._once(DETACH, request, detach)

    @unary
    async def ResizeVolume(self, request: pb.ResizeVolumeOrder) -> vrm_pb2.Task:
        def resize(request_id: str) -> Task:
            size_bytes = _size(request.size_bytes)
            return self.volumes.orders.resize(request.volume, size_bytes, request_id)

        return self._once(RESIZE, request, resize)

    @unary
    async def LimitVolume(self, request: pb.LimitVolumeOrder) -> vrm_pb2.Task:
        qos, keep = qos_from_message(request.qos), not request.qos.weight
        change = partial(self.volumes.limits.change, request.volume, qos, keep_weight=keep)
        return self._once(LIMIT, request, change)

    @unary
    async def LoadVolume(self, request: pb.LoadVolumeOrder) -> vrm_pb2.Task:
        load = disk_from_message(request.disk) if request.HasField("disk") else None
        return self._once(LOAD, request, partial(self.volumes.limits.load, request.volume, load))

    @unary
    async def CopyVolume(self, request: pb.CopyVolumeOrder) -> vrm_pb2.Task:
        copy = partial(self.volumes.orders.copy, request.source, request.volume)
        return self._once(COPY, request, copy)

    @unary
    async def MigrateVolume(self, request: pb.MigrateVolumeOrder) -> vrm_pb2.Task:
        migrate = partial(self.volumes.orders.migrate, request.volume, request.datastore)
        return self._once(MIGRATE, request, migrate)

    @unary
    async def CheckMoves(self, request: pb.CheckMovesQuery) -> pb.CheckMovesAnswer:
        answer = pb.CheckMovesAnswer()
        earlier = CheckedMoves()
        for move in request.moves:
            try:
                await self.volumes.orders.check_move(move.volume, move.datastore, earlier)
            except ArrayUnavailable:
                answer.possible.append(False)
            except FusionError as refusal:
                answer.refusal = answer.refusal or str(refusal)
                answer.possible.append(False)
            else:
                answer.possible.append(True)
        return answer

    @unary
    async def ListUsableDatastores(
        self, request: pb.UsableDatastoresQuery
    ) -> pb.UsableDatastoresAnswer:
        orders = self.volumes.orders
        usable = filter(orders.is_usable, orders.datastores.array_of)
        return pb.UsableDatastoresAnswer(datastores=usable)

    @unary
    async def CreateVolumeSnapshot(self, request: pb.VolumeSnapshotOrder) -> vrm_pb2.Task:
        create = partial(self.volumes.snapshots.create, request.volume, request.name)
        return self._once(snapshots.CREATE, request, create)

    @unary
    async def DeleteVolumeSnapshot(self, request: pb.VolumeSnapshotOrder) -> vrm_pb2.Task:
        delete = partial(self.volumes.snapshots.delete, request.volume, request.name)
        return self._once(snapshots.DELETE, request, delete)

    @unary
    async def ListVolumeSnapshots(
        self, request: pb.ListVolumeSnapshotsQuery
    ) -> pb.ListVolumeSnapshotsAnswer:
        log, snapshots = self.volumes.log, self.volumes.snapshot_log
        only = log.find(request.volume).id if request.volume else None
        listed = snapshots.of_volume(only) if only else snapshots.all(request.uuid)
        found = [each for each in listed if not each.hidden]
        names = {each.volume: log.find(str(each.volume)).spec.name for each in found}
        places = () if request.without_sizes else ((each.array, each.volume) for each in found)
        uses = await self._ask_each(places, self.volumes.arrays.stored_bytes)
        return pb.ListVolumeSnapshotsAnswer(
            snapshots=[
                pb.VolumeSnapshotEntry(
                    number=each.number,
                    name=each.name,
                    volume=str(each.volume),
                    volume_name=names.get(each.volume, ""),
                    size_bytes=each.size_bytes,
                    state=SnapshotState.Value(f"SNAPSHOT_STATE_{each.state.name}"),
                    taken_s=each.taken_s,
                    array=each.array,
                    stored_bytes=uses.get(each.array, {}).get(each.number),
                )
                for each in found
            ]
        )

    @unary
    async def ListVolumes(self, request: pb.ListVolumesQuery) -> pb.ListVolumesAnswer:
        if request.volumes:
            found = [self.volumes.log.find(name) for name in request.volumes]
        elif request.vm:
            log = self.volumes.log
            found = [
                replace(each, members=log.find(str(each.id)).members) if each.spec.shared else each
                for each in log.of_vm(self.core.inventory.vm(request.vm))
            ]
        else:
            found = list(self.volumes.log.all())
        places = () if request.without_use else ((each.spec.array, each.id) for each in found)
        uses = await self._ask_each(places, self.volumes.arrays.allocated_bytes)
        entries = [
            _entry(volume, uses.get(volume.spec.array, {}), self.volumes.labels.of(volume.id))
            for volume in found
        ]
        conditions = self.core.pools.volume_conditions()
        for volume, entry in zip(found, entries, strict=True):
            entry.condition = conditions.get((entry.array, entry.id), "")
            self._add_load(volume, entry)
        return pb.ListVolumesAnswer(volumes=entries)

    def _add_load(self, volume: FoundVolume, entry: pb.VolumeEntry) -> None:
        """Add the load on a volume, and what the guests of all its VMs get of it."""
        load = volume.spec.disk
        for vm in volume.vms:
            for index, its, its_load in vm.spec.disk_loads():
                if id_of(vm.number, index, its) == volume.id:
                    load = its_load
                    use = self.core.inventory.disk_use.by_volume(vm.number).get(index)
                    if use is not None and vm.host is not None:
                        entry.wanted_iops += use.wanted_iops
                        entry.served_iops += use.served_iops
        if load is not None:
            entry.disk.CopyFrom(disk_to_message(load))

    async def _ask_each[Key](
        self,
        places: Iterable[tuple[str, VolumeId]],
        question: Callable[[str, Iterable[VolumeId]], Awaitable[dict[Key, int]]],
    ) -> dict[str, dict[Key, int]]:
        """Ask each array about its volumes in ``places``; a silent array has an empty answer."""
        names: dict[str, dict[VolumeId, None]] = {}
        for array, volume_id in places:
            names.setdefault(array, {})[volume_id] = None

        async def ask(array: str) -> dict[Key, int]:
            try:
                return await question(array, names[array])
            except FusionError:
                return {}

        if not names:  # waits for nothing, as readers of simulated runs need it
            return {}
        return dict(zip(names, await asyncio.gather(*map(ask, names)), strict=True))

    @unary
    async def SetVolumeLabels(self, request: pb.SetVolumeLabelsRequest) -> pb.SetVolumeLabelsReply:
        self.volumes.labels.replace(self.volumes.log.find(request.volume).id, request.labels)
        return pb.SetVolumeLabelsReply()

    def _once(self, kind: str, request: _Order, start: Callable[[str], Task]) -> vrm_pb2.Task:
        begin = partial(start, request.request_id)
        return messages.task_once(self.core.tasks, request.request_id, kind, None, begin)


def _size(size_bytes: int) -> int:
    if size_bytes > MAX_SIZE_BYTES:
        raise InvalidInput("size: too large for any array; use a size such as 100GiB")
    return size_bytes


def _entry(
    volume: FoundVolume, uses: dict[VolumeId, int], labels: Sequence[Label]
) -> pb.VolumeEntry:
    return pb.VolumeEntry(
        id=str(volume.id),
        name=volume.spec.name,
        datastore=volume.spec.datastore,
        array=volume.spec.array,
        size_bytes=volume.spec.size_bytes,
        thick=not volume.spec.thin,
        state=_STATES[volume.state],
        vm=volume.vm.name if volume.vm is not None else "",
        vm_id=volume.vm.id if volume.vm is not None else "",
        index=volume.index,
        allocated_bytes=uses.get(volume.id),
        labels=labels,
        shared=volume.spec.shared,
        members=[
            pb.VolumeMember(vm=vm.name, vm_id=vm.id, index=index)
            for vm in volume.members
            for index, its in vm.spec.indexed_volumes()
            if its.id == volume.id
        ],
        qos=qos_to_message(volume.spec.qos),
    )
