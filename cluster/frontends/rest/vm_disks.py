"""Disks of VMs that are more than empty volumes: existing ones, and those with data of an image.

Such a VM is created without volumes, and gets them one after the other while it is off.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from cluster.frontends.http.errors import invalid, refused
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.images import Disks, disk_for
from cluster.frontends.rest.storage_queries import storage_types
from cluster.frontends.rest.views.volumes import volume_view
from cluster.frontends.rest.vm_config import datastore_of, size_of
from cluster.frontends.rest.vm_queries import ended, find_vm, volumes_of
from cluster.frontends.rest.volume_labels import given_volume_labels, wants_shared
from cluster.frontends.rest.volume_queries import create_named_volume, every_volume, find_volume
from cluster.rpc.v1 import common_pb2, snapshots_pb2, volumes_pb2, vrm_pb2
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion.spec import DEFAULT_VOLUME_BYTES
from fusion.storage.attached_volumes import MAX_VOLUMES


@dataclass(frozen=True, slots=True)
class WantedDisk:
    """Disk ``number`` of a new VM: the existing ``volume``, or a new one by ``order``.

    It gets the content of ``image``, if there is one.
    """

    number: int
    volume: volumes_pb2.VolumeEntry | None
    order: volumes_pb2.CreateVolumeOrder
    labels: dict[str, str]
    image: volumes_pb2.VolumeEntry | None


async def wanted_disks(call: Call, image: Disks) -> list[WantedDisk]:
    """Return the disks in the body in their order, unless all are new, empty and not shared."""
    given, disks = call.body.fields("vmConfig").objects("disks"), []
    for number, there in image.items() if not given else ():
        copy = volumes_pb2.CreateVolumeOrder(source=f"volume:{there.id}")
        disks.append(WantedDisk(number, None, copy, {}, there))
    for position, fields in enumerate(given):
        number = fields.integer("sequenceNum") or position + 1
        disks.append(await _wanted_disk(call, fields, number, disk_for(number, image)))
    disks.sort(key=lambda disk: disk.number)
    for first in disks[:1]:
        first.order.shared = False  # it decides on its VM alone
    if all(disk.volume is None and disk.image is None and not disk.order.shared for disk in disks):
        return []
    return disks


async def _wanted_disk(
    call: Call,
    fields: Fields,
    number: int,
    content: volumes_pb2.VolumeEntry | None = None,
    usual_bytes: int = 0,
) -> WantedDisk:
    """Return disk ``number`` as a client describes it, with ``content`` if there is some.

    The client has to give a size unless there is a usual one.
    """
    if (urn := fields.text("volumeUrn")) is not None:
        volume = await find_volume(call, call.urns.identity(urn, "volumes"))
        if volume.vm_id and not volume.shared:
            raise refused(f"volume {volume.id} is attached to VM {volume.vm}; detach it first")
        return WantedDisk(number, volume, volumes_pb2.CreateVolumeOrder(), {}, content)
    given = size_of(fields) if "quantityGB" in fields or not usual_bytes else usual_bytes
    order = volumes_pb2.CreateVolumeOrder(
        datastore=datastore_of(call, fields),
        size_bytes=max(given, content.size_bytes if content is not None else 0),
        thick=fields.boolean("isThin") is False,
        source=f"volume:{content.id}" if content is not None else "",
        shared=wants_shared(fields),
    )
    labels = given_volume_labels(fields) | {"uuid": fields.text("volumeUuid") or ""}
    return WantedDisk(number, None, order, labels, content)


async def add_disks(call: Call, vm: str, disks: Iterable[WantedDisk]) -> None:
    """Give a stopped VM its disks. If that fails, the VM is deleted, but no volume that existed."""
    created = []
    try:
        for disk in disks:
            volume = disk.volume
            if volume is None:
                disk.order.for_vm = vm
                task = await ended(
                    call, await create_named_volume(call, "", disk.order, disk.labels)
                )
                created.append(task.entity)
            elif disk.image is not None:
                await _copy(call, volume, disk.image)
            identity = created[-1] if volume is None else volume.id
            await ended(call, await attach_as(call, await find_vm(call, vm), identity, disk.number))
    except Exception:
        await release_disks(call, await find_vm(call, vm))
        await call.ask(call.vrm.DeleteVm, vrm_pb2.VmOrder(request_id=call.request_id(), vm=vm))
        for identity in created:
            order = volumes_pb2.VolumeOrder(request_id=call.request_id(), volume=identity)
            await call.ask(call.stub(VolumesStub).DeleteVolume, order)
        raise


async def give_disk(call: Call, vm: vrm_pb2.Vm) -> None:
    """Give a VM without volumes an empty one, since VMs of the emulator do not start without.

    Where there are no arrays, they do.
    """
    stores = (await call.ask(call.vrm.ListDatastores, vrm_pb2.ListDatastoresQuery())).datastores
    if vm.spec.volumes or not stores:
        return
    order = volumes_pb2.CreateVolumeOrder(size_bytes=DEFAULT_VOLUME_BYTES, for_vm=vm.id)
    task = await ended(call, await create_named_volume(call, "", order, {}))
    await ended(call, await attach_as(call, vm, task.entity))


async def _copy(
    call: Call, volume: volumes_pb2.VolumeEntry, image: volumes_pb2.VolumeEntry
) -> None:
    order = volumes_pb2.CopyVolumeOrder(
        request_id=call.request_id(), volume=volume.id, source=f"volume:{image.id}"
    )
    await ended(call, await call.ask(call.stub(VolumesStub).CopyVolume, order))


async def attach_as(
    call: Call, vm: vrm_pb2.Vm, volume: str, number: int | None = None
) -> vrm_pb2.Task:
    """Attach a volume to a VM as disk ``number``, or as the next one if that is not possible."""
    order = volumes_pb2.AttachVolumeOrder(request_id=call.request_id(), volume=volume, vm=vm.id)
    taken = [one.index or place for place, one in enumerate(vm.spec.volumes)]
    index = number - 1 if number is not None else -1
    if min(taken, default=-1) < index < MAX_VOLUMES and index not in taken:
        order.index = index
    return await call.ask(call.stub(VolumesStub).AttachVolume, order)


async def name_disks(call: Call, vm: str, disks: Iterable[Json]) -> None:
    """Add to the disks of a VM, as JSON, what clients wrote about its volumes."""
    types = await storage_types(call)
    volumes = [volume_view(call.urns, types, volume) for volume in await every_volume(call, vm)]
    known = {volume["urn"]: volume for volume in volumes}
    for disk in disks:
        volume = known.get(disk["volumeUrn"])
        if volume is not None:
            disk |= {"volumeUuid": volume["uuid"], "diskName": volume["name"]}
            disk |= {name: volume[name] for name in ("type", "indepDisk", "persistentDisk")}


@dataclass(slots=True)
class CloneDisks:
    """Differences of the disks of a clone from those of its source, by their places.

    Clones begin on one ``datastore``, or on those of the source; some disks change afterwards.
    """

    datastore: str = ""
    larger: dict[int, int] = field(default_factory=dict)  # bytes
    moved: dict[int, str] = field(default_factory=dict)  # datastores
    dropped: list[int] = field(default_factory=list)
    added: list[WantedDisk] = field(default_factory=list)

    @property
    def change(self) -> bool:
        """Whether disks change once they are copied."""
        return bool(self.larger or self.moved or self.dropped or self.added)


async def clone_disks(call: Call, source: common_pb2.VmSpec, count: int) -> CloneDisks:
    """Return the changes of disks in the body of a request for ``count`` clones.

    If the client lists disks, the clone has those only. The first one always is a copy.
    """
    found, given = CloneDisks(), call.body.fields("vmConfig").objects("disks")
    places = {(one.index or place) + 1: place for place, one in enumerate(source.volumes)}
    copied = {0}
    for position, fields in enumerate(given):
        number = fields.integer("sequenceNum") or position + 1
        place, urn = places.get(number), fields.text("volumeUrn")
        if place is None or (place and (urn or fields.boolean("isDataCopy") is False)):
            usual_bytes = 0 if place is None else source.volumes[place].size_bytes
            disk = await _wanted_disk(call, fields, number, usual_bytes=usual_bytes)
            found.added.append(disk)
            if urn and count > 1:
                raise invalid("volumeUrn: clones can't share the same volume")
            continue
        copied.add(place)
        volume, store = source.volumes[place], datastore_of(call, fields)
        size_bytes = size_of(fields) if "quantityGB" in fields else 0
        if size_bytes > volume.size_bytes:
            found.larger[place] = size_bytes
        if store and store != volume.datastore:
            found.moved[place] = store
    if given:
        found.dropped = [place for place in places.values() if place not in copied]
    if len(found.moved) == len(source.volumes) and len({*found.moved.values()}) == 1:
        (store,) = {*found.moved.values()}
        request = vrm_pb2.ListDatastoresQuery(names=[store])
        (there,) = (await call.ask(call.vrm.ListDatastores, request)).datastores
        if {there.array} == {volume.array for volume in source.volumes}:
            found.datastore, found.moved = store, {}
    return found


async def change_disks(call: Call, vm: vrm_pb2.Vm, disks: CloneDisks) -> None:
    """Enlarge, move, delete and add disks of a new clone, which is off."""
    volumes, stub = volumes_of(vm), call.stub(VolumesStub)
    for place in disks.dropped:
        order = volumes_pb2.VolumeOrder(request_id=call.request_id(), volume=volumes[place])
        detach = volumes_pb2.DetachVolumeOrder(request_id=call.request_id(), volume=volumes[place])
        await ended(call, await call.ask(stub.DetachVolume, detach))
        await ended(call, await call.ask(stub.DeleteVolume, order))
    for place, size_bytes in disks.larger.items():
        resize = volumes_pb2.ResizeVolumeOrder(
            request_id=call.request_id(), volume=volumes[place], size_bytes=size_bytes
        )
        await ended(call, await call.ask(stub.ResizeVolume, resize))
    for place, store in disks.moved.items():
        await ended(call, await move_volume(call, volumes[place], store))
    await add_disks(call, vm.id, sorted(disks.added, key=lambda disk: disk.number))


async def move_volume(call: Call, volume: str, datastore: str) -> vrm_pb2.Task:
    order = volumes_pb2.MigrateVolumeOrder(
        request_id=call.request_id(), volume=volume, datastore=datastore
    )
    return await call.ask(call.stub(VolumesStub).MigrateVolume, order)


async def release_disks(call: Call, vm: vrm_pb2.Vm) -> None:
    """Detach all volumes of a stopped VM, whose snapshots are deleted for that."""
    stub = call.stub(VmSnapshotsStub)
    listed = await call.ask(stub.ListVmSnapshots, snapshots_pb2.ListVmSnapshotsRequest(vm=vm.id))
    for snapshot in reversed(listed.snapshots):
        order = snapshots_pb2.SnapshotOrder(
            request_id=call.request_id(), vm=vm.id, name=snapshot.name
        )
        await ended(call, await call.ask(stub.DeleteSnapshot, order))
    for volume in reversed(volumes_of(vm)):  # the first one decides on the VM until the end
        detach = volumes_pb2.DetachVolumeOrder(
            request_id=call.request_id(), volume=volume, vm=vm.id
        )
        await ended(call, await call.ask(call.stub(VolumesStub).DetachVolume, detach))
