"""Pieces of an import as they arrive, in their order."""

from __future__ import annotations

from collections.abc import AsyncIterator
from typing import NoReturn

from cluster.rpc.v1 import transfers_pb2 as pb
from cluster.runtime.clock import Clock
from fusion.errors import FusionError, InvalidInput

#: Emulated time after which a sender that sends nothing has left.
PATIENCE_S = 600.0


class IncomingPieces:
    """Pieces of an import: first the order, then the content, and the end."""

    def __init__(self, pieces: AsyncIterator[pb.TransferPiece], clock: Clock) -> None:
        self._pieces = pieces.__aiter__()
        self._clock = clock
        self.end = pb.TransferEnd()

    async def order(self) -> pb.ImportOrder:
        piece = await self._next()
        if not piece.HasField("order"):
            refuse("it doesn't start with an import request")
        totals, volumes = piece.order.totals, len(piece.order.vm.spec.volumes)
        if not len(totals.blocks) == len(totals.stored_bytes) == volumes:
            refuse("its totals don't match its volumes")
        return piece.order

    async def __aiter__(self) -> AsyncIterator[pb.TransferPiece]:
        while not (piece := await self._next()).HasField("end"):
            yield piece
        self.end = piece.end

    async def _next(self) -> pb.TransferPiece:
        try:
            async with self._clock.timeout(PATIENCE_S):
                return await anext(self._pieces)
        except StopAsyncIteration:
            refuse("it is truncated, or the sender disconnected")
        except TimeoutError:
            raise FusionError(f"the sender hasn't sent anything for {PATIENCE_S:g} s") from None


def refuse(problem: str) -> NoReturn:
    """Raise ``InvalidInput``: what was sent is no export."""
    raise InvalidInput(f"the export is damaged: {problem}")
