"""Snapshots of single volumes, and volumes that are made of them."""

from __future__ import annotations

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import HttpError, invalid
from cluster.frontends.rest.call import Call, Json, is_cinder
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.storage_queries import storage_types
from cluster.frontends.rest.views.volume_snapshots import volume_snapshot_view
from cluster.frontends.rest.volume_queries import create_named_volume, find_volume
from cluster.rpc.v1 import volumes_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion.units import GIB

routes = Routes()

SNAPSHOT = f"{SITE}/volumesnapshots/{{snapshot}}"

#: Code of a snapshot that does not exist, which clients know.
MISSING = "10430051"


async def _snapshots(call: Call, uuid: str = "") -> list[volumes_pb2.VolumeSnapshotEntry]:
    request = volumes_pb2.ListVolumeSnapshotsQuery(uuid=uuid)
    answer = await call.ask(call.stub(VolumesStub).ListVolumeSnapshots, request)
    return list(answer.snapshots)


async def _find(call: Call, uuid: str) -> volumes_pb2.VolumeSnapshotEntry:
    """Return the snapshot with ``uuid``, which clients write with hyphens or without."""
    for snapshot in await _snapshots(call, uuid):
        return snapshot
    raise HttpError(404, MISSING, f"volume snapshot '{uuid}' not found")


@routes.get(f"{SITE}/volumesnapshots")
@routes.get(f"{SITE}/volumesnapshots/queryVolumeSnapshots")
async def list_volume_snapshots(call: Call) -> Json:
    found, scope = await _snapshots(call), call.query.text("scope")
    if scope is not None and call.urns.parts(scope):
        volume = call.urns.identity(scope, "volumes")
        found = [snapshot for snapshot in found if snapshot.volume == volume]
    types = await storage_types(call)
    return call.page(
        "snapshots", found, lambda one: volume_snapshot_view(call.urns, types, one, call.date)
    )


@routes.get(SNAPSHOT)
async def get_volume_snapshot(call: Call) -> Json | bytes:
    try:
        found = await _find(call, call.path["snapshot"])
    except HttpError:
        if not is_cinder(call.headers):
            raise
        return b"null"
    return volume_snapshot_view(call.urns, await storage_types(call), found, call.date)


@routes.post(f"{SITE}/volumesnapshots", Right.MANAGE_STORAGE)
async def create_volume_snapshot(call: Call) -> Json:
    """Take a snapshot of a volume, whether or not a VM has it."""
    urn = call.body.text("volumeUrn")
    if urn is None:
        raise invalid("volumeUrn: missing; specify a volume URN")
    volume = await find_volume(call, call.urns.identity(urn, "volumes"))
    uuid = call.body.text("snapshotUuid") or call.request_id()
    if await _snapshots(call, uuid):
        raise invalid(f"snapshotUuid: snapshot {uuid} already exists")
    order = volumes_pb2.VolumeSnapshotOrder(
        request_id=call.request_id(), volume=volume.id, name=uuid
    )
    task = await call.ask(call.stub(VolumesStub).CreateVolumeSnapshot, order)
    return call.started(task, "volumesnapshots", uuid)


@routes.post(f"{SITE}/volumesnapshots/enableSnapshots", Right.MANAGE_STORAGE)
async def enable_snapshots(call: Call) -> Json:
    """Confirm snapshots of several volumes, which exist since they were ordered."""
    uuids = call.body.texts("snapshotUuidList")
    if not uuids:
        raise invalid("snapshotUuidList: missing; specify snapshot UUIDs")
    found = [await _find(call, uuid) for uuid in uuids]
    return joint(call, "volume.snapshot-enable", ("volumes", found[0].volume))


@routes.delete(SNAPSHOT, Right.MANAGE_STORAGE)
async def delete_volume_snapshot(call: Call) -> Json:
    found = await _find(call, call.path["snapshot"])
    order = volumes_pb2.VolumeSnapshotOrder(
        request_id=call.request_id(), volume=found.volume, name=found.name
    )
    return call.started(await call.ask(call.stub(VolumesStub).DeleteVolumeSnapshot, order))


@routes.post(f"{SITE}/volumesnapshots/createvol", Right.MANAGE_STORAGE)
async def create_volume_from_snapshot(call: Call) -> Json:
    """Create a volume with the content of a snapshot. It is a full copy in each case."""
    body = call.body
    uuid, size_gb = body.text("snapshotUuid"), body.integer("volumeSize") or 0
    if uuid is None or not 0 <= size_gb < 1 << 32:
        raise invalid("snapshotUuid, volumeSize: specify a snapshot, and optionally a size in GB")
    source = await _find(call, uuid)
    order = volumes_pb2.CreateVolumeOrder(
        source=f"volume:{source.volume}/{source.name}", size_bytes=size_gb * GIB
    )
    own, kind = body.text("volumeUuid") or "", body.text("volumeType") or ""
    labels = {"uuid": own, "type": kind, "custom.external_uuid": own}
    task = await create_named_volume(call, body.name("volumeName") or "", order, labels)
    return call.started(task, "volumes", task.entity)
