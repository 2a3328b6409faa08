"""The failovers of a simulated run, read as it goes, for the meter that experiments use."""

from __future__ import annotations

from contextlib import suppress

import grpc

from cluster.rpc.v1 import vrm_pb2, vrm_pb2_grpc
from cluster.simulated.network.direct import at_once
from cluster.simulated.runs.present_vrm import PresentVrm
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.failovers.ha_cover import HaCover
from cluster.telemetry.failovers.recoveries import Recoveries
from cluster.telemetry.vrm_records import VrmRecords


class FollowedFailovers:
    """Keeps the failovers of ``world`` that its VRM deletes. Reading leaves no trace in the run."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        self._channel = PresentVrm(reads_dead_vrm=True)
        self._vrm = vrm_pb2_grpc.VrmStub(self._channel)
        self._cover = HaCover()
        self._records = VrmRecords(self._channel)
        self._failovers: list[vrm_pb2.Failover] = []

    def read(self) -> None:
        """Add what is new in the records of the VRM, if that has any."""
        self._channel.follow(self._world)
        with suppress(grpc.aio.AioRpcError):
            at_once(self._read())

    def recoveries(self) -> Recoveries:
        """Return the failovers and outages from the launch until now."""
        self.read()
        world = self._world
        there = world.second_site and world.second_site.vrm_facts
        return Recoveries(
            datacenter=world.datacenter,
            record=world.guests.record,
            failovers=self._failovers,
            cover=self._cover,
            elsewhere=frozenset(vm.spec.name for vm in (there.vms() if there else ()) if vm.host),
            zero_s=0.0,
            lasts_s=world.loop.now_s,
        )

    async def _read(self) -> None:
        self._failovers = await self._records.failovers.read()
        self._cover.update(await self._vrm.GetStates(vrm_pb2.GetStatesRequest(with_ha=True)))
