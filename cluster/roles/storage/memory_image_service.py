"""gRPC service of an array for images."""

from __future__ import annotations

from collections.abc import AsyncIterator
from functools import partial
from typing import Any

from cluster.roles.storage.channels import Channels
from cluster.roles.storage.memory_image_controller import MemoryImageController, MemoryWrite
from cluster.roles.storage.memory_image_store import StoredPart
from cluster.rpc.errors import streaming, unary
from cluster.rpc.v1 import images_pb2 as pb
from cluster.rpc.v1 import images_pb2_grpc
from cluster.runtime.log import Logger
from cluster.telemetry.metrics.storage import Operation, OperationCounts
from fusion.errors import DatastoreFull, InvalidInput
from fusion.storage.memory_images import MemoryImageKey
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.states import vm_id

log = Logger(__name__)


class MemoryImageService(images_pb2_grpc.ImagesServicer):
    """Service for images. Their data passes the channels, like that of volumes."""

    def __init__(
        self, images: MemoryImageController, channels: Channels, counts: OperationCounts
    ) -> None:
        self._images = images
        self._channels = channels
        self._counts = counts

    @unary
    async def WriteMemory(self, request: pb.WriteMemoryRequest) -> pb.WriteMemoryReply:
        parts = [StoredPart(each.number, each.stored_bytes, each.data) for each in request.parts]
        key = _key(request)
        write = MemoryWrite(
            key,
            request.epoch,
            request.datastore,
            parts,
            request.total_parts,
        )
        self._counts.count(Operation.WRITE_IMAGE)
        size_bytes = sum(part.stored_bytes for part in parts)
        work = self._channels.gate.for_image(key.vm_number, partial(self._images.write, write))
        try:
            there = await self._channels.transfer(_queue(key), size_bytes, work)
        except DatastoreFull as refusal:
            log.warning("memory image refused", vm=vm_id(key.vm_number), reason=str(refusal))
            raise
        return pb.WriteMemoryReply(parts=there)

    @streaming
    async def ReadMemory(
        self, request: pb.ReadMemoryRequest, _: Any
    ) -> AsyncIterator[pb.ReadMemoryReply]:
        key, part = _key(request), request.from_part
        image = self._images.readable(key)
        end = image.total_parts
        if request.at_most:
            end = min(end, part + request.at_most)
        while part < end:
            self._counts.count(Operation.READ_IMAGE)
            read = self._channels.gate.for_image(
                key.vm_number, partial(self._images.read, key, part)
            )
            found = await self._channels.transfer(_queue(key), image.sizes[part], read)
            yield pb.ReadMemoryReply(part=pb.MemoryPart(**found._asdict()))
            part += 1


def _queue(key: MemoryImageKey) -> int:
    """Return the number under which channels order the transfers of an image.

    The VM of a snapshot may run, and its writes do not wait for those.
    """
    return -key.vm_number if key.snapshot else key.vm_number


def _key(request: pb.WriteMemoryRequest | pb.ReadMemoryRequest) -> MemoryImageKey:
    """Return the name of the image that a request is about."""
    epoch, snapshot = request.image_epoch, request.snapshot
    if epoch and snapshot:
        raise InvalidInput("snapshot: specify either this or image_epoch")
    if not 0 < epoch + snapshot <= MAX_SIZE_BYTES:
        raise InvalidInput("image_epoch: must be from 1 to 2^63 - 1")
    return MemoryImageKey(request.vm_number, epoch, snapshot)
