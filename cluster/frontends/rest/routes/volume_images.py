"""Images of single volumes: their content is exported, and imported again."""

from __future__ import annotations

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.images import disk_for, disks_of_image, exported_image, store_image
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.vm_config import datastore_of, size_of
from cluster.frontends.rest.volume_labels import given_volume_labels
from cluster.frontends.rest.volume_queries import create_named_volume, find_volume
from cluster.rpc.v1 import volumes_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub

routes = Routes()


@routes.post(f"{SITE}/volumes/volumetoimage", Right.MANAGE_STORAGE)
async def export_volume(call: Call) -> Json:
    urn, address = call.body.fields("volumePara").text("urn"), ""
    image = call.body.fields("imagePara")
    address = exported_image(image)
    if urn is None or not address:
        raise invalid("volumePara.urn, imagePara: specify a volume and the image's id or url")
    volume = await find_volume(call, call.urns.identity(urn, "volumes"))
    (task,) = await store_image(call, address, {1: volume.id}, overwrite=True)
    return call.started(task)


@routes.post(f"{SITE}/volumes/imagetovolume", Right.MANAGE_STORAGE)
async def import_volume(call: Call) -> Json:
    """Replace the content of a volume by that of an image, or create a volume for it.

    Guests need no image, so one that was not exported here leaves the volume as it is.
    """
    wanted = call.body.fields("volumePara")
    image = disk_for(1, await disks_of_image(call, call.body.fields("imagePara")))
    if call.body.boolean("needCreateVolume"):
        order = volumes_pb2.CreateVolumeOrder(
            datastore=datastore_of(call, wanted),
            size_bytes=size_of(wanted),
            source=f"volume:{image.id}" if image is not None else "",
        )
        name = wanted.name() or ""
        task = await create_named_volume(call, name, order, given_volume_labels(wanted))
        return call.started(task, "volumes", task.entity)
    urn = wanted.text("urn")
    if urn is None:
        raise invalid("volumePara.urn: missing; specify a volume URN")
    volume = await find_volume(call, call.urns.identity(urn, "volumes"))
    return await fill_volume(call, volume, image)


async def fill_volume(
    call: Call, volume: volumes_pb2.VolumeEntry, image: volumes_pb2.VolumeEntry | None
) -> Json:
    """Give a volume the content of an ``image``; without one, it stays as it is."""
    if image is None:
        return joint(call, "volume.copy", ("volumes", volume.id))
    order = volumes_pb2.CopyVolumeOrder(
        request_id=call.request_id(), volume=volume.id, source=f"volume:{image.id}"
    )
    return call.started(await call.ask(call.stub(VolumesStub).CopyVolume, order))
