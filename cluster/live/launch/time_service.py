"""Service by which operators pause the time of a datacenter, and set its speed."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from dataclasses import asdict
from typing import Any

import grpc

from cluster.live.timing.clock import LiveClock
from cluster.live.timing.page import PauseCause, TimePage
from cluster.live.timing.shared_clock import SharedClock
from cluster.live.timing.status import cannot_advance, follows_wall_clock, status_of
from cluster.programs.places import ProgramPlaces
from cluster.rpc.errors import unary
from cluster.rpc.v1 import time_pb2 as pb
from cluster.rpc.v1 import time_pb2_grpc
from fusion.base.time_status import check_new_speed
from fusion.errors import Refused
from fusion.programs.notes import ONLY_SPEED_1

_POLL_S = 0.02


class TimeService(time_pb2_grpc.TimeServicer):
    """Passes requests to the time keeper, and answers once they have taken effect."""

    def __init__(self, datacenter: str, clock: LiveClock) -> None:
        self._datacenter = datacenter
        self._clock = clock

    @unary
    async def GetTime(self, request: pb.GetTimeRequest) -> pb.TimeState:
        return self._state()

    @unary
    async def PauseTime(self, request: pb.PauseTimeRequest) -> pb.TimeState:
        page = self._page()
        page.paused = True
        return await self._once(lambda: page.stands_still() or not page.paused)

    @unary
    async def ResumeTime(self, request: pb.ResumeTimeRequest) -> pb.TimeState:
        page = self._page()
        if page.paused:
            page.paused, turn = False, page.report
            return await self._once(lambda: page.report != turn)
        return self._state()

    @unary
    async def SetSpeed(self, request: pb.SetSpeedRequest) -> pb.TimeState:
        page = self._page()
        check_new_speed(request.speed)
        if request.speed != 1 and ProgramPlaces(page.run).exist:
            raise Refused(ONLY_SPEED_1)
        page.speed = request.speed
        return await self._once(lambda: page.grant.speed == page.speed or page.stands_still())

    async def HoldTime(
        self, request: pb.HoldTimeRequest, context: Any
    ) -> AsyncIterator[pb.TimeState]:
        try:
            page = self._page()
        except Refused as refusal:
            await context.abort(grpc.StatusCode.FAILED_PRECONDITION, str(refusal))
        page.holds += 1
        try:
            # The keeper may be extending the grant right now, so it has to see the hold first.
            yield await self._once(
                lambda: page.stands_still() and page.report.cause == PauseCause.PAUSED
            )
            await asyncio.Event().wait()  # gRPC cancels this when the call ends
        finally:
            page.holds -= 1

    async def AdvanceTime(
        self, request: pb.AdvanceTimeRequest, context: Any
    ) -> AsyncIterator[pb.TimeState]:
        refusal = cannot_advance(self._datacenter)
        await context.abort(grpc.StatusCode.FAILED_PRECONDITION, str(refusal))
        yield self._state()  # not reached; it makes the answer a stream

    def _page(self) -> TimePage:
        if not isinstance(self._clock, SharedClock):
            raise follows_wall_clock(self._datacenter)
        return self._clock.page

    async def _once(self, has_effect: Callable[[], bool]) -> pb.TimeState:
        while not has_effect():  # noqa: ASYNC110 - the keeper may be another process
            await asyncio.sleep(_POLL_S)
        return self._state()

    def _state(self) -> pb.TimeState:
        return pb.TimeState(**asdict(status_of(self._clock)))
