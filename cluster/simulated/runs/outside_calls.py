"""Calls from outside into a simulated world, in a form that a record repeats exactly."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from typing import Any

import grpc

from cluster.roles.vrm.request_log.methods import QUESTIONS
from cluster.simulated.network.channel import SimulatedChannel
from cluster.simulated.network.direct import failure
from cluster.simulated.network.fabric import PORT
from cluster.simulated.network.network import SimulatedNetwork
from cluster.simulated.runs.changes import CallHead, CallStep
from cluster.simulated.runs.outside_services import serve_outside
from cluster.simulated.world.world import SimulatedWorld
from fusion.errors import NotFound

#: Sender on the network. Its links are its own, so that its messages delay no others.
SENDER = "outside"

#: Emulated time that passes at once, also in a pause, while a party waits for others to answer.
ANSWER_S = 0.1

#: Time limit of the calls that the VRM makes for a question in a pause. It ends within that time.
_PAUSED_WAIT_S = 0.9 * ANSWER_S

#: A message, the failure of a call, or None for its regular end.
type Answer = bytes | grpc.aio.AioRpcError | None


class OutsideCalls:
    """Carries calls as bytes: on the wire, every call is a stream in each direction.

    Steps are taken only when all of their instant is done. So their effect does not depend on how
    the caller has advanced time. ``answered`` gets the number of a call with each ``Answer``.
    """

    def __init__(
        self, world: SimulatedWorld, answered: Callable[[int, Answer], None] = lambda *_: None
    ) -> None:
        self._world = world
        self._networks: dict[tuple[SimulatedWorld, str], SimulatedNetwork] = {}
        self._answered = answered
        serve_outside(world)
        self._open: dict[int, tuple[asyncio.Task[None], asyncio.Queue[bytes | None]]] = {}

    def take(self, step: CallStep) -> None:
        """Take ``step`` now, from outside of the loop. Raises the failure of the run."""
        loop = self._world.loop
        loop.finish_instant()
        if step.head is not None:
            inbox = asyncio.Queue[bytes | None]()
            task = self._world.spawn(self._call(step.call, step.head, inbox))
            self._open[step.call] = task, inbox
        if step.call in self._open:
            task, inbox = self._open[step.call]
            for message in (*step.messages, *([None] if step.closes else [])):
                inbox.put_nowait(message)
            if step.cancels:
                task.cancel()
        if step.head is not None and step.head.in_pause:
            self._finish_paused_instant(step.head)
        else:
            loop.finish_instant()

    def _finish_paused_instant(self, head: CallHead) -> None:
        """Deliver messages at once. Keep a party that hangs from holding up a question."""
        sites = self._world.sites
        try:
            for site in sites:
                site.wires.are_instant = True
                site.fabric.longest_wait_s = _PAUSED_WAIT_S if head.method in QUESTIONS else None
            self._world.loop.finish_instant()
        finally:
            for site in sites:
                site.wires.are_instant = False
                site.fabric.longest_wait_s = None

    def _channel(self, head: CallHead) -> SimulatedChannel:
        """Return the channel to a party. Operators reach the second site past the line to it."""
        site, party, second = self._world, head.party, self._world.second_site
        if second is not None and party.endswith(second.fabric.suffix):
            site, party = second, party.removesuffix(second.fabric.suffix)
        key = site, PORT if head.from_port else SENDER
        if key not in self._networks:
            self._networks[key] = site.network(key[1])
        return self._networks[key].channel(party)

    async def _call(self, number: int, head: CallHead, inbox: asyncio.Queue[bytes | None]) -> None:
        async def sent() -> AsyncIterator[bytes]:
            while (message := await inbox.get()) is not None:
                yield message

        call: Any = None
        try:
            call = self._channel(head).stream_stream(head.method)(
                sent(),
                timeout=head.time_limit_s,
                metadata=head.metadata,
                wait_for_ready=head.wait_for_ready,
            )
            async for message in call:
                self._answered(number, message)
            self._answered(number, None)
        except grpc.aio.AioRpcError as error:
            self._answered(number, error)
        except NotFound as error:
            self._answered(number, failure(grpc.StatusCode.NOT_FOUND, str(error)))
        finally:
            del self._open[number]
            if call is not None:
                call.cancel()
