"""Volumes: virtual disks, which can move between VMs; and snapshots of single ones."""

from __future__ import annotations

import math
from collections.abc import Sequence

from cluster.api import values
from cluster.api.connection import Connection, only
from cluster.api.operations.rows import Row
from cluster.api.values import Size
from cluster.rpc.convert import disk_from_message, qos_from_message
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.snapshots_pb2 import SnapshotState
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion.errors import InvalidInput
from fusion.settings.disk_loads import LIMITS


async def list_volumes(
    connection: Connection, vm: str = "", *, without_use: bool = False
) -> list[pb.VolumeEntry]:
    """Return the volumes of a VM, or all. ``without_use``, the VRM asks no array."""
    query = pb.ListVolumesQuery(vm=vm, without_use=without_use)
    return list((await connection.call(VolumesStub(connection.channel).ListVolumes, query)).volumes)


async def find_volume(connection: Connection, volume: str) -> pb.VolumeEntry:
    """Return a volume by its name or id."""
    query = pb.ListVolumesQuery(volumes=[volume])
    answer = await connection.call(VolumesStub(connection.channel).ListVolumes, query)
    return only(answer.volumes, "volume", volume)


def name_and_size(words: Sequence[str], *, sized: bool) -> tuple[str, str | None]:
    """Return name and size of a new volume; one word may be its name unless it is ``sized``."""
    *names, last = words or [""]
    if len(names) > 1:
        raise InvalidInput(
            f"NAME: expected one name followed by the size, but got {len(names)} names"
        )
    if names:
        return names[0], last
    if not sized:
        try:
            values.size(last, "SIZE")
        except InvalidInput:
            return last, None
    return "", last or None


def new_size(size: Size | None, source: str) -> int:
    """Return the bytes of a new volume; 0 for those of its source. Raises ``InvalidInput``."""
    if size is None and not source:
        raise InvalidInput("SIZE: specify the volume size, for example 100GiB")
    return 0 if size is None else values.size(size, "SIZE")


async def create_volume(
    connection: Connection,
    name: str,
    size_bytes: int,
    *,
    source: str = "",
    datastore: str = "",
    thick: bool = False,
    shared: bool = False,
) -> vrm.Task:
    """Create a volume that no VM has; its name may be empty.

    ``source`` is ``VOLUME`` or ``VOLUME/SNAPSHOT``, or a VM or a template for its first disk.
    """
    order = pb.CreateVolumeOrder(
        request_id=connection.request_id(),
        name=name,
        datastore=datastore,
        size_bytes=size_bytes,
        thick=values.switch(thick, "--thick"),
        source=source,
        shared=values.switch(shared, "--shared"),
    )
    return await connection.call(VolumesStub(connection.channel).CreateVolume, order)


async def attach_volume(connection: Connection, volume: str, vm: str) -> vrm.Task:
    """Attach a volume to a running or stopped VM."""
    order = pb.AttachVolumeOrder(request_id=connection.request_id(), volume=volume, vm=vm)
    return await connection.call(VolumesStub(connection.channel).AttachVolume, order)


async def detach_volume(
    connection: Connection, volume: str, vm: str = "", *, drop_snapshots: bool = False
) -> vrm.Task:
    """Detach a volume; ``vm`` is needed if several share it."""
    order = pb.DetachVolumeOrder(
        request_id=connection.request_id(),
        volume=volume,
        vm=vm,
        drop_snapshots=values.switch(drop_snapshots, "--drop-snapshots"),
    )
    return await connection.call(VolumesStub(connection.channel).DetachVolume, order)


async def resize_volume(connection: Connection, volume: str, size_bytes: int) -> vrm.Task:
    """Enlarge a volume."""
    order = pb.ResizeVolumeOrder(
        request_id=connection.request_id(), volume=volume, size_bytes=size_bytes
    )
    return await connection.call(VolumesStub(connection.channel).ResizeVolume, order)


async def copy_volume(connection: Connection, volume: str, source: str) -> vrm.Task:
    """Replace the content of a volume that no VM has by that of ``source``."""
    order = pb.CopyVolumeOrder(request_id=connection.request_id(), volume=volume, source=source)
    return await connection.call(VolumesStub(connection.channel).CopyVolume, order)


