"""Reports to the VRM of the VMs of services that give no answer."""

from __future__ import annotations

from collections.abc import Mapping

import grpc

from cluster.roles.gateway.inspection import GatewayInspection
from cluster.roles.gateway.silences import Pace, Silences
from cluster.roles.vm_locations import VmLocations
from cluster.rpc.v1.services_pb2 import ReportSilencesRequest
from cluster.rpc.v1.services_pb2_grpc import ServiceReportsStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.runtime.quiet import Skip

#: Heartbeat intervals between two reports after which this process has stood still, so that its
#: clients have not asked.
STALLED = 3.0


class SilenceReports:
    """Reports all silences at every heartbeat interval, so that a lost report costs nothing."""

    def __init__(
        self,
        *,
        clock: Clock,
        network: Network,
        interval_s: float,
        facts: GatewayInspection,
        locations: VmLocations,
        paces: Mapping[str, Pace],
    ) -> None:
        self._clock = clock
        self._network = network
        self._interval_s = interval_s
        self._facts = facts
        self._locations = locations
        self._paces = paces
        self._patience_s = max(pace.patience_s for pace in paces.values())
        self._silences: Silences | None = None

    async def keep_reporting(self) -> None:
        """Measure and report until cancelled."""
        while True:
            await self._wait_for_requests()
            silences = self._silences = Silences(self._facts, self._paces, self._facts.now_s)
            # All silences are known from then on, also of VMs that have yet to answer.
            await self._clock.sleep(self._patience_s + self._interval_s)
            last_s = self._clock.now()
            while self._clock.now() - last_s < STALLED * self._interval_s:
                last_s = self._clock.now()
                await self._report(silences)
                await self._clock.sleep(last_s + self._interval_s - self._clock.now())

    def skip(self, skip: Skip) -> None:
        if self._silences is not None:
            self._silences.skip(skip.at_s, skip.lasting_s)

    async def _wait_for_requests(self) -> None:
        """Return once the VRM has told where all VMs are: before, their clients send nothing."""
        while not all(map(self._locations.last_location, self._paces)):
            await self._clock.sleep(self._interval_s)

    async def _report(self, silences: Silences) -> None:
        now_s = self._facts.now_s
        found = silences.read(now_s)
        request = ReportSilencesRequest(
            vm=[each.vm for each in found],
            began_ago_s=[now_s - each.began_s for each in found],
            ended_ago_s=[-1.0 if each.ended_s is None else now_s - each.ended_s for each in found],
            # Messages take time, and VMs that have yet to answer must be silent from the beginning.
            known_s=now_s - silences.began_s - self._interval_s,
            delay_s=self._patience_s + self._interval_s,
        )
        stub = ServiceReportsStub(self._network.channel(VRM))
        try:
            await stub.ReportSilences(request, timeout=self._interval_s)
        except grpc.aio.AioRpcError:
            return  # the next report has the same, and more
