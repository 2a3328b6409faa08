"""gRPC service of an array for the swap files of VMs."""

from __future__ import annotations

from cluster.roles.storage.store import ArrayStore
from cluster.rpc.errors import unary
from cluster.rpc.swap_files import files_from_message, files_to_message
from cluster.rpc.v1 import swap_files_pb2 as pb
from cluster.rpc.v1.swap_files_pb2_grpc import ArraySwapFilesServicer
from fusion.base.reasons import is_lack_of_room
from fusion.errors import FusionError, Refused
from fusion.storage.swap_files import SwapFile, SwapFiles
from fusion.storage.volumes import Volumes


class SwapService(ArraySwapFilesServicer):
    """Swap files as the VRM sets them; all changes are durable before the answer.

    A late request would bring back a file that nobody deletes, so requests have an order. No
    request outlasts a restart of the array, which therefore need not store that order.
    """

    def __init__(self, volumes: Volumes, store: ArrayStore) -> None:
        self.swap_files = SwapFiles(volumes)
        self._store = store
        self._last = 0, 0
        for vm_number, file in store.swap_files.load().items():
            self.swap_files.restore(vm_number, file)

    @unary
    async def SetSwapFiles(self, request: pb.SetSwapFilesRequest) -> pb.SetSwapFilesReply:
        files, reply = self.swap_files, pb.SetSwapFilesReply()
        wanted = [
            (vm_number, file if file.size_bytes else None)
            for vm_number, file in files_from_message(request.files).items()
        ]
        self._accept((request.generation, request.number))
        changed: dict[int, SwapFile | None] = {}
        for vm_number, file in sorted(wanted, key=lambda each: files.grows(*each)):
            try:
                files.set(vm_number, file)
            except FusionError as refusal:
                reply.refusals.add(
                    vm_number=vm_number, reason=str(refusal), lacks_room=is_lack_of_room(refusal)
                )
            else:
                changed[vm_number] = file
        if changed:
            with self._store.transaction():
                self._store.swap_files.write(changed)
        if request.list:
            reply.files.CopyFrom(files_to_message(files.files))
        return reply

    def _accept(self, order: tuple[int, int]) -> None:
        if order <= self._last:
            raise Refused("a newer swap file request has already arrived")
        self._last = order
