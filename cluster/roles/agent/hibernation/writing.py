"""Writing of a memory image to the home array of its VM."""

from __future__ import annotations

import grpc

from cluster.roles.agent.hibernation.memory_image import (
    FIRST_BYTES,
    last_part,
    next_bytes,
    page_part,
)
from cluster.roles.agent.hibernation.progress import OrderProgress
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.handover import RETRY_GAP
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.rpc.errors import NO_ANSWER, reason_of
from cluster.rpc.v1 import images_pb2
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.rpc.v1.images_pb2_grpc import ImagesStub
from cluster.runtime.network import Stubs
from fusion.base.reasons import caused_by
from fusion.errors import Refused
from fusion.hosts.memory.ram import PageBatch
from fusion.settings.guest_memory import PAGE_BYTES


class MemoryImageWriter:
    """Writes parts in their order; each is durable before the next one.

    The image is that of an epoch or of a snapshot, and ``progress`` counts its bytes. Raises
    ``Refused`` if the array refuses a part, or is silent for the time of a lease.
    """

    def __init__(
        self,
        copy: VmCopy,
        context: MigrationContext,
        images: Stubs[ImagesStub],
        progress: OrderProgress,
        *,
        image_epoch: int = 0,
        snapshot: int = 0,
    ) -> None:
        self._volume = copy.volumes[0]
        self._target = images_pb2.WriteMemoryRequest(
            vm_number=copy.vm,
            epoch=copy.epoch,
            image_epoch=image_epoch,
            datastore=self._volume.datastore,
            snapshot=snapshot,
        )
        self._context = context
        self._images = images
        self._progress = progress
        self._parts = 0
        self._part_bytes = FIRST_BYTES

    @property
    def next_pages(self) -> int:
        """Number of pages for the next part, by the time that the array took for the last one."""
        return self._part_bytes // PAGE_BYTES

    async def write_pages(self, pages: PageBatch) -> None:
        """Write the next part."""
        clock = self._context.clock
        began_s = clock.now()
        await self._write(page_part(self._parts, pages), total=0)
        self._part_bytes = next_bytes(self._part_bytes, clock.now() - began_s)

    async def write_end(self, final: pb.Final) -> None:
        """Write the last part, which completes the image."""
        await self._write(last_part(self._parts, final), total=self._parts + 1)

    async def _write(self, part: images_pb2.MemoryPart, total: int) -> None:
        clock, limit_s = self._context.clock, self._context.surroundings.lease_s
        until_s = clock.now() + limit_s
        request = images_pb2.WriteMemoryRequest(parts=[part], total_parts=total)
        request.MergeFrom(self._target)
        array = self._volume.array
        while True:
            try:
                await self._images[array].WriteMemory(request, timeout=limit_s / 2)
                break
            except grpc.aio.AioRpcError as failure:
                if failure.code() not in NO_ANSWER or clock.now() >= until_s:
                    reason = reason_of(failure)
                    why = f"storage {array} failed to save its memory: {reason}"
                    raise Refused(caused_by(why, reason)) from None
            await clock.sleep(RETRY_GAP * limit_s)
        self._progress.done_bytes += part.stored_bytes
        self._parts += 1
