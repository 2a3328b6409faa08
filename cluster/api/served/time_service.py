"""Time of a simulation for other processes: the service that changes it, and its page."""

from __future__ import annotations

import math
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import asdict

import grpc

from cluster.api.errors import Closed
from cluster.api.served.pacer import STEP_S, Pacer
from cluster.api.worlds.simulation import Simulation
from cluster.live.timing.calendar import MarkWriter
from cluster.live.timing.page import Grant, PauseCause, Report, TimePage
from cluster.rpc.errors import details_of, status_of
from cluster.rpc.v1 import time_pb2 as pb
from cluster.runtime import wall_clock
from fusion.errors import FusionError, InvalidInput


class PacerService:
    """``Time`` for a server with threads. It is beside the world, so its calls are not recorded."""

    def __init__(self, pacer: Pacer) -> None:
        self._pacer = pacer

    def GetTime(self, request: pb.GetTimeRequest, context: grpc.ServicerContext) -> pb.TimeState:
        return self._after(lambda: None, context)

    def PauseTime(
        self, request: pb.PauseTimeRequest, context: grpc.ServicerContext
    ) -> pb.TimeState:
        return self._after(self._pacer.pause, context)

    def ResumeTime(
        self, request: pb.ResumeTimeRequest, context: grpc.ServicerContext
    ) -> pb.TimeState:
        return self._after(self._pacer.resume, context)

    def SetSpeed(self, request: pb.SetSpeedRequest, context: grpc.ServicerContext) -> pb.TimeState:
        return self._after(lambda: self._pacer.set_speed(request.speed), context)

    def HoldTime(
        self, request: pb.HoldTimeRequest, context: grpc.ServicerContext
    ) -> Iterator[pb.TimeState]:
        ended = threading.Event()
        if context.add_callback(ended.set):
            with _refusals(context), self._pacer.held():
                yield pb.TimeState(**asdict(self._pacer.status()))
                ended.wait()

    def AdvanceTime(
        self, request: pb.AdvanceTimeRequest, context: grpc.ServicerContext
    ) -> Iterator[pb.TimeState]:
        with _refusals(context):
            if not 0.0 <= request.duration_s < math.inf:
                raise InvalidInput(f"duration_s: {request.duration_s} is not a duration")
            with closing(
                self._pacer.advance(request.duration_s, skips_quiet=request.skip_quiet)
            ) as progress:
                for status in progress:
                    yield pb.TimeState(**asdict(status))

    def _after(self, change: Callable[[], None], context: grpc.ServicerContext) -> pb.TimeState:
        with _refusals(context):
            change()
        return pb.TimeState(**asdict(self._pacer.status()))


@contextmanager
def _refusals(context: grpc.ServicerContext) -> Iterator[None]:
    try:
        yield
    except Closed as closed:
        context.abort(grpc.StatusCode.UNAVAILABLE, str(closed))
    except FusionError as error:
        context.abort(status_of(error), details_of(error))


def publish_time(simulation: Simulation, pacer: Pacer, page: TimePage) -> None:
    """Keep ``page`` at the instant of the world from now on; it never shows a later one."""
    marks = MarkWriter(page.marks_file, wall_clock.unix(), simulation.now())

    def write_instant() -> None:
        now_s, speed = simulation.world.loop.now_s, pacer.speed
        page.grant = Grant(
            wall_clock.monotonic(), now_s, speed, now_s, STEP_S * speed, pacer.passed_s
        )

    def write_all() -> None:
        status = pacer.status()
        cause = (
            PauseCause.PAUSED
            if status.paused
            else PauseCause.DISK
            if status.waits_for_disk
            else PauseCause.NONE
        )
        write_instant()
        page.paused, page.speed = status.paused, status.speed
        page.report = Report(
            wall_clock.monotonic(),
            wall_clock.unix(),
            status.now_s,
            cause,
            share=1.0 if status.is_held else status.reached_speed / status.speed,
            **{f"{why}_s": waited_s for why, waited_s in status.waited_s.items()},
        )
        marks.add(wall_clock.unix(), status.now_s, status.speed)

    with simulation.turn():
        simulation.stepped.follow(write_instant)
        pacer.ticked.follow(write_all)
        write_all()
