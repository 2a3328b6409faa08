"""Samples of all metrics for the history, at regular intervals of emulated time."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

import grpc
from starlette.datastructures import Headers, QueryParams

from cluster.frontends.rest.call import Call, Context
from cluster.frontends.rest.history import MetricHistory
from cluster.frontends.rest.measurements import read_all
from cluster.rpc.v1 import vrm_pb2
from cluster.runtime.log import Logger

log = Logger(__name__)

#: Emulated seconds between samples.
EVERY_S = 60.0
#: Shortest and longest pause between samples, in seconds of the server's clock.
SHORTEST_S, LONGEST_S = 2.0, 60.0
#: Pauses are at least this many times as long as a sample takes, to leave the VRM its time.
PAUSES = 20.0


class Recorder:
    """Adds samples to a ``history``, regularly and when a client asks for recent values."""

    def __init__(self, context: Context) -> None:
        self.history = MetricHistory()
        self._elapsed_s = context.settings.elapsed_s
        self._call = Call(
            context, path={}, query=QueryParams(), headers=Headers(), raw_body=b"", user=""
        )
        self._sampling = asyncio.Lock()

    async def now_s(self) -> float:
        """Return the emulated time in seconds since the launch."""
        return (await self._call.ask(self._call.vrm.GetStates, vrm_pb2.GetStatesRequest())).now_s

    async def sample(self) -> float:
        """Add a sample unless the last one is recent. Returns the emulated time."""
        async with self._sampling:
            now_s = await self.now_s()
            if now_s - self.history.last_s >= EVERY_S:
                self.history.add(now_s, await read_all(self._call))
            return now_s

    async def run(self, sleep: Callable[[float], Awaitable[None]]) -> None:
        """Add samples until cancelled."""
        began_s, first_s = self._elapsed_s(), None
        while True:
            sample_s, now_s = self._elapsed_s(), None
            try:
                now_s = await self.sample()
            except grpc.aio.AioRpcError as failure:
                log.info("no sample of metrics", reason=failure.details())
            ended_s = self._elapsed_s()
            pause_s = SHORTEST_S
            if now_s is not None:
                first_s = now_s if first_s is None else first_s
                speed = (now_s - first_s) / max(ended_s - began_s, SHORTEST_S) or 1.0
                pause_s = EVERY_S / speed
            shortest_s = max(SHORTEST_S, PAUSES * (ended_s - sample_s))
            await sleep(min(max(pause_s, shortest_s), max(LONGEST_S, shortest_s)))


def recorder_of(context: Context) -> Recorder:
    """Return the recorder that all requests share."""
    if context.recorder is None:
        context.recorder = Recorder(context)
    found: Recorder = context.recorder
    return found
