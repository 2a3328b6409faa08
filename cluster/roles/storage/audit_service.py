"""gRPC service of an array for the audit of volumes."""

from __future__ import annotations

from cluster.roles.storage.controller import Controller
from cluster.rpc.errors import unary
from cluster.rpc.swap_files import files_to_message
from cluster.rpc.v1 import volume_audit_pb2 as pb
from cluster.rpc.v1.volume_audit_pb2_grpc import ArrayAuditServicer
from fusion.storage.swap_files import SwapFiles
from fusion.storage.volumes import Volume


class AuditService(ArrayAuditServicer):
    """Describes all volumes with their attachments, and all swap files."""

    def __init__(self, controller: Controller, swap_files: SwapFiles) -> None:
        self._controller = controller
        self._swap_files = swap_files

    @unary
    async def DescribeVolumes(self, request: pb.DescribeVolumesRequest) -> pb.DescribeVolumesReply:
        reply = pb.DescribeVolumesReply(swap_files=files_to_message(self._swap_files.files))
        for volume in self._controller.volumes.all():
            for vm_number, index, attachment in self._attachments(volume):
                reply.id_number.append(volume.id.number)
                reply.id_index.append(volume.id.place)
                reply.vm_number.append(vm_number)
                reply.index.append(index)
                reply.attachment.append(attachment)
                reply.size_bytes.append(volume.disk.size_bytes)
                reply.datastore.append(volume.datastore.name)
        return reply

    def _attachments(self, volume: Volume) -> list[tuple[int, int, int]]:
        """Return VM number, index and number of each attachment; VM 0 stands for none."""
        shared = self._controller.shared.volumes.by_id.get(volume.id)
        if shared is None or not shared.members:
            return [(volume.owner, volume.index, volume.attachment)]
        return [(vm, each.place, each.number) for vm, each in shared.members.items()]
