"""Way of calls from other threads into one site of a simulation."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from itertools import count
from typing import Any, NamedTuple

import grpc
from google.protobuf.message import Message

from cluster.api.errors import Closed, SimulationFailed, Unreachable
from cluster.api.served.pacer import Pacer
from cluster.api.served.questions import described, is_answered_at_once, request_of
from cluster.api.worlds.simulation import Simulation
from cluster.runtime.parties import VRM
from cluster.simulated.network.direct import DirectChannel, at_once, failure
from cluster.simulated.network.serving import ServedMethods
from cluster.simulated.runs.changes import CallHead
from cluster.simulated.runs.outside_calls import ANSWER_S, Answer
from cluster.simulated.world.world import SimulatedWorld

Listener = Callable[[Answer], None]

#: A change of faults isn't taken back if its caller gives up. So in a pause these calls get the
#: time that the change needs to take effect, such as a heartbeat interval for a port.
_FAULT_CHANGES = frozenset({"/fusion.v1.Faults/StartFault", "/fusion.v1.Faults/EndFault"})
_FAULT_S = 600.0


class _Question(NamedTuple):
    head: CallHead
    request: Message
    is_stream: bool
    listener: Listener


class SiteEntrance:
    """Takes each step at once. Listeners must not block: they are called while the world is held.

    Questions wait here while their party hangs, so that none of them ever enters the world.
    """

    def __init__(self, simulation: Simulation, site: SimulatedWorld, pacer: Pacer) -> None:
        self.pacer = pacer
        self.simulation = simulation
        self.site = site
        self._numbers = count(-1, -1)  # those of the simulation are positive
        self._waiting: dict[int, _Question] = {}
        self._granted_s: dict[int, float] = {}  # of calls whose messages have not ended
        simulation.stepped.follow(self._ask_again)

    def hangs(self, party: str) -> bool:
        service = self.site.fabric.services.get(party)
        return service is not None and service.party is not None and service.party.frozen

    def open(self, head: CallHead, first: bytes | None, listener: Listener) -> int:
        method = described(head.method)
        assert method is not None
        request = None if first is None else request_of(method, first)
        try:
            with self.simulation.turn():
                if request is not None and is_answered_at_once(head.method, request):
                    number = next(self._numbers)
                    question = _Question(head, request, method.server_streaming, listener)
                    if not self._has_answered(question):
                        self._waiting[number] = question
                    return number
                party = head.party + self.site.fabric.suffix
                number = self.simulation.open(
                    replace(head, party=party, from_port=True, in_pause=self.pacer.paused),
                    first,
                    listener,
                )
                waits = method.server_streaming or method.name.startswith("Wait")
                granted_s = 0.0 if waits or self.hangs(head.party) else ANSWER_S
                if self.pacer.paused and head.method in _FAULT_CHANGES:
                    granted_s = _FAULT_S
                if first is None:
                    self._granted_s[number] = granted_s
                self._take(number, 0.0 if first is None else granted_s)
                return number
        except Closed as closed:
            listener(failure(grpc.StatusCode.UNAVAILABLE, str(closed)))
            return 0

    def send(self, call: int, message: bytes | None) -> None:
        with suppress(Closed), self.simulation.turn():
            self.simulation.send(call, message)
            self._take(call, self._granted_s.pop(call, 0.0) if message is None else 0.0)

    def cancel(self, call: int) -> None:
        """End a call with the next step of the pacer. This never waits."""
        self._waiting.pop(call, None)
        self._granted_s.pop(call, None)
        self.simulation.cancel(call)

    def _take(self, call: int, granted_s: float) -> None:
        """Take the due steps, and let up to ``granted_s`` pass until ``call`` is answered."""
        simulation = self.simulation
        until_s = simulation.now() + granted_s
        simulation.pace(simulation.now())
        while simulation.is_open(call) and simulation.now() < until_s:
            simulation.pace(min(simulation.now() + ANSWER_S, until_s))

    def _ask_again(self) -> None:
        for number, question in list(self._waiting.items()):
            if self._has_answered(question):
                self._waiting.pop(number, None)

    def _has_answered(self, question: _Question) -> bool:
        party, listener = question.head.party, question.listener
        service = self.site.fabric.services.get(party)
        if self.hangs(party) or (service is None and question.head.wait_for_ready):
            return False
        if service is None:
            refused = f"failed to connect to {party}: Connection refused"
            listener(failure(grpc.StatusCode.UNAVAILABLE, refused))
            return True
        try:
            answers = at_once(self._answers(question, service))
        except Unreachable:  # a node is taking the role over
            return False
        except grpc.aio.AioRpcError as error:
            listener(error)
        except Exception as error:  # as within the world, a defect of a handler fails the run
            text = f"exception in the handler of {question.head.method}: {error!r}"
            defect = SimulationFailed(f"at {self.site.loop.now_s:.3f} s: {text}")
            defect.__cause__ = error
            self.simulation.report_failure(defect)
            listener(failure(grpc.StatusCode.UNKNOWN, text))
        else:
            for answer in (*answers, None):
                listener(answer)
        return True

    async def _answers(self, question: _Question, service: ServedMethods) -> list[bytes]:
        head, channel = question.head, DirectChannel(service.handlers, {})
        if head.method not in service.handlers.methods:
            raise failure(grpc.StatusCode.UNIMPLEMENTED, "Method not found!")
        way: Any = channel
        if head.party == VRM:
            way = self.simulation.present.channel(VRM + self.site.fabric.suffix)
        if question.is_stream:
            stream = way.unary_stream(head.method)(question.request)
            return [each.SerializeToString() async for each in stream]
        return [(await way.unary_unary(head.method)(question.request)).SerializeToString()]


class LoopEntrance:
    """Entrance for callers in an event loop. Their time limits are wall time times ``speed``."""

    def __init__(self, entrance: SiteEntrance, speed: float = 1.0) -> None:
        self._entrance = entrance
        self._speed = speed
        self._limits: dict[int, asyncio.TimerHandle] = {}

    def open(self, head: CallHead, first: bytes | None, listener: Listener) -> int:
        loop = asyncio.get_running_loop()

        def listen(answer: Answer) -> None:
            loop.call_soon_threadsafe(listener, answer)

        number = self._entrance.open(replace(head, time_limit_s=None), first, listen)
        if head.time_limit_s is not None:
            late = failure(grpc.StatusCode.DEADLINE_EXCEEDED, "Deadline Exceeded")
            self._limits[number] = loop.call_later(head.time_limit_s / self._speed, listen, late)
        return number

    def send(self, call: int, message: bytes | None) -> None:
        self._entrance.send(call, message)

    def cancel(self, call: int) -> None:
        if (limit := self._limits.pop(call, None)) is not None:
            limit.cancel()
        self._entrance.cancel(call)
