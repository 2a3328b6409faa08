"""Content of a VM at one instant, read from its arrays piece by piece."""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass

from cluster.roles.vrm.export_import.clients import TransferArrays
from cluster.roles.vrm.inventory.records import Vm
from cluster.rpc.v1 import images_pb2
from cluster.rpc.v1 import transfers_pb2 as pb
from fusion.spec import VolumeSpec


@dataclass(frozen=True, slots=True)
class VmContent:
    """Content in a snapshot, or else that of a hibernated VM at its epoch."""

    vm: Vm
    message: pb.ExportedVm
    volumes: Sequence[tuple[int, VolumeSpec]]  # each after its index
    snapshot: int = 0
    epoch: int = 0

    async def pieces(self, arrays: TransferArrays) -> AsyncIterator[tuple[pb.TransferPiece, float]]:
        """Yield all blocks, the memory and the end, each with the share that was read by then."""
        totals, parts = pb.TransferEnd(), len(self.volumes) + self.message.memory
        for place, (index, volume) in enumerate(self.volumes):
            totals.blocks.append(0)
            totals.stored_bytes.append(0)
            async for reply in self._blocks(arrays, index, volume.array):
                totals.blocks[place] += len(reply.blocks)
                totals.stored_bytes[place] += sum(block.size_bytes for block in reply.blocks)
                share = min(totals.stored_bytes[place] / max(reply.total_bytes, 1), 1.0)
                blocks = pb.VolumeBlocks(volume=place, blocks=reply.blocks)
                yield pb.TransferPiece(blocks=blocks), (place + share) / parts
        if self.message.memory:
            async for part in self._memory(arrays):
                totals.memory_parts += 1
                totals.memory_bytes += part.stored_bytes
                share = min(totals.memory_bytes / max(self.message.spec.memory_bytes, 1), 1.0)
                yield pb.TransferPiece(memory=part), (parts - 1 + share) / parts
        yield pb.TransferPiece(end=totals), 1.0

    async def _blocks(
        self, arrays: TransferArrays, index: int, array: str
    ) -> AsyncIterator[pb.ReadBlocksReply]:
        """Yield the blocks of a volume; each answer has its size."""
        request = pb.ReadBlocksRequest(
            vm_number=self.vm.number, index=index, snapshot=self.snapshot, epoch=self.epoch
        )
        total_bytes = 0
        while True:
            reply = await arrays.read_blocks(array, request)
            total_bytes = reply.total_bytes = total_bytes or reply.total_bytes
            if reply.blocks:
                yield reply
            if not reply.more:
                return
            request.from_offset = reply.blocks[-1].offset + 1

    async def _memory(self, arrays: TransferArrays) -> AsyncIterator[images_pb2.MemoryPart]:
        request = images_pb2.ReadMemoryRequest(
            vm_number=self.vm.number, image_epoch=self.epoch, snapshot=self.snapshot, at_most=1
        )
        _, first = self.volumes[0]
        while (part := await arrays.read_memory(first.array, request)) is not None:
            yield part
            request.from_part += 1