async def migrate_volume(connection: Connection, volume: str, datastore: str) -> vrm.Task:
    """Move a volume to another datastore."""
    order = pb.MigrateVolumeOrder(
        request_id=connection.request_id(), volume=volume, datastore=datastore
    )
    return await connection.call(VolumesStub(connection.channel).MigrateVolume, order)


async def delete_volume(connection: Connection, volume: str) -> vrm.Task:
    """Delete a volume that no VM has."""
    order = pb.VolumeOrder(request_id=connection.request_id(), volume=volume)
    return await connection.call(VolumesStub(connection.channel).DeleteVolume, order)


async def create_volume_snapshot(connection: Connection, volume: str, name: str) -> vrm.Task:
    """Take a snapshot of a volume."""
    order = pb.VolumeSnapshotOrder(request_id=connection.request_id(), volume=volume, name=name)
    return await connection.call(VolumesStub(connection.channel).CreateVolumeSnapshot, order)


async def delete_volume_snapshot(connection: Connection, volume: str, name: str) -> vrm.Task:
    """Delete a snapshot of a volume."""
    order = pb.VolumeSnapshotOrder(request_id=connection.request_id(), volume=volume, name=name)
    return await connection.call(VolumesStub(connection.channel).DeleteVolumeSnapshot, order)


async def list_volume_snapshots(connection: Connection, volume: str = "") -> list[Row]:
    """Return the snapshots of a volume or of all, the oldest first."""
    query = pb.ListVolumeSnapshotsQuery(volume=volume)
    answer = await connection.call(VolumesStub(connection.channel).ListVolumeSnapshots, query)
    return [volume_snapshot_row(snapshot) for snapshot in answer.snapshots]


def volume_row(volume: pb.VolumeEntry) -> Row:
    """Return a volume as ``--json`` prints it; space that is not known is null."""
    return {
        "id": volume.id,
        "name": volume.name or None,
        "state": pb.VolumeState.Name(volume.state).removeprefix("VOLUME_STATE_").lower(),
        "unserved": volume.condition or None,
        "vm": volume.vm or None,
        "vm_id": volume.vm_id or None,
        "index": volume.index if volume.vm else None,
        "shared": volume.shared,
        "members": [
            {"vm": each.vm, "vm_id": each.vm_id, "index": each.index} for each in volume.members
        ],
        "datastore": volume.datastore,
        "array": volume.array,
        "kind": "thick" if volume.thick else "thin",
        "size_bytes": volume.size_bytes,
        "allocated_bytes": volume.allocated_bytes if volume.HasField("allocated_bytes") else None,
        **_load_fields(volume),
    }


def _load_fields(volume: pb.VolumeEntry) -> Row:
    """Return limits and load of a volume as ``--json`` prints them; null stands for none."""
    qos = qos_from_message(volume.qos)
    limits = {name: getattr(qos, name) for name in LIMITS}
    load = None
    if volume.HasField("disk"):
        works = disk_from_message(volume.disk).works
        load = {
            "iops": works.iops,
            "bytes_s": works.bytes_s,
            "read_share": works.read_share,
            "wanted_iops": volume.wanted_iops,
            "served_iops": volume.served_iops,
        }
    return {
        "limits": {name: most if most < math.inf else None for name, most in limits.items()},
        "weight": qos.weight,
        "load": load,
    }


def volume_snapshot_row(snapshot: pb.VolumeSnapshotEntry) -> Row:
    """Return a snapshot as ``--json`` prints it; space that is not known is null."""
    known = snapshot.HasField("stored_bytes")
    return {
        "volume": snapshot.volume,
        "volume_name": snapshot.volume_name or None,
        "name": snapshot.name,
        "state": SnapshotState.Name(snapshot.state).removeprefix("SNAPSHOT_STATE_").lower(),
        "taken_s": snapshot.taken_s,
        "size_bytes": snapshot.size_bytes,
        "stored_bytes": snapshot.stored_bytes if known else None,
    }
