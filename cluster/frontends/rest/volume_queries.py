"""Questions to the VRM about volumes, and orders that several files of routes need."""

from __future__ import annotations

from collections.abc import Mapping

import grpc

from cluster.frontends.http.errors import HttpError
from cluster.frontends.rest.call import Call
from cluster.frontends.rest.labels import emulator_name, label_messages, name_label
from cluster.frontends.rest.names import with_free_name
from cluster.frontends.rest.volume_labels import is_hidden, labels_of_volume
from cluster.rpc.v1 import volumes_pb2, vrm_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub

#: Code of a volume that does not exist: clients that want to delete it know that it is gone.
MISSING = "10420004"

#: Beginning of identities, which no name of the emulator has.
_IDENTITY = "vol-"


async def every_volume(
    call: Call, vm: str = "", *, use: bool = False
) -> list[volumes_pb2.VolumeEntry]:
    """Return all volumes, or those of a VM, also those that clients do not see.

    The space in use takes a request to each array, and is left out unless it is needed.
    """
    request = volumes_pb2.ListVolumesQuery(vm=vm, without_use=not use)
    return list((await call.ask(call.stub(VolumesStub).ListVolumes, request)).volumes)


async def all_volumes(call: Call) -> list[volumes_pb2.VolumeEntry]:
    return [volume for volume in await every_volume(call, use=True) if not is_hidden(volume)]


async def find_volume(
    call: Call, identity: str | None = None, *, use: bool = False, hidden: bool = False
) -> volumes_pb2.VolumeEntry:
    """Return the volume in the path of the request, or another one.

    Clients find ``hidden`` ones only where they register them.
    """
    wanted = call.path["volume"] if identity is None else identity
    request = volumes_pb2.ListVolumesQuery(volumes=[wanted], without_use=not use)
    missing = HttpError(404, MISSING, f"volume '{wanted}' not found")
    try:
        (found,) = (await call.ask(call.stub(VolumesStub).ListVolumes, request)).volumes
    except grpc.aio.AioRpcError as failure:
        if failure.code() is grpc.StatusCode.NOT_FOUND:
            raise missing from None
        raise
    if found.id != wanted or (is_hidden(found) and not hidden):
        raise missing
    return found


async def create_named_volume(
    call: Call, shown: str, order: volumes_pb2.CreateVolumeOrder, labels: Mapping[str, str]
) -> vrm_pb2.Task:
    """Create a volume that clients call ``shown``; the task names its identity."""

    async def order_as(name: str) -> vrm_pb2.Task:
        order.name = name
        del order.labels[:]
        order.labels.extend(label_messages({**labels, **name_label(shown, name)}))
        return await call.ask(call.stub(VolumesStub).CreateVolume, order)

    async def is_taken(name: str) -> bool:
        return any(volume.name == name for volume in await every_volume(call))

    order.request_id = call.request_id()
    if not shown:
        order.labels.extend(label_messages(labels))
        return await call.ask(call.stub(VolumesStub).CreateVolume, order)
    start = f"volume-{shown}" if emulator_name(shown).startswith(_IDENTITY) else shown
    return await with_free_name(call, start, order_as, is_taken)


async def relabel_volume(
    call: Call, volume: volumes_pb2.VolumeEntry, changed: Mapping[str, str]
) -> None:
    """Change labels of a volume; those that become empty are removed."""
    request = volumes_pb2.SetVolumeLabelsRequest(
        volume=volume.id, labels=label_messages({**labels_of_volume(volume), **changed})
    )
    await call.ask(call.stub(VolumesStub).SetVolumeLabels, request)
