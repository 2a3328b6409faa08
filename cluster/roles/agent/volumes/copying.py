"""Copy of a volume on another array, which follows the writes of its guest in rounds."""

from __future__ import annotations

import itertools
from collections.abc import Awaitable, Callable
from functools import partial

import grpc

from cluster.roles.agent.hibernation.progress import OrderProgress
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.handover import RETRY_GAP
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.rpc.errors import NO_ANSWER, describe_failure, reason_of
from cluster.rpc.v1 import storage_pb2, volumes_pb2
from cluster.rpc.v1 import volume_moves_pb2 as pb
from cluster.rpc.v1.volume_moves_pb2_grpc import ArrayMovesStub
from cluster.runtime.network import Stubs
from fusion.base.reasons import caused_by
from fusion.errors import NotFound, Refused
from fusion.spec import VolumeSpec, indexed
from fusion.storage.attached_volumes import id_of
from fusion.storage.data_copies import PATIENCE_LEASES


class VolumeCopier:
    """Copies all blocks of volume ``index`` of a VM to ``target``, and then those that changed.

    A round may be interrupted at any point: the next one repeats what was not confirmed. Rounds
    raise ``Refused``, or ``NotFound`` if the old array has lost its notes of changes.
    """

    def __init__(
        self,
        copy: VmCopy,
        index: int,
        target: VolumeSpec,
        *,
        context: MigrationContext,
        arrays: Stubs[ArrayMovesStub],
        progress: OrderProgress,
    ) -> None:
        self._source = dict(indexed(copy.volumes))[index]
        identity = id_of(copy.vm, index, self._source)
        self._volume = volumes_pb2.VolumeId(number=identity.number, index=identity.place)
        self._copy, self._index, self._epoch, self._target = copy, index, copy.epoch, target
        self._context = context
        self._arrays = arrays
        self._progress = progress
        self._orders = itertools.count(1)
        self._since_s = 0.0
        self._changes = 0  # that the new place has

    async def copy_all(self) -> None:
        """Have the old array note changes from now on, and copy all blocks."""
        array = self._source.array
        track = pb.TrackChangesRequest(volume=self._volume, move=self._target.attachment)
        tracked = await self._call(array, partial(self._arrays[array].TrackChanges, track))
        self._since_s, self._changes = tracked.since_s, 0
        self._progress.done_bytes, self._progress.total_bytes = 0, tracked.total_bytes
        offset, more = 0, True
        while more:
            reply = await self._transfer(pb.ReadTrackedRequest(from_offset=offset))
            offset, more = reply.next, reply.more

    async def copy_changes(self) -> bool:
        """Copy the oldest blocks that changed; return whether these were all."""
        reply = await self._transfer(pb.ReadTrackedRequest(after_change=self._changes))
        self._changes = reply.next
        return not reply.more

    async def _transfer(self, read: pb.ReadTrackedRequest) -> pb.ReadTrackedReply:
        """Read blocks at the old place, and write them at the new one."""
        if not self._context.copies.has(self._copy):
            raise Refused(f"{self._copy} is no longer on host {self._copy.host}")
        read.volume.CopyFrom(self._volume)
        read.since_s = self._since_s
        old, new = self._source.array, self._target.array
        reply: pb.ReadTrackedReply = await self._call(
            old, partial(self._arrays[old].ReadTracked, read)
        )
        if reply.blocks:
            write = storage_pb2.WriteRequest(
                vm_number=self._copy.vm,
                index=self._index,
                epoch=self._epoch,
                attachment=self._target.attachment,
                order=next(self._orders),
                blocks=reply.blocks,
            )
            await self._call(new, partial(self._arrays[new].WriteMoved, write))
            progress = self._progress
            progress.done_bytes += sum(block.size_bytes for block in reply.blocks)
            progress.total_bytes = max(progress.total_bytes, progress.done_bytes)
        return reply

    async def _call[Reply](self, array: str, call: Callable[..., Awaitable[Reply]]) -> Reply:
        """Repeat a call until ``array`` answers, for a limited time."""
        clock, surroundings = self._context.clock, self._context.surroundings
        until_s = clock.now() + PATIENCE_LEASES * surroundings.lease_s
        while True:
            try:
                return await call(timeout=surroundings.lease_s)
            except grpc.aio.AioRpcError as failure:
                if failure.code() is grpc.StatusCode.NOT_FOUND and array == self._source.array:
                    raise NotFound(describe_failure(failure, f"storage {array}")) from None
                if failure.code() not in NO_ANSWER:
                    why = reason_of(failure)
                    raise Refused(caused_by(f"storage {array} refused: {why}", why)) from None
                if clock.now() >= until_s:
                    raise Refused(
                        f"storage {array} is not responding to host {self._copy.host}"
                    ) from None
            await clock.sleep(RETRY_GAP * surroundings.renewal_s)
