"""Driver of a datacenter in this process and in virtual time."""

from __future__ import annotations

import asyncio
import math
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import Context
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import TypeVar

from cluster.api.errors import SimulationFailed
from cluster.api.worlds.driver import Driver, Operation
from cluster.api.worlds.guest import TURN, taking_turn
from cluster.api.worlds.outside_channel import OutsideNetwork
from cluster.api.worlds.present_network import PresentNetwork
from cluster.api.worlds.simulated_deployment import connect_to
from cluster.simulated.invariants import Violation, Watch
from cluster.simulated.network.direct import at_once
from cluster.simulated.runs.changes import CallHead, CallStep
from cluster.simulated.runs.outcome import failure_of
from cluster.simulated.runs.outside_calls import Answer, OutsideCalls
from cluster.simulated.runs.run import RunRequest
from cluster.simulated.time.clock import SimulatedClock
from cluster.simulated.time.loop import VirtualLoop
from cluster.simulated.world.world import SimulatedWorld

T = TypeVar("T")

#: Emulated time after which violations are raised, and other threads get their turn.
_SLICE_S = 1.0


class Simulation(Driver):
    """Owns a simulated ``world``, and launches it. It is safe in any thread.

    Operations run in a loop of their own, beside the world, and reach it only through calls whose
    ``steps`` are recorded. So a run can be repeated without the program that has driven it.
    """

    def __init__(self, world: SimulatedWorld) -> None:
        super().__init__(world.datacenter.name)
        self.world = world
        self.steps: list[CallStep] = []
        #: Whether a violation or an exception of a role was raised.
        self.has_failed = False
        self._due: deque[CallStep] = deque()
        self._listeners: dict[int, Callable[[Answer], None]] = {}
        self._numbers = count(1)
        self._was_answered = False
        self._violations: list[Violation] = []
        self._watch = Watch(world, self._violations.append)
        self._calls = OutsideCalls(world, self._answer)
        self._loop = VirtualLoop(guarded=False)  # type: ignore[abstract]
        self._loop.now_s = world.loop.now_s
        clock = SimulatedClock(self._loop)
        self._connection = connect_to(world, OutsideNetwork(self), clock, self._sender())
        self._reader = connect_to(world, PresentNetwork(world), clock, "reader")
        with self.turn():
            world.launch()

    def _sender(self) -> str:
        """Return a name that no earlier run has used, whose requests a resumed VRM remembers."""
        return f"library@{self.world.loop.now_s:g}"

    @contextmanager
    def turn(self) -> Iterator[None]:
        """Hold the world within the block, for reading it or for letting it run."""
        with taking_turn(self.world.loop, self._loop):
            self.check_open()
            yield

    def now(self) -> float:
        self.check_open()
        return self.world.loop.now_s

    def read(self, operation: Operation[T]) -> T:
        with self.turn():
            return at_once(operation(self._reader))

    def do(self, operation: Operation[T]) -> T:
        async def outcome() -> tuple[T] | Exception:
            try:
                return (await operation(self._connection),)
            except Exception as error:  # one that leaves a task would fail the loop
                return error

        with self.turn():
            self._follow_time()
            task = self._loop.create_task(outcome(), context=Context())
            try:
                self._serve_until(task)
            finally:
                if task.cancel():
                    self._loop.finish_instant()
        result = task.result()
        if isinstance(result, Exception):
            raise result
        return result[0]

    def run(self, duration_s: float) -> None:
        until_s = self.now() + duration_s
        while True:
            with self.turn():
                self._advance(until_s)
                if self.world.loop.now_s >= until_s:
                    return

    def close(self) -> None:
        with TURN:
            if not self.closed:
                with self.turn():
                    self.closed = True
                    self._loop.close()
                    self.world.close()

    def write_run(self, folder: Path) -> None:
        from cluster.api.worlds.recording import write_record  # few need the tables and the history

        with self.turn():
            digest = None if self.has_failed else self.world.trace.digest
            write_record(self.request, folder, digest)

    def check_end(self) -> None:
        """Raise ``SimulationFailed`` if an invariant does not hold that is checked at the end."""
        with self.turn(), self._checking():
            self._watch.finish(self.world.loop.now_s, interrupted=True)

    @property
    def request(self) -> RunRequest:
        """The run up to now, for a repetition."""
        datacenter = replace(self.world.datacenter, seed=self.world.seed, faults=None)
        until_s = math.nextafter(self.world.loop.now_s, math.inf)
        return RunRequest(datacenter, until_s, changes=tuple(self.steps), is_cut_off=True)

    # --- the entrance of calls; the next passing of time takes their steps

    def open(self, head: CallHead, first: bytes | None, listener: Callable[[Answer], None]) -> int:
        """Begin a call. ``listener`` gets its answers within the world's loop, in any thread."""
        with TURN:
            number = next(self._numbers)
            self._listeners[number] = listener
            messages = () if first is None else (first,)
            self._due.append(CallStep(0.0, number, head, messages, closes=first is not None))
            return number

    def send(self, call: int, message: bytes | None) -> None:
        messages = () if message is None else (message,)
        self._due.append(CallStep(0.0, call, None, messages, closes=message is None))

    def cancel(self, call: int) -> None:
        if self._listeners.pop(call, None) is not None:
            self._due.append(CallStep(0.0, call, cancels=True))

    def _answer(self, call: int, answer: Answer) -> None:
        is_last = not isinstance(answer, bytes)
        listener = self._listeners.pop(call, None) if is_last else self._listeners.get(call)
        if listener is not None:
            listener(answer)
            self._was_answered = True
            self.world.loop.stop()

    # --- time

    def _serve_until(self, task: asyncio.Task[object]) -> None:
        """Let operations and the world run in turn, until ``task`` is done."""
        while True:
            self._follow_time()
            if task.done() and not self._due:
                return
            until_s = self.world.loop.now_s if task.done() else self._loop.next_instant_s
            self._advance(until_s)

    def _follow_time(self) -> None:
        self._loop.now_s = self.world.loop.now_s  # timers that are due by then fire now
        self._loop.finish_instant()

    def _advance(self, until_s: float) -> None:
        """Take the due steps, and let a slice of time pass, up to ``until_s`` or an answer."""
        loop, self._was_answered = self.world.loop, False
        with self._checking():
            while self._due:
                self.steps.append(replace(self._due.popleft(), at_s=loop.now_s))
                self._calls.take(self.steps[-1])
            if not self._was_answered and loop.now_s < until_s:
                loop.run_until(min(until_s, loop.now_s + _SLICE_S))
            loop.finish_instant()

    @contextmanager
    def _checking(self) -> Iterator[None]:
        """Raise ``SimulationFailed`` for what goes wrong in the world during the block."""
        try:
            yield
        except Exception as error:
            self.has_failed = True
            failure = failure_of(error, self.world.loop.now_s)
            raise SimulationFailed(f"at {failure.at_s:.3f} s: {failure.text}") from error
        if self._violations:
            self.has_failed = True
            found = "; ".join(map(str, self._violations))
            self._violations.clear()
            raise SimulationFailed(found)
