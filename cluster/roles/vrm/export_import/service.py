"""Service for exports and imports of VMs."""

from __future__ import annotations

from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Any

from cluster.roles.vrm import messages
from cluster.roles.vrm.export_import.exports import VmExports
from cluster.roles.vrm.export_import.imports import VmImports
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.rpc.errors import unary, unary_with_context
from cluster.rpc.v1 import transfers_pb2 as pb
from cluster.rpc.v1 import transfers_pb2_grpc, vrm_pb2


@dataclass(eq=False)
class VmTransfersService(transfers_pb2_grpc.VmTransfersServicer):
    """Streams the content of VMs to operators, and from them."""

    inventory: Inventory
    exports: VmExports
    imports: VmImports

    # A generator would not notice at once that its reader has left.
    @unary_with_context
    async def ExportVm(  # type: ignore[override]
        self, request: pb.ExportVmRequest, context: Any
    ) -> None:
        vm = self.inventory.vm(request.vm)
        task = self.exports.open(vm, request.memory, request.request_id)
        first = pb.TransferPiece(task=messages.task_answer(task))
        await self.exports.run(task, vm, request.memory, first, context.write)

    @unary
    async def ImportVm(self, pieces: AsyncIterator[pb.TransferPiece]) -> vrm_pb2.Task:
        return messages.task_answer(await self.imports.receive(pieces))
