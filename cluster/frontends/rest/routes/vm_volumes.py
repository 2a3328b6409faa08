"""Volumes of VMs: attached, detached, enlarged, and exported as an image."""

from __future__ import annotations

from contextlib import suppress

import grpc

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import HttpError, invalid, refused
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.images import exported_image, store_image
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.routes.vms import VM
from cluster.frontends.rest.routing import Routes
from cluster.frontends.rest.vm_config import datastore_of, size_of
from cluster.frontends.rest.vm_disks import attach_as, move_volume
from cluster.frontends.rest.vm_queries import ended, find_template, find_vm, volumes_of
from cluster.frontends.rest.volume_labels import given_volume_labels, wants_shared
from cluster.frontends.rest.volume_queries import create_named_volume
from cluster.rpc.v1 import volumes_pb2, vrm_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion.units import MIB

routes = Routes()


def _volume(call: Call) -> str:
    return _volume_in(call, call.body)


def _volume_in(call: Call, fields: Fields) -> str:
    urn = fields.text("volUrn") or fields.text("volumeUrn")
    if urn is None:
        raise invalid("volUrn: missing; specify a volume URN")
    return call.urns.identity(urn, "volumes")


@routes.post(f"{VM}/action/attachvol", Right.MANAGE_VMS)
async def attach_volume(call: Call) -> Json:
    vm, volume = await find_vm(call), _volume(call)
    return call.started(await attach_as(call, vm, volume, call.body.integer("sequenceNum")))


@routes.post(f"{VM}/action/createattachvol", Right.MANAGE_VMS)
async def create_attached_volume(call: Call) -> Json:
    """Create a volume and attach it to the VM. If that fails, the volume is deleted again."""
    vm, number = await find_vm(call), call.body.integer("sequenceNum")
    volume = (await ended(call, await create_described_volume(call, vm.id))).entity
    try:
        task = await ended(call, await attach_as(call, vm, volume, number))
    except grpc.aio.AioRpcError, HttpError:
        order = volumes_pb2.VolumeOrder(request_id=call.request_id(), volume=volume)
        with suppress(grpc.aio.AioRpcError, HttpError):  # the client needs the first reason
            await ended(call, await call.ask(call.stub(VolumesStub).DeleteVolume, order))
        raise
    return call.started(task, "volumes", volume)


async def create_described_volume(call: Call, for_vm: str = "") -> vrm_pb2.Task:
    """Create the volume that the body describes; the task names its identity."""
    body = call.body
    order = volumes_pb2.CreateVolumeOrder(
        datastore=datastore_of(call, body),
        size_bytes=size_of(body),
        thick=body.boolean("isThin") is False,
        shared=wants_shared(body),
        for_vm=for_vm,
    )
    return await create_named_volume(call, body.name() or "", order, given_volume_labels(body))


@routes.post(f"{VM}/action/detachvol", Right.MANAGE_VMS)
async def detach_volume(call: Call) -> Json:
    vm, volume = await _attached(call)
    order = volumes_pb2.DetachVolumeOrder(request_id=call.request_id(), volume=volume, vm=vm)
    return call.started(await call.ask(call.stub(VolumesStub).DetachVolume, order))


@routes.post(f"{VM}/action/expandvol", Right.MANAGE_VMS)
async def expand_volume(call: Call) -> Json:
    """Enlarge a volume of the VM to ``size`` MB."""
    _, volume = await _attached(call)
    return await resize_volume(call, volume)


async def _attached(call: Call) -> tuple[str, str]:
    """Return the VM in the path and the volume in the body. Raises ``HttpError`` if it lacks it."""
    vm, volume = await find_vm(call), _volume(call)
    if volume not in volumes_of(vm):
        raise invalid(f"volUrn: volume {volume} is not attached to VM {vm.spec.name}")
    return vm.id, volume


async def resize_volume(call: Call, volume: str) -> Json:
    size_mb = call.body.integer("size")
    if size_mb is None or not 0 < size_mb < 1 << 40:
        raise invalid("size: specify the new size in MB")
    order = volumes_pb2.ResizeVolumeOrder(
        request_id=call.request_id(), volume=volume, size_bytes=size_mb * MIB
    )
    return call.started(await call.ask(call.stub(VolumesStub).ResizeVolume, order))


@routes.post(f"{VM}/action/migratevol", Right.MANAGE_VMS)
async def move_volumes(call: Call) -> Json:
    """Move volumes of the VM to other datastores, one after the other.

    Those that are there already stay.
    """
    vm, disks = await find_vm(call), call.body.objects("disks")
    moves = [(_volume_in(call, disk), datastore_of(call, disk)) for disk in disks]
    for volume, store in moves:
        if volume not in volumes_of(vm) or not store:
            raise invalid("disks: specify the VM's volumes, each with a volumeUrn and datastoreUrn")
    if not moves:
        raise invalid("disks: missing; specify the volumes to move")
    places = dict(zip(volumes_of(vm), (one.datastore for one in vm.spec.volumes), strict=True))
    query = volumes_pb2.CheckMovesQuery()
    for volume, store in moves:
        if places[volume] != store:
            query.moves.add(volume=volume, datastore=store)
    if len(query.moves) > 1:  # a refusal must not come after the first has moved
        answer = await call.ask(call.stub(VolumesStub).CheckMoves, query)
        if answer.refusal:
            raise refused(answer.refusal)
    tasks: list[vrm_pb2.Task] = []
    for move in query.moves:
        if tasks:
            await ended(call, tasks[-1])
        tasks.append(await move_volume(call, move.volume, move.datastore))
    return joint(call, "volume.migrate", ("vms", vm.id), [task.id for task in tasks])


@routes.post(f"{VM}/action/export", Right.MANAGE_VMS)
async def export_vm(call: Call) -> Json:
    """Keep the disks of a VM or template as an image, or those that the body names."""
    body, template = call.body, await find_template(call, call.path["vm"])
    address = exported_image(body)
    if not address:
        raise invalid("name, url: missing; the image needs a name")
    if template is not None:
        there = {
            place + 1: f"template:{template.name}/{one.index or place}"
            for place, one in enumerate(template.spec.volumes)
        }
    else:
        vm = await find_vm(call)
        there = {
            (one.index or place) + 1: f"volume:{volume}"
            for place, (one, volume) in enumerate(zip(vm.spec.volumes, volumes_of(vm), strict=True))
        }
    wanted = [disk.integer("sequenceNum") for disk in body.fields("vmConfig").objects("disks")]
    disks = _chosen(there, [number for number in wanted if number is not None])
    overwrite = body.boolean("isOverwrite") is not False
    tasks = await store_image(call, address, disks, overwrite=overwrite)
    return joint(call, "vm.export", ("vms", call.path["vm"]), [task.id for task in tasks])


def _chosen(there: dict[int, str], wanted: list[int]) -> dict[int, str]:
    """Return the ``wanted`` disks, by default all. The only disk of a VM has every number."""
    if not there:
        raise invalid("the VM has no disks to export")
    if len(there) == len(wanted) == 1:
        return dict(zip(wanted, there.values(), strict=True))
    for number in wanted:
        if number not in there:
            raise invalid(f"vmConfig.disks: the VM has no disk {number}")
    return {number: there[number] for number in wanted or there}
