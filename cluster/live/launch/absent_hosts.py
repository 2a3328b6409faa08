"""Hosts that are on no side of a split pool, recorded in the state of the run for all processes."""

from __future__ import annotations

import asyncio
from contextlib import suppress

from cluster.live.chaos.process_lookup import ProcessLookup
from cluster.live.launch.power_supply import PowerSupply
from cluster.live.launch.run_record import RunRecord
from cluster.live.run.fault_registry import FaultRegistry
from cluster.rpc.errors import unary
from cluster.rpc.v1 import power_pb2 as pb
from cluster.rpc.v1.power_pb2_grpc import WithdrawalsServicer
from fusion.errors import FusionError


class AbsentHosts(WithdrawalsServicer):
    """Observes the power and the processes of hosts. Pools report the hosts that have left them."""

    def __init__(self, record: RunRecord, supply: PowerSupply) -> None:
        self._record = record
        self._supply = supply
        self._book = FaultRegistry(record.folder)
        self._lookup = ProcessLookup(record.state, record.clock)

    @unary
    async def ReportWithdrawn(self, request: pb.ReportWithdrawnRequest) -> pb.ReportWithdrawnReply:
        of_pools = {**self._record.state.withdrawn_hosts, request.pool: list(request.hosts)}
        self._record.update(withdrawn_hosts=of_pools)
        return pb.ReportWithdrawnReply()

    async def keep_recording(self) -> None:
        """Record the hosts that are off or hang, until cancelled."""
        while True:
            with suppress(FusionError):  # a damaged record changes nothing
                self._record_down_hosts()
            await asyncio.sleep(self._record.clock.until_poll_s())

    def _record_down_hosts(self) -> None:
        # Without a fault there is no split, so the processes need not be looked up.
        has_faults = self._book.is_used() and self._book.faults()
        stopped = self._lookup.stopped_names() if has_faults else set()
        down = self._supply.down_hosts(stopped)
        if down != self._record.state.down_hosts:
            self._record.update(down_hosts=down)
