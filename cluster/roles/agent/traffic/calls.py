"""Calls that carry the requests of VMs here to the process of their receivers."""

from __future__ import annotations

from collections.abc import Sequence

import grpc
import numpy as np

from cluster.roles.agent.traffic.batch import Batch
from cluster.roles.agent.traffic.context import TrafficContext
from cluster.roles.agent.traffic.receivers import SENDER_UNKNOWN, RequestReceivers
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1.traffic_pb2_grpc import HostTrafficStub
from cluster.runtime.network import Plane, Stubs
from fusion.arrays import Codes, Floats
from fusion.base.periods import ROUNDING_S


class ReceiverCalls:
    """Returns the outcomes of requests, and the delays of their answers at the receivers."""

    def __init__(self, context: TrafficContext, receivers: RequestReceivers) -> None:
        self._context = context
        self._receivers = receivers
        self._stubs = Stubs(context.network, HostTrafficStub, Plane.SERVICE)

    def call_here(self, batch: Batch) -> tuple[Codes, Floats]:
        """Call VMs of this process."""
        outcome, delay_s = self._receivers.answer(batch.pair, batch.epoch)
        if SENDER_UNKNOWN in outcome.tobytes():
            unknown = outcome == SENDER_UNKNOWN
            again = batch.some(unknown)
            senders = self._senders(again)
            outcome[unknown], delay_s[unknown] = self._receivers.answer(
                again.pair, again.epoch, senders
            )
        return outcome, delay_s

    async def call(self, batch: Batch, *, waits: bool = False) -> tuple[Codes, Floats]:
        """Call VMs of another process, which may have to learn first where the senders are.

        A call that ``waits`` returns after the checkpoints of protected receivers.
        """
        if waits and batch.process == self._context.party:
            return await self._receivers.answer_after_checkpoints(
                batch.pair, batch.epoch, self._senders(batch)
            )
        outcome, delay_s = await self._send(batch, (), waits=waits)
        if SENDER_UNKNOWN in outcome.tobytes():
            unknown = outcome == SENDER_UNKNOWN
            again = batch.some(unknown)
            outcome[unknown], delay_s[unknown] = await self._send(
                again, self._senders(again), waits=waits
            )
        return outcome, delay_s

    def _senders(self, batch: Batch) -> list[pb.Peer]:
        senders = dict.fromkeys(request.sender for request in batch.requests)
        return [peer for vm in senders if (peer := self._context.peers.message(vm))]

    async def _send(
        self, batch: Batch, senders: Sequence[pb.Peer], *, waits: bool
    ) -> tuple[Codes, Floats]:
        request = pb.ExchangeRequest(
            pair=batch.pair, epoch=batch.epoch, senders=senders, waits=waits
        )
        # The next request is often due at the deadline; timers of one instant have no fixed order.
        limit_s = float(batch.limit_s.max()) - ROUNDING_S
        try:
            reply = await self._stubs[batch.process].Exchange(request, timeout=limit_s)
        except grpc.aio.AioRpcError:
            return np.zeros(len(batch.rows), np.int8), np.zeros(len(batch.rows))
        outcome = np.frombuffer(reply.outcome, np.int8).copy()
        if not reply.delay_s:
            return outcome, np.zeros(len(outcome))
        return outcome, np.frombuffer(reply.delay_s, "<f8").copy()
