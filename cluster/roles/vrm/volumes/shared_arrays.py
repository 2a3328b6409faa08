"""Client for requests to arrays about shared volumes."""

from __future__ import annotations

from cluster.roles.vrm.agents.array_client import ArrayCalls
from cluster.roles.vrm.volumes.volume_log import LooseVolume, Volume
from cluster.rpc.v1 import shared_volumes_pb2 as pb
from cluster.rpc.v1 import volumes_pb2
from cluster.rpc.v1.shared_volumes_pb2_grpc import ArraySharedVolumesStub
from cluster.runtime.network import Network


class SharedArrays(ArrayCalls[ArraySharedVolumesStub]):
    """Requests about the attachments of single VMs, and about reservations."""

    def __init__(self, network: Network, *, limit_s: float) -> None:
        super().__init__(network, ArraySharedVolumesStub, limit_s)

    async def join(self, volume: LooseVolume, epoch: int) -> None:
        """Attach a volume to its VM at ``epoch``, by the attachment in its specification."""
        request = volumes_pb2.AttachVolumeRequest(
            volume=_id(volume),
            vm_number=volume.vm_number,
            index=volume.index,
            epoch=epoch,
            attachment=volume.spec.attachment,
        )
        await self._call(volume.spec.array, lambda stub: stub.Join, request)

    async def leave(self, volume: LooseVolume, *, always: bool) -> None:
        """End an attachment. Raises ``Refused`` for the last holder, unless ``always``."""
        request = pb.LeaveRequest(
            volume=_id(volume),
            vm_number=volume.vm_number,
            attachment=volume.spec.attachment,
            always=always,
        )
        await self._call(volume.spec.array, lambda stub: stub.Leave, request)

    async def reservation(self, volume: Volume) -> pb.Reservation:
        request = pb.ReadReservationRequest(volume=_id(volume))
        return await self._call(volume.spec.array, lambda stub: stub.ReadReservation, request)


def _id(volume: Volume) -> volumes_pb2.VolumeId:
    return volumes_pb2.VolumeId(number=volume.id.number, index=volume.id.place)
