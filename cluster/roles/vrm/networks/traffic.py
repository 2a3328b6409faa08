"""Results of the requests between VMs, for operators."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterable

import grpc

from cluster.roles.vrm.core import Core
from cluster.rpc.errors import unary
from cluster.rpc.request_results import results_from_message
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1 import traffic_pb2_grpc
from cluster.runtime.network import Network, Plane, Stubs
from fusion.arrays import places
from fusion.base.names import suggestion
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.networks.traffic.totals import PairResult, TrafficTotals
from fusion.settings.traffic import RequestSpec, Traffic

#: Time limit for the results of a host, as a share of a heartbeat interval.
READ_LIMIT = 0.5


class TrafficResults:
    """Results that hosts reported last, and the present ones of hosts that answer."""

    def __init__(self, core: Core, traffic: Traffic, network: Network) -> None:
        self.traffic = traffic
        self._inventory = core.inventory
        self._time_limit_s = READ_LIMIT * core.interval_s
        self._stubs = Stubs(network, traffic_pb2_grpc.HostTrafficStub, Plane.MANAGEMENT)
        #: Results as they were reported last.
        self.totals = TrafficTotals(traffic.requests)

    def apply(self, results: pb.Results) -> None:
        """Apply the results in a report. Raises ``InvalidInput``."""
        self.totals.apply(results_from_message(results, len(self.traffic.requests)))

    async def read(self, name: str) -> list[tuple[RequestSpec, PairResult]]:
        """Return the results of an entry of the file, or of those with a VM; all if empty."""
        wanted = {
            number: request
            for number, request in enumerate(self.traffic.requests)
            if name in ("", request.traffic, request.sender, request.receiver)
        }
        if name and not wanted:
            requests = self.traffic.requests
            known = [each for one in requests for each in (one.traffic, one.sender, one.receiver)]
            hint = suggestion(name, dict.fromkeys(known), "'fusion net traffic' shows all traffic")
            raise NotFound(f"traffic {name!r} not found; {hint}")
        await self.update([request.sender for request in wanted.values()])
        return [(request, self.totals.read(number)) for number, request in wanted.items()]

    async def update(self, senders: Iterable[str]) -> None:
        """Request the present results of the hosts of ``senders``."""
        vms = map(self._inventory.known_vm, dict.fromkeys(senders))
        # Several hosts can share a process, which answers for all of them.
        processes = {
            (vm.host.address or vm.host.name): vm.host.name
            for vm in vms
            if vm is not None and vm.host is not None
        }
        await asyncio.gather(*map(self._update, processes.values()))

    async def _update(self, host: str) -> None:
        """Request the present results of a host; without an answer, its last ones stay."""
        try:
            results = await self._stubs[host].ReadResults(
                pb.ReadResultsRequest(), timeout=self._time_limit_s
            )
            self.apply(results)
        except grpc.aio.AioRpcError, InvalidInput:
            return


class TrafficReportsService(traffic_pb2_grpc.TrafficReportsServicer):
    """Receives results from hosts, so that those of hosts that die are not lost."""

    def __init__(self, results: TrafficResults, generation: int) -> None:
        self._results = results
        self._generation = generation

    @unary
    async def ReportResults(self, request: pb.ReportResultsRequest) -> pb.ReportResultsResponse:
        self._results.apply(request.results)
        return pb.ReportResultsResponse(vrm_generation=self._generation)


class TrafficService(traffic_pb2_grpc.TrafficServicer):
    """Answers operators."""

    def __init__(self, results: TrafficResults) -> None:
        self._results = results

    @unary
    async def ReadTraffic(self, request: pb.ReadTrafficRequest) -> pb.ReadTrafficResponse:
        if not self._results.traffic:
            raise Refused(
                "this datacenter has no traffic between VMs; add 'traffic' to its file and launch "
                "it again"
            )
        found = await self._results.read(request.name)
        return pb.ReadTrafficResponse(pairs=[_message(*each) for each in found])


def _message(request: RequestSpec, result: PairResult) -> pb.ReadTrafficResponse.Pair:
    p50_s, p95_s, p99_s = result.latencies_s
    classes = places(result.latencies > 0)
    return pb.ReadTrafficResponse.Pair(
        name=request.traffic,
        sender=request.sender,
        receiver=request.receiver,
        port=request.port,
        requests=result.requests,
        answered=result.answered,
        lost=result.requests - result.answered,
        unsent=result.unsent,
        pending=result.pending,
        latency_p50_s=p50_s,
        latency_p95_s=p95_s,
        latency_p99_s=p99_s,
        longest_gap_s=result.longest_gap_s,
        gaps=[
            pb.ReadTrafficResponse.Gap(
                from_s=gap.from_s, to_s=-1.0 if gap.to_s == math.inf else gap.to_s
            )
            for gap in result.gaps
        ],
        latency_class=classes.tolist(),
        latency_count=result.latencies[classes].tolist(),
    )
