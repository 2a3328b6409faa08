"""Random actions of operators on volumes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, ClassVar

from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction
from fusion.spec import GIB

_FREE, _ATTACHED = pb.VOLUME_STATE_FREE, pb.VOLUME_STATE_ATTACHED

#: States of the volumes that an action needs.
_STATES = {
    "attach": (_FREE,),
    "detach": (_ATTACHED,),
    "resize-volume": (_FREE, _ATTACHED),
    "delete-volume": (_FREE,),
    "snapshot-volume": (_FREE, _ATTACHED),
    "copy-volume": (_FREE, _ATTACHED),
    "move-volume": (_FREE, _ATTACHED),
}

#: Kinds for runs that ask for them, with their weights there.
COPIES = {"snapshot-volume": 8, "drop-volume-snapshot": 4, "copy-volume": 8, "move-volume": 8}


class VolumeOrders:
    """Creates volumes, and moves them between VMs."""

    KINDS: ClassVar[Mapping[str, int]] = {
        "attach": 10,
        "detach": 8,
        "create-volume": 4,
        "delete-volume": 2,
        "resize-volume": 3,
        **dict.fromkeys(COPIES, 0),
    }

    def __init__(self, network: Network) -> None:
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        stub = VolumesStub(self._network.channel(VRM))
        request: dict[str, Any] = {"request_id": action.request_id}
        if action.kind == "create-volume":
            thick, name = action.amount < 0.3, action.request_id
            order = pb.CreateVolumeOrder(size_bytes=GIB, thick=thick, name=name, **request)
            await stub.CreateVolume(order, timeout=limit_s)
            return ()
        if action.kind == "drop-volume-snapshot":
            await _drop_snapshot(stub, action, limit_s)
            return ()
        listed = await stub.ListVolumes(pb.ListVolumesQuery(), timeout=limit_s)
        found = [each for each in listed.volumes if each.state in _STATES[action.kind]]
        if action.kind == "detach" and action.pick < 0.8:  # first volumes leave stopped VMs only
            found = [each for each in found if each.index]
        if not found:
            return ()
        volume = found[int(action.amount * len(found))]
        request["volume"] = volume.id
        match action.kind:
            case "attach":
                await stub.AttachVolume(pb.AttachVolumeOrder(vm=vm, **request), timeout=limit_s)
            case "detach":
                drops = action.weight > 0.2
                detach = pb.DetachVolumeOrder(drop_snapshots=drops, **request)
                await stub.DetachVolume(detach, timeout=limit_s)
            case "resize-volume":
                size_bytes = volume.size_bytes + GIB // 8
                resize = pb.ResizeVolumeOrder(size_bytes=size_bytes, **request)
                await stub.ResizeVolume(resize, timeout=limit_s)
            case "snapshot-volume":
                snapshot = pb.VolumeSnapshotOrder(name=action.request_id, **request)
                await stub.CreateVolumeSnapshot(snapshot, timeout=limit_s)
            case "copy-volume":
                await _copy(stub, volume, action, limit_s)
            case "move-volume":
                where = _datastore(listed.volumes, action)
                move = pb.MigrateVolumeOrder(datastore=where, **request)
                await stub.MigrateVolume(move, timeout=limit_s)
            case _:
                await stub.DeleteVolume(pb.VolumeOrder(**request), timeout=limit_s)
        return ()


async def _copy(
    stub: VolumesStub, source: pb.VolumeEntry, action: OperatorAction, limit_s: float
) -> None:
    """Copy a volume, or its last snapshot, to another datastore or the same."""
    there = await stub.ListVolumeSnapshots(
        pb.ListVolumeSnapshotsQuery(volume=source.id), timeout=limit_s
    )
    name = f"/{there.snapshots[-1].name}" if there.snapshots and action.weight < 0.5 else ""
    listed = await stub.ListVolumes(pb.ListVolumesQuery(), timeout=limit_s)
    order = pb.CreateVolumeOrder(
        request_id=action.request_id,
        source=f"{source.id}{name}",
        datastore=_datastore(listed.volumes, action),
    )
    await stub.CreateVolume(order, timeout=limit_s)


def _datastore(volumes: Iterable[pb.VolumeEntry], action: OperatorAction) -> str:
    """Return one of the datastores that have volumes."""
    datastores = sorted({volume.datastore for volume in volumes})
    return datastores[int(action.pick * len(datastores))]


async def _drop_snapshot(stub: VolumesStub, action: OperatorAction, limit_s: float) -> None:
    """Delete a snapshot of any volume."""
    there = await stub.ListVolumeSnapshots(pb.ListVolumeSnapshotsQuery(), timeout=limit_s)
    if there.snapshots:
        snapshot = there.snapshots[int(action.amount * len(there.snapshots))]
        order = pb.VolumeSnapshotOrder(
            request_id=action.request_id, volume=snapshot.volume, name=snapshot.name
        )
        await stub.DeleteVolumeSnapshot(order, timeout=limit_s)
