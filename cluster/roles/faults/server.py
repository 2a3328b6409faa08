"""gRPC service of faults. ``cluster.rpc.faults.FaultClient`` is its other side."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import asdict
from functools import cached_property

from cluster.rpc.errors import unary
from cluster.rpc.faults import fault_from_message, fault_message, started_message
from cluster.rpc.v1 import faults_pb2 as pb
from cluster.rpc.v1.faults_pb2_grpc import FaultsServicer
from cluster.runtime.faults import FaultControl, StartedFault


class FaultServer(FaultsServicer):
    """Passes calls to a control of faults, which it makes at the first call."""

    def __init__(self, make_control: Callable[[], FaultControl]) -> None:
        self._make_control = make_control
        self._starts: set[asyncio.Task[StartedFault]] = set()

    @cached_property
    def _control(self) -> FaultControl:
        return self._make_control()

    @unary
    async def ListFaultKinds(self, request: pb.ListFaultKindsRequest) -> pb.FaultOffer:
        offer = await self._control.offer()
        targets = (pb.FaultOffer.Targets(role=role, names=of) for role, of in offer.names.items())
        return pb.FaultOffer(kinds=offer.kinds, targets=targets)

    @unary
    async def PlanFault(self, request: pb.FaultSpec) -> pb.FaultSpec:
        return fault_message(await self._control.plan(fault_from_message(request)))

    @unary
    async def GetFaultReach(self, request: pb.FaultSpec) -> pb.FaultReach:
        return pb.FaultReach(**asdict(await self._control.reach(fault_from_message(request))))

    @unary
    async def StartFault(self, request: pb.StartFaultRequest) -> pb.ActiveFault:
        wanted = fault_from_message(request.fault)
        # A fault that has begun needs its end, also if the caller has gone.
        start = asyncio.create_task(self._control.start(wanted, request.request_id))
        self._starts.add(start)
        start.add_done_callback(self._forget)
        return started_message(await asyncio.shield(start))

    @unary
    async def ListFaults(self, request: pb.ListFaultsRequest) -> pb.ActiveFaults:
        found = await self._control.under_way(only=request.only)
        return pb.ActiveFaults(faults=map(started_message, found))

    @unary
    async def ListRecentFaults(self, request: pb.ListFaultsRequest) -> pb.RecentFaults:
        answer = pb.RecentFaults()
        for span in await self._control.recent():
            answer.spans.add(fault=fault_message(span.dated), ended_s=span.ended_s)
        return answer

    @unary
    async def WaitForFault(self, request: pb.FaultName) -> pb.FaultName:
        await self._control.wait(request.id)
        return request

    @unary
    async def EndFault(self, request: pb.FaultName) -> pb.FaultName:
        await self._control.end(request.id)
        return request

    def _forget(self, start: asyncio.Task[StartedFault]) -> None:
        self._starts.discard(start)
        if not start.cancelled():
            start.exception()  # nobody may wait for it any more
