"""Reports to the VRM of the results of requests, so that they outlive these hosts."""

from __future__ import annotations

import grpc

from cluster.roles.agent.traffic.context import TrafficContext
from cluster.rpc.request_results import results_to_message
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1.traffic_pb2_grpc import TrafficReportsStub
from cluster.runtime.clock import calendar_s, rest_of_interval_s
from cluster.runtime.network import Stubs
from cluster.runtime.parties import VRM
from fusion.arrays import Ints
from fusion.networks.traffic.results import RequestResults

#: Heartbeat intervals between two reports. The VRM reads present results from the hosts anyway.
INTERVALS = 10


class ResultReports:
    """Sends the results that have changed since the last report."""

    def __init__(self, context: TrafficContext, results: RequestResults) -> None:
        self._context = context
        self._results = results
        self._stubs = Stubs(context.network, TrafficReportsStub)
        self._generation = 0  # of the VRM that has all earlier results

    async def keep_reporting(self) -> None:
        """Report at regular intervals, until cancelled."""
        if not self._context.requests:
            return
        clock, interval_s = self._context.clock, INTERVALS * self._context.interval_s
        began_s = clock.now()
        while True:
            await clock.sleep(rest_of_interval_s(clock, began_s, interval_s))
            began_s = clock.now()
            rows = self._results.take_changed()
            if len(rows) and not await self._report(rows, interval_s):
                self._results.put_back(rows)

    async def _report(self, rows: Ints, time_limit_s: float) -> bool:
        results = self._results.read(rows, calendar_s(self._context.clock))
        request = pb.ReportResultsRequest(results=results_to_message(results))
        try:
            reply = await self._stubs[VRM].ReportResults(request, timeout=time_limit_s)
        except grpc.aio.AioRpcError:
            return False
        if reply.vrm_generation != self._generation:
            self._generation = reply.vrm_generation
            self._results.report_all()
        return True
