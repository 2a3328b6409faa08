"""Volumes, attached to VMs or not."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import HttpError, invalid
from cluster.frontends.identities import last_part
from cluster.frontends.rest.call import Call, Json, is_cinder
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.labels import name_label
from cluster.frontends.rest.routes.vm_volumes import create_described_volume, resize_volume
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.storage_queries import datastores, hosts_in, is_reached, storage_types
from cluster.frontends.rest.views.vms import BUS
from cluster.frontends.rest.views.volumes import LIMITS, vms_of, volume_uuid, volume_view
from cluster.frontends.rest.vm_config import datastore_of
from cluster.frontends.rest.vm_disks import move_volume
from cluster.frontends.rest.vm_lists import all_vms
from cluster.frontends.rest.vm_queries import name_of_vm
from cluster.frontends.rest.volume_labels import (
    CUSTOM,
    UNMANAGED,
    custom_labels,
    custom_properties,
    given_volume_labels,
    labels_of_volume,
)
from cluster.frontends.rest.volume_queries import (
    all_volumes,
    create_named_volume,
    find_volume,
    relabel_volume,
)
from cluster.rpc.v1 import common_pb2, volumes_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion.units import GIB

routes = Routes()

VOLUME = f"{SITE}/volumes/{{volume}}"

#: Most volumes that one order creates.
MOST_AT_ONCE = 60


@routes.get(f"{SITE}/volumes")
@routes.get(f"{SITE}/volumes/extend")
@routes.get(f"{SITE}/volumes/compatibility/discovery")
@routes.get(f"{SITE}/volumes/compatibility/discovery ")  # as the OpenStack driver writes it
async def list_volumes(call: Call) -> Json:
    query, found = call.query, await all_volumes(call)
    scope = call.urns.parts(query.text("scope") or call.urns.site)
    if scope:
        found = await _in_scope(call, found, scope)
    urns = query.listed("volUrns")
    if urns:
        chosen = {call.urns.identity(urn, "volumes") for urn in urns}
        found = [volume for volume in found if volume.id in chosen]
    name, uuid = query.text("name"), query.text("uuid")
    if name is not None:
        types = await storage_types(call)
        found = [
            volume
            for volume in found
            if name.lower() in volume_view(call.urns, types, volume)["name"].lower()
        ]
    if uuid is not None:
        found = [each for each in found if volume_uuid(call.urns, each).lower() == uuid.lower()]
    value = query.text("customProperty")
    if value is not None:
        found = [each for each in found if _has_property(each, value)]
    bus = query.text("pciType")
    if bus is not None:
        found = [each for each in found if bus.upper() == BUS]
    if query.boolean("drFlag"):
        found = []  # no volume takes part in disaster recovery
    state = query.integer("attachstatus") or 0
    if state not in range(4):
        raise invalid("attachstatus: expected 0 to 3")
    found = [each for each in found if _is_attached_as(each, state)]
    return await _page(call, found)


async def _page(call: Call, found: Sequence[volumes_pb2.VolumeEntry]) -> Json:
    names = (await all_vms(call)).names if any(map(vms_of, found)) else {}
    types = await storage_types(call)
    return call.page("volumes", found, lambda volume: volume_view(call.urns, types, volume, names))


def _has_property(volume: volumes_pb2.VolumeEntry, value: str) -> bool:
    own = custom_properties(labels_of_volume(volume)).values()
    return any(value.lower() in each.lower() for each in own)


def _is_attached_as(volume: volumes_pb2.VolumeEntry, state: int) -> bool:
    """Return whether ``attachstatus`` selects a volume.

    0 selects all, 1 those that a VM can get, 2 those without a VM, 3 those of VMs.
    """
    if state == 1 and volume.shared:
        return True
    return state == 0 or bool(vms_of(volume)) == (state == 3)


async def _in_scope(
    call: Call, volumes: Sequence[volumes_pb2.VolumeEntry], scope: Sequence[str]
) -> list[volumes_pb2.VolumeEntry]:
    """Return the volumes in ``scope``. A cluster or host has those of its datastores."""
    kind, identity = scope[-2:] if len(scope) > 1 else ("", "")
    if kind in ("clusters", "hosts"):
        hosts = await hosts_in(call, kind, identity)
        reached = {store.name for store in await datastores(call) if is_reached(store, hosts)}
        return [volume for volume in volumes if volume.datastore in reached]
    if kind == "datastores":
        return [volume for volume in volumes if volume.datastore == identity]
    if kind == "vms":
        return [volume for volume in volumes if identity in vms_of(volume)]
    if kind == "volumes":
        return [volume for volume in volumes if volume.id == identity]
    raise invalid("scope: expected a cluster, host, datastore, VM or volume URN")


@routes.get(f"{SITE}/volumes/querydatastorevolumes")
async def list_datastore_volumes(call: Call) -> Json:
    urn = call.query.text("dsUrn")
    if urn is None:
        raise invalid("dsUrn: missing; specify a datastore URN")
    store = call.urns.identity(urn, "datastores")
    return await _page(
        call, [volume for volume in await all_volumes(call) if volume.datastore == store]
    )


@routes.query(f"{SITE}/volumes/queryby/custom-properties")
async def find_by_property(call: Call) -> Json:
    condition = call.body.fields("condition")
    name, value = condition.text("name"), condition.text("value")
    if name is None or value is None:
        raise invalid("condition: specify a custom property's name and value")
    label = f"{CUSTOM}{name}"
    found = [
        volume
        for volume in await all_volumes(call)
        if labels_of_volume(volume).get(label, "").lower() == value.lower()
    ]
    return await _page(call, found)


@routes.post(f"{SITE}/volumes/properties/custom", Right.MANAGE_STORAGE)
async def change_properties(call: Call) -> Json:
    """Change custom properties of volumes; those that are given empty are removed."""
    wanted = call.body.objects("volumes")
    changes = [(await _named(call, one), custom_labels(_properties(one))) for one in wanted]
    for volume, labels in changes:
        await relabel_volume(call, volume, labels)
    return {}


def _properties(fields: Fields) -> Fields:
    return fields.fields("customProperties")


async def _named(call: Call, fields: Fields) -> volumes_pb2.VolumeEntry:
    """Return the volume whose URN is in an object of the body."""
    urn = fields.text("volumeUrn") or fields.text("urn")
    if urn is None:
        raise invalid("volumeUrn: missing; specify a volume URN")
    return await find_volume(call, call.urns.identity(urn, "volumes"))


@routes.get(VOLUME)
async def get_volume(call: Call) -> Json:
    volume = await find_volume(call, use=True)
    first = next(iter(vms_of(volume)), "")
    names = await name_of_vm(call, first) if first else {}
    return volume_view(call.urns, await storage_types(call), volume, names)


@routes.get(f"{VOLUME}/action/replications")
async def list_replications(call: Call) -> Json:
    await find_volume(call)
    return {"total": 0, "replications": []}


@routes.post(f"{SITE}/volumes", Right.MANAGE_STORAGE)
async def create_volume(call: Call) -> Json:
    """Create a volume that no VM has."""
    task = await create_described_volume(call)
    return call.started(task, "volumes", task.entity)


@routes.post(f"{SITE}/volumes/createinbatch", Right.MANAGE_STORAGE)
async def create_volumes(call: Call) -> Json:
    """Create equal volumes for a VM, on the datastore of the first volume that it has."""
    body = call.body
    count, size_gb = body.integer("numberOfVolumes") or 1, body.integer("volumeSize") or 0
    if not 0 < count <= MOST_AT_ONCE or not 0 < size_gb < 1 << 32:
        raise invalid(
            f"numberOfVolumes, volumeSize: specify 1 to {MOST_AT_ONCE} volumes and their size in GB"
        )
    near = [
        volume.datastore
        for urn in body.texts("volumeUrns")
        for volume in [await find_volume(call, call.urns.identity(urn, "volumes"))]
    ]
    tasks = [
        await create_named_volume(
            call,
            "",
            volumes_pb2.CreateVolumeOrder(datastore="".join(near[:1]), size_bytes=size_gb * GIB),
            {},
        )
        for _ in range(count)
    ]
    answer = joint(call, "volume.create", ("volumes", tasks[0].entity), [task.id for task in tasks])
    return answer | {"urn": [call.urns.of("volumes", task.entity) for task in tasks]}


@routes.put(VOLUME, Right.MANAGE_STORAGE)
async def modify_volume(call: Call) -> Json:
    """Change the name and the type that clients see."""
    volume, body = await find_volume(call), call.body
    labels, name = given_volume_labels(body), body.name()
    if name is not None:
        labels |= name_label(name, volume.name)
    await relabel_volume(call, volume, labels)
    return joint(call, "volume.modify", ("volumes", volume.id))


@routes.delete(VOLUME, Right.MANAGE_STORAGE)
async def delete_volume(call: Call) -> Json:
    """Delete a volume; with ``isOnlyDelDB``, clients only give it up, and its content stays."""
    try:
        volume = await find_volume(call)
    except HttpError:
        if not is_cinder(call.headers):
            raise
        return joint(call, "volume.remove", ("volumes", call.path["volume"]))
    if call.query.boolean("isOnlyDelDB"):
        await relabel_volume(call, volume, {UNMANAGED: "true"})
        return joint(call, "volume.forget", ("volumes", volume.id))
    order = volumes_pb2.VolumeOrder(request_id=call.request_id(), volume=volume.id)
    return call.started(await call.ask(call.stub(VolumesStub).DeleteVolume, order))


@routes.post(f"{SITE}/volumes/registevol", Right.MANAGE_STORAGE)
async def register_volume(call: Call) -> Json:
    """Take over a volume that exists, by its ``volInfoUrl``."""
    body = call.body
    address = body.text("volInfoUrl")
    if address is None:
        raise invalid("volInfoUrl: missing; specify a volume's info URL")
    identity = address.rstrip("/").rpartition("/")[2]
    volume = await find_volume(call, identity, hidden=True)
    name = body.name() or volume.name
    labels = given_volume_labels(body) | name_label(name, volume.name) | {UNMANAGED: ""}
    await relabel_volume(call, volume, labels)
    answer = joint(call, "volume.register", ("volumes", identity))
    return answer | call.urns.both("volumes", identity)


@routes.post(f"{VOLUME}/action/expandVol", Right.MANAGE_STORAGE)
async def expand_volume(call: Call) -> Json:
    return await resize_volume(call, (await find_volume(call)).id)


@routes.post(f"{VOLUME}/action/copyVol", Right.MANAGE_STORAGE)
async def copy_volume(call: Call) -> Json:
    """Replace the content of another volume by that of this one."""
    source, urn = await find_volume(call), call.body.text("dstVolUrn")
    if urn is None:
        raise invalid("dstVolUrn: missing; specify the destination volume's URN")
    order = volumes_pb2.CopyVolumeOrder(
        request_id=call.request_id(),
        volume=(await find_volume(call, call.urns.identity(urn, "volumes"))).id,
        source=source.id,
    )
    return call.started(await call.ask(call.stub(VolumesStub).CopyVolume, order))


@routes.put(f"{VOLUME}/modifyIOpropertyOfVolume", Right.MANAGE_STORAGE)
async def limit_volume(call: Call) -> Json:
    """Change the load limits of a volume; 0 is none. Clients write bytes as KiB."""
    volume, wanted = await find_volume(call), common_pb2.VolumeQos()
    wanted.CopyFrom(volume.qos)
    for name, (field, unit) in LIMITS.items():
        limit = call.body.number(name)
        if limit is not None:
            if limit < 0:
                raise invalid(f"{name}: cannot be negative")
            setattr(wanted, field, limit * unit)
    if wanted == volume.qos:
        return joint(call, "volume.limit", ("volumes", volume.id))
    order = volumes_pb2.LimitVolumeOrder(request_id=call.request_id(), volume=volume.id, qos=wanted)
    return call.started(await call.ask(call.stub(VolumesStub).LimitVolume, order))


@routes.post(f"{VOLUME}/action/migratevol", Right.MANAGE_STORAGE)
async def migrate_volume(call: Call) -> Json:
    """Move a volume to another datastore."""
    volume, store = await find_volume(call), datastore_of(call, call.body)
    if not store:
        raise invalid("datastoreUrn: missing; specify a datastore URN")
    if store == volume.datastore:
        return joint(call, "volume.migrate", ("volumes", volume.id))
    return call.started(await move_volume(call, volume.id, store))


@routes.post(f"{SITE}/volumes/canMigratevol", Right.MANAGE_STORAGE)
async def can_migrate_volumes(call: Call) -> Json:
    """Return whether the VRM could move volumes now. One that is there already needs no move."""
    query = volumes_pb2.CheckMovesQuery()
    results: list[Json] = []
    asked: list[Json] = []
    for wanted in call.body.objects("volumes"):
        written, target = wanted.text("volumeId") or "", wanted.text("dstDs") or ""
        if not (written and target):
            raise invalid("volumes: each entry needs a volumeId and a dstDs")
        volume = await find_volume(call, last_part(written))
        results.append({"result": True, "volumeId": written, "dstDs": target})
        if last_part(target) != volume.datastore:
            query.moves.add(volume=volume.id, datastore=last_part(target))
            asked.append(results[-1])
    answer = await call.ask(call.stub(VolumesStub).CheckMoves, query)
    for result, is_possible in zip(asked, answer.possible, strict=True):
        result["result"] = is_possible
    return {"migrateResult": all(each["result"] for each in results), "volumes": results}
