"""Images that clients export and import.

Their storage (Glance, NFS, S3) is not part of the emulator. So an exported image is kept as volumes
that clients do not see, one for each disk, and an import of that image gets their content.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import PurePosixPath

from cluster.frontends.http.errors import refused
from cluster.frontends.rest.call import Call
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.vm_queries import ended
from cluster.frontends.rest.volume_labels import IMAGE, IMAGE_DISK, labels_of_volume
from cluster.frontends.rest.volume_queries import create_named_volume, every_volume
from cluster.rpc.v1 import volumes_pb2, vrm_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub

#: Endings of files that describe an image.
_ENDINGS = (".ovf", ".xml", ".ova", ".vhd")

Disks = Mapping[int, volumes_pb2.VolumeEntry]


def exported_image(body: Fields) -> str:
    """Return the address of the image that a request exports; "" if it names none."""
    address = _stored_address(body)
    if address:
        return address
    folder, name = _path(body.text("url")), body.text("name") or body.text("id") or ""
    return str(PurePosixPath(folder, name)) if folder or name else ""


def _stored_address(body: Fields) -> str:
    glance, bucket = body.fields("glanceConfig"), body.fields("s3Config")
    if glance.text("imageID"):
        return f"glance/{glance.text('imageID')}"
    if bucket.text("key"):
        return f"s3/{bucket.text('bucketName')}/{bucket.text('key')}"
    return ""


def _path(url: str | None) -> str:
    path = (url or "").strip().replace("\\", "/").rstrip("/")
    ending = next((each for each in _ENDINGS if path.lower().endswith(each)), "")
    return path.removesuffix(path[-len(ending) :]) if ending else path


async def disks_of_image(call: Call, body: Fields) -> Disks:
    """Return the disks of the image that a request imports, by number; none if it is unknown.

    The file of an image may be in a folder of the same name.
    """
    address = _stored_address(body) or _path(body.text("url"))
    if not address:
        return {}
    wanted, path = {address}, PurePosixPath(address)
    if path.name == path.parent.name:
        wanted.add(str(path.parent))
    if body.text("id"):
        wanted.add(str(path / (body.text("id") or "")))
    found = {}
    for volume in await every_volume(call):
        labels = labels_of_volume(volume)
        if labels.get(IMAGE) in wanted:
            found[int(labels.get(IMAGE_DISK, "1"))] = volume
    return found


def disk_for(number: int, image: Disks) -> volumes_pb2.VolumeEntry | None:
    """Return the disk of ``image`` for disk ``number`` of a VM. An only disk fits every number."""
    return next(iter(image.values())) if len(image) == 1 else image.get(number)


async def store_image(
    call: Call, address: str, disks: Mapping[int, str], *, overwrite: bool
) -> list[vrm_pb2.Task]:
    """Keep the present content of volumes as the ``disks`` of an image; return the tasks."""
    before = [
        volume
        for volume in await every_volume(call)
        if labels_of_volume(volume).get(IMAGE) == address
    ]
    if before and not overwrite:
        raise refused(f"image {address} already exists; set isOverwrite to replace it")
    for volume in before:
        order = volumes_pb2.VolumeOrder(request_id=call.request_id(), volume=volume.id)
        await ended(call, await call.ask(call.stub(VolumesStub).DeleteVolume, order))
    return [
        await create_named_volume(
            call,
            f"image-{PurePosixPath(address).name}-{number}",
            volumes_pb2.CreateVolumeOrder(source=volume),
            {IMAGE: address, IMAGE_DISK: str(number)},
        )
        for number, volume in disks.items()
    ]
