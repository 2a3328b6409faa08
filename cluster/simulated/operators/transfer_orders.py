"""Random exports and imports of VMs by operators."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable, Mapping
from typing import ClassVar

from cluster.rpc.v1 import transfers_pb2 as pb
from cluster.rpc.v1.transfers_pb2_grpc import VmTransfersStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction

#: Time limit of a transfer, as a multiple of that of other calls.
LIMITS = 10.0

#: Share of the transfers that the operator gives up after a few pieces.
GIVEN_UP = 0.2


class TransferOrders:
    """Exports VMs, at times with their memory, and imports the last export under a new name."""

    KINDS: ClassVar[Mapping[str, int]] = {"export": 6, "memory-export": 6, "import": 6}

    def __init__(self, network: Network) -> None:
        self._network = network
        self._exported: list[pb.TransferPiece] = []

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        stub = VmTransfersStub(self._network.channel(VRM))
        if action.kind == "import":
            return await self._import(stub, action, limit_s)
        memory = action.kind == "memory-export"
        request = pb.ExportVmRequest(request_id=action.request_id, vm=vm, memory=memory)
        call, pieces = stub.ExportVm(request, timeout=LIMITS * limit_s), []
        async for piece in call:
            pieces.append(piece)
            if _given_up(action, len(pieces)):
                call.cancel()
                return ()
        self._exported = pieces
        return ()

    async def _import(
        self, stub: VmTransfersStub, action: OperatorAction, limit_s: float
    ) -> Iterable[str]:
        if not self._exported:
            return ()
        _, described, *content = self._exported
        name = f"imported-{action.request_id.removeprefix('operator-')}"
        order = pb.ImportOrder(request_id=action.request_id, vm=described.vm, name=name)
        order.totals.CopyFrom(content[-1].end)

        async def sent() -> AsyncIterator[pb.TransferPiece]:
            yield pb.TransferPiece(order=order)
            for number, piece in enumerate(content):
                if _given_up(action, number):
                    return  # the end is missing
                yield piece

        await stub.ImportVm(sent(), timeout=LIMITS * limit_s)
        return (name,)


def _given_up(action: OperatorAction, pieces: int) -> bool:
    return action.weight < GIVEN_UP and pieces > int(4 * action.amount)
