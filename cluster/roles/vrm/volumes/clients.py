"""Clients for volumes: requests to storage arrays, and to hosts of running VMs."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from cluster.roles.vrm.agents.array_client import ArrayCalls
from cluster.roles.vrm.agents.client import AgentClient
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.volumes.snapshot_log import VolumeSnapshot
from cluster.roles.vrm.volumes.volume_log import LooseVolume
from cluster.rpc.convert import volume_to_message
from cluster.rpc.v1 import agent_pb2, storage_pb2, volumes_pb2_grpc
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.runtime.network import Network
from fusion.base.volume_id import VolumeId
from fusion.spec import VolumeSpec

#: Time limit of moves and copies on one array; broken connections end earlier.
MOVE_LIMIT_S = 600.0


class VolumeArrays(ArrayCalls[volumes_pb2_grpc.ArrayVolumesStub]):
    """Requests about volumes; those that read or write content may take ``transfer_s``."""

    def __init__(self, network: Network, *, limit_s: float, transfer_s: float) -> None:
        super().__init__(network, volumes_pb2_grpc.ArrayVolumesStub, limit_s)
        self._transfer_s = transfer_s

    async def create(self, volume: LooseVolume) -> None:
        spec = volume.spec
        request = pb.CreateVolumeRequest(
            volume=_id(volume.id),
            datastore=spec.datastore,
            size_bytes=spec.size_bytes,
            thin=spec.thin,
            shared_name=spec.name if spec.shared else "",
        )
        await self._call(spec.array, lambda stub: stub.CreateVolume, request)

    async def delete(self, volume: LooseVolume) -> None:
        request = pb.DeleteVolumeRequest(volume=_id(volume.id))
        await self._call(volume.spec.array, lambda stub: stub.DeleteVolume, request)

    async def attach(self, volume: LooseVolume, epoch: int) -> None:
        """Attach a volume to its VM at ``epoch``, by the attachment in its specification."""
        request = pb.AttachVolumeRequest(
            volume=_id(volume.id),
            vm_number=volume.vm_number,
            index=volume.index,
            epoch=epoch,
            attachment=volume.spec.attachment,
        )
        await self._call(volume.spec.array, lambda stub: stub.AttachVolume, request)

    async def detach(self, volume: LooseVolume) -> None:
        request = pb.DetachVolumeRequest(volume=_id(volume.id), attachment=volume.spec.attachment)
        await self._call(volume.spec.array, lambda stub: stub.DetachVolume, request)

    async def resize(self, volume_id: VolumeId, spec: VolumeSpec, size_bytes: int) -> None:
        request = pb.ResizeVolumeRequest(volume=_id(volume_id), size_bytes=size_bytes)
        await self._call(spec.array, lambda stub: stub.ResizeVolume, request)

    async def allocated_bytes(self, array: str, volumes: Iterable[VolumeId]) -> dict[VolumeId, int]:
        """Return the space of each of ``volumes``, or of each on ``array`` if that is empty."""
        request = pb.ListVolumesRequest(volumes=map(_id, volumes))
        reply = await self._call(array, lambda stub: stub.ListVolumes, request)
        ids = map(VolumeId, reply.number, reply.index)
        return dict(zip(ids, reply.allocated_bytes, strict=True))

    # Snapshots of single volumes

    async def take(self, snapshot: VolumeSnapshot) -> None:
        request = _of_snapshot(snapshot)
        await self._call(snapshot.array, lambda stub: stub.TakeVolumeSnapshot, request)

    async def drop(self, snapshot: VolumeSnapshot) -> None:
        request = _of_snapshot(snapshot)
        await self._call(snapshot.array, lambda stub: stub.DropVolumeSnapshot, request)

    async def stored_bytes(self, array: str, volumes: Iterable[VolumeId]) -> dict[int, int]:
        """Return the space of each snapshot of the single ``volumes``, by number."""
        request = pb.ListVolumeSnapshotsRequest(volumes=map(_id, volumes))
        reply = await self._call(array, lambda stub: stub.ListVolumeSnapshots, request)
        return dict(zip(reply.snapshot, reply.stored_bytes, strict=True))

    # Content

    async def read(
        self, array: str, volume_id: VolumeId, snapshot: int, from_offset: int
    ) -> pb.ReadVolumeReply:
        """Return the next blocks that a volume has in a snapshot."""
        request = pb.ReadVolumeRequest(
            volume=_id(volume_id), snapshot=snapshot, from_offset=from_offset
        )
        return await self._call(array, lambda stub: stub.ReadVolume, request, self._transfer_s)

    async def clear(self, volume: LooseVolume, data_bytes: int = 0) -> None:
        """Delete the content of a volume, which then takes that of the number that it has now."""
        request = pb.ClearVolumeRequest(
            volume=_id(volume.id), attachment=volume.spec.attachment, data_bytes=data_bytes
        )
        await self._call(volume.spec.array, lambda stub: stub.ClearVolume, request)

    async def write(self, volume: LooseVolume, blocks: Iterable[storage_pb2.Block]) -> None:
        request = pb.WriteVolumeRequest(
            volume=_id(volume.id), attachment=volume.spec.attachment, blocks=blocks
        )
        array = volume.spec.array
        await self._call(array, lambda stub: stub.WriteVolume, request, self._transfer_s)

    # Places

    async def move(self, volume_id: VolumeId, array: str, datastore: str, number: int) -> None:
        """Move a volume to another datastore of its array, by the number of the order."""
        request = pb.MoveVolumeRequest(volume=_id(volume_id), datastore=datastore, number=number)
        await self._call(array, lambda stub: stub.MoveVolume, request, MOVE_LIMIT_S)

    async def receive(self, volume: LooseVolume, data_bytes: int) -> None:
        """Create a volume that comes from another array."""
        spec = volume.spec
        request = pb.ReceiveVolumeRequest(
            volume=_id(volume.id),
            number=spec.attachment,
            datastore=spec.datastore,
            size_bytes=spec.size_bytes,
            thin=spec.thin,
            data_bytes=data_bytes,
        )
        await self._call(spec.array, lambda stub: stub.ReceiveVolume, request)

    async def unlink(self, volume_id: VolumeId, array: str) -> None:
        """Give a volume of a linked clone what it reads from its image."""
        request = pb.UnlinkVolumeRequest(volume=_id(volume_id))
        await self._call(array, lambda stub: stub.UnlinkVolume, request, MOVE_LIMIT_S)

    async def release(self, array: str, volume_id: VolumeId, number: int) -> None:
        """Delete a volume that is on another array now, or what there is of it."""
        request = pb.ReleaseVolumeRequest(volume=_id(volume_id), number=number)
        await self._call(array, lambda stub: stub.ReleaseVolume, request)


class VolumeHosts(AgentClient):
    """Requests to hosts to plug volumes in and out."""

    numbering = "volumes-"

    async def set_volumes(
        self, host: Host, vm: Vm, epoch: int, volumes: Sequence[VolumeSpec]
    ) -> None:
        """Have the guest of a running VM use exactly these volumes."""
        request = agent_pb2.SetVolumesRequest(
            vm=vm.id,
            epoch=epoch,
            volumes=map(volume_to_message, volumes),
        )
        await self._call(host, lambda stub: stub.SetVolumes, request)


def _of_snapshot(snapshot: VolumeSnapshot) -> pb.VolumeSnapshotRequest:
    return pb.VolumeSnapshotRequest(volume=_id(snapshot.volume), snapshot=snapshot.number)


def _id(volume_id: VolumeId) -> pb.VolumeId:
    return pb.VolumeId(number=volume_id.number, index=volume_id.place)
