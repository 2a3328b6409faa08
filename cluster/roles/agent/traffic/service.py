"""Service for the VMs of other processes that exchange traffic with VMs here."""

from __future__ import annotations

import numpy as np

from cluster.roles.agent.traffic.context import TrafficContext
from cluster.roles.agent.traffic.moves import TrafficStates
from cluster.roles.agent.traffic.receivers import RequestReceivers
from cluster.roles.agent.traffic.senders import RequestSenders
from cluster.rpc.errors import unary
from cluster.rpc.request_results import results_to_message
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1 import traffic_pb2_grpc
from cluster.runtime.clock import calendar_s
from fusion.networks.traffic.results import RequestResults


class HostTrafficService(traffic_pb2_grpc.HostTrafficServicer):
    """Answers requests, and returns the results of the VMs here."""

    def __init__(
        self,
        context: TrafficContext,
        senders: RequestSenders,
        receivers: RequestReceivers,
        results: RequestResults,
        states: TrafficStates,
    ) -> None:
        self._context = context
        self._senders = senders
        self._receivers = receivers
        self._results = results
        self._states = states

    @unary
    async def Exchange(self, request: pb.ExchangeRequest) -> pb.ExchangeResponse:
        columns = request.pair, request.epoch, request.senders
        if request.waits:
            outcome, delay_s = await self._receivers.answer_after_checkpoints(*columns)
        else:
            outcome, delay_s = self._receivers.answer(*columns)
        delays = np.asarray(delay_s, "<f8").tobytes() if delay_s.any() else b""
        return pb.ExchangeResponse(outcome=outcome.tobytes(), delay_s=delays)

    @unary
    async def AnnouncePeers(self, request: pb.AnnouncePeersRequest) -> pb.AnnouncePeersResponse:
        departed = self._states.receive_announcement(request.peers)
        return pb.AnnouncePeersResponse(departed=departed)

    @unary
    async def ReadResults(self, request: pb.ReadResultsRequest) -> pb.Results:
        index = self._context.surroundings.traffic_index
        pairs = [
            pair for vm in self._context.switches.vms for pair in index.requests_of.get(vm, ())
        ]
        rows = self._results.rows_of(pairs)
        return results_to_message(self._results.read(rows, calendar_s(self._context.clock)))

    @unary
    async def ReadRequests(self, request: pb.ReadRequestsRequest) -> pb.ReadRequestsResponse:
        self._senders.evaluate()
        return self._senders.recent.read(set(request.pair), self._context.clock.now())
