"""Driver of a datacenter in this process and in virtual time."""

from __future__ import annotations

import asyncio
import math
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import Context
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from cluster.api.errors import SimulationFailed
from cluster.api.worlds.driver import Driver, Operation
from cluster.api.worlds.outside_channel import OutsideNetwork
from cluster.api.worlds.present_network import PresentNetwork
from cluster.api.worlds.shield import Interrupted, Shield
from cluster.api.worlds.simulated_deployment import connect_to
from cluster.api.worlds.step_log import StepLog
from cluster.api.worlds.turns import TURN, taking_turn
from cluster.files.output_files import reported
from cluster.programs.places import ProgramPlaces
from cluster.runtime import wall_clock
from cluster.runtime.hooks import Event
from cluster.simulated.invariants import Violation, Watch
from cluster.simulated.network.direct import at_once
from cluster.simulated.runs.changes import CallHead, CallStep
from cluster.simulated.runs.failure import failure_of
from cluster.simulated.runs.outside_calls import Answer, OutsideCalls
from cluster.simulated.runs.quiet import COUNTED_S, QuietTime
from cluster.simulated.time.clock import SimulatedClock
from cluster.simulated.time.loop import VirtualLoop
from cluster.simulated.world.world import SimulatedWorld
from fusion.base.skipped_time import SkippedTime
from fusion.base.time_status import TimeStatus
from fusion.errors import Refused
from fusion.programs.notes import as_recorded

if TYPE_CHECKING:
    from cluster.simulated.runs.run import RunRequest


#: Emulated time after which violations are raised, and other threads get their turn.
_SLICE_S = 1.0
#: Length of a slice with real programs, where it is wall time too.
_REAL_SLICE_S = 0.02

#: Speed at real ports unless the file has one: a guest boots in a tenth of a second.
_USUAL_SPEED = 100.0


class RealTime(Protocol):
    """Ports and pacer of a simulation."""

    def time_status(self) -> TimeStatus: ...

    def close(self) -> None: ...


class Simulation(Driver):
    """Owns a simulated ``world``, and launches it. It is safe in any thread.

    Operations run in a loop of their own, beside the world, and reach it only through calls whose
    ``steps`` are recorded. So a run can be repeated without the program that has driven it. One
    that has its process ``alone`` records no steps, and its roles log.
    """

    def __init__(
        self, world: SimulatedWorld, *, alone: bool = False, shield: Shield | None = None
    ) -> None:
        super().__init__(world.datacenter.name)
        self.world = world
        #: Speed at which its time passes once it has a real port.
        self.usual_speed = _USUAL_SPEED if world.datacenter.speed == 1 else world.datacenter.speed
        self.steps = StepLog()
        #: Whether there was a violation, or an exception of a role.
        self.has_failed = False
        #: Called, while the world is held, whenever it may have changed.
        self.stepped = Event[[]]()
        #: Gets the failures that ``pace`` finds. By default, the next call raises the first one.
        self.report_failure: Callable[[SimulationFailed], None] = self._keep_failure
        #: Its real ports and the passing of its time, which end with it.
        self.serving: RealTime | None = None
        #: Reaches the parties that answer from their own records.
        self.present = PresentNetwork(world)
        #: Emulated time by which calls have run it ahead of the wall clock.
        self.advanced_s = 0.0
        self._slice_s = _SLICE_S
        self._operations: list[asyncio.Task[object]] = []  # under way
        #: Whether a command owns the process, so that no shield against signal handlers is needed.
        self._alone = alone
        self._shield = shield or Shield()
        #: Whether the world is closed, and the ports that serve it are still open.
        self._must_close_ports = False
        #: Failure that no caller has received yet; the next call raises it.
        self._unraised: SimulationFailed | None = None
        self._due: deque[CallStep] = deque()
        self._listeners: dict[int, Callable[[Answer], None]] = {}
        self._numbers = count(1)
        #: The search for quiet time. It lasts, so that a call need not watch the world anew.
        self._quiet = QuietTime(world, math.inf)
        self._was_answered = False
        self._violations: list[Violation] = []
        self._watch = Watch(world, self._violations.append)
        self._calls = OutsideCalls(world, self._answer)
        self._loop = VirtualLoop(guarded=False)  # type: ignore[abstract]
        self._loop.now_s = world.loop.now_s
        clock = SimulatedClock(self._loop)
        connect = partial(connect_to, world, programs_folder=lambda: self.run_folder)
        self._connection = connect(OutsideNetwork(self), clock, self._sender(), self.time_status)
        self._reader = connect(self.present, clock, "reader", self.time_status)
        with self.turn():
            world.launch()

    def note_programs(self, run_folder: Path) -> None:
        """Note that real programs run from now on, and that time keeps to the wall clock."""
        self.run_folder, self._slice_s, self.usual_speed = run_folder, _REAL_SLICE_S, 1.0

    @property
    def can_skip(self) -> bool:
        return self.run_folder is None

    def _sender(self) -> str:
        """Return a name that no earlier run has used, whose requests a resumed VRM remembers."""
        return f"library@{self.world.loop.now_s:g}"

    @contextmanager
    def turn(self) -> Iterator[None]:
        """Hold the world within the block, for reading it or for letting it run."""
        with taking_turn(self.world.loop, self._loop, is_embedded=not self._alone):
            self.check_open()
            yield

    def in_turn[T](self, work: Callable[[], T]) -> T:
        """Return the result of short ``work`` on the world, which no signal interrupts."""

        def holding(_: Interrupted) -> T:
            with self.turn():
                return work()

        return self._shielded(holding)

    def _shielded[T](self, work: Callable[[Interrupted], T]) -> T:
        def keeping_failure(interrupted: Interrupted) -> T:
            try:
                return work(interrupted)
            except SimulationFailed as failure:
                self._keep_failure(failure)  # for the next call, if this one is interrupted
                raise

        try:
            return work(lambda: False) if self._alone else self._shield.run(keeping_failure)
        except SimulationFailed as failure:
            if self._unraised is failure:
                self._unraised = None
            raise

    def now(self) -> float:
        self.check_open()
        return self.world.loop.now_s

    def time_status(self) -> TimeStatus:
        if self.serving is not None:
            return self.serving.time_status()
        return TimeStatus(self.world.loop.now_s, self.usual_speed, self.usual_speed)

    def read[T](self, operation: Operation[T]) -> T:
        def answer() -> T:
            self._raise_failure()
            return at_once(operation(self._reader))

        return self.in_turn(answer)

    def do[T](self, operation: Operation[T]) -> T:
        """Return the result of ``operation``. After Ctrl-C, it goes on whenever time passes."""

        async def outcome() -> tuple[T] | Exception:
            try:
                return (await operation(self._connection),)
            except Exception as error:  # one that leaves a task would fail the loop
                return error

        def serve(interrupted: Interrupted) -> asyncio.Task[tuple[T] | Exception]:
            with self.turn():
                self._raise_failure()
                self._follow_time()
                task = self._loop.create_task(outcome(), context=Context())
                self._operations.append(task)
                self._follow_time()
            while not interrupted():
                with self.turn():
                    try:
                        self._raise_failure()
                        if task.done() and not self._due:
                            break
                        self._advance(self.now() if task.done() else math.inf)
                        if self.can_skip and not (self.is_exact or task.done()):
                            day_s = self.now() // COUNTED_S * COUNTED_S
                            self._skip_quiet_time((day_s, day_s + COUNTED_S))
                    except SimulationFailed:
                        task.cancel()
                        self._follow_time()
                        raise
            return task

        result = self._shielded(serve).result()
        if isinstance(result, Exception):
            raise result
        return result[0]

    def run(self, duration_s: float) -> None:
        self.run_until(self.now() + duration_s)

    def run_until(
        self, until_s: float, within_s: float = math.inf, *, skips_from_s: float | None = None
    ) -> None:
        """Run to an instant, for ``within_s`` of wall time at most. Raises ``SimulationFailed``.

        It skips quiet time if it is part of a run that has begun at ``skips_from_s``.
        """

        def run(interrupted: Interrupted) -> None:
            give_up_s = wall_clock.monotonic() + within_s
            self._run_slice(until_s, skips_from_s)
            while self.now() < until_s and wall_clock.monotonic() < give_up_s and not interrupted():
                self._run_slice(until_s, skips_from_s)

        self._shielded(run)

    def run_skipping(self, duration_s: float) -> SkippedTime:
        if self.run_folder is not None:
            raise Refused("skip_quiet: real programs need real time; remove it")
        until_s = self.now() + duration_s
        before = self.skipped_time()
        self.run_until(until_s, skips_from_s=self.now())
        return self.skipped_time() - before

    def skipped_time(self) -> SkippedTime:
        """Return the account of all time since the launch."""
        return self.in_turn(self._quiet.account)

    def _run_slice(self, until_s: float, skips_from_s: float | None) -> None:
        """Take due steps, let a slice of time pass, and skip the quiet time after it."""
        with self.turn():
            self._raise_failure()
            ahead_s = self.now() - wall_clock.monotonic()
            self._advance(until_s)
            if skips_from_s is not None:
                self._skip_quiet_time((skips_from_s, until_s))
            self.advanced_s += max(0.0, self.now() - wall_clock.monotonic() - ahead_s)

    def _skip_quiet_time(self, run_s: tuple[float, float]) -> None:
        """Skip time within a run, of which several may be under way in other threads."""
        self._quiet.run_s, until_s = run_s, run_s[1]
        if self._operations:
            until_s = min(until_s, self._loop.next_instant_s)
        if not self._due and (skip := self._quiet.find(until_s)):
            if not self._alone:
                self.steps.append(skip)
            with self._checking():
                self._quiet.take(skip)

    def pace(self, until_s: float) -> None:
        """Let a slice of time pass, for callers that must not get a failure."""
        with self.turn():
            try:
                self._advance(until_s)
            except SimulationFailed as failure:
                self.report_failure(failure)

    def close(self) -> None:
        self._shielded(lambda _: self._close_world())
        self._shield.close()
        if self._must_close_ports and self.serving is not None:  # their threads need turns
            self._must_close_ports = False
            self.serving.close()

    def _close_world(self) -> None:
        with TURN:
            if self.closed:
                return
            with self.turn():
                self.closed = self._must_close_ports = True
                for task in self._operations:
                    task.cancel()
                self._follow_time()
                self._loop.close()
                self.world.close()
                self.steps.close()

    def write_run(self, folder: Path) -> None:
        from cluster.api.worlds.recording import write_record  # few need the tables and the history

        def repeat(interrupted: Interrupted) -> None:
            with self.turn():
                repeats = not self.has_failed and self.run_folder is None
                digest = self.world.trace.digest if repeats else None
                write_record(self.request, folder, digest, interrupted)

        self._shielded(repeat)
        if self.run_folder is not None:
            with reported(folder):
                ProgramPlaces(self.run_folder).copy_logs(folder)

    def check_end(self) -> None:
        """Raise a failure that no call has raised, or else check the invariants of the end."""

        def check() -> None:
            self._raise_failure()
            if not self.has_failed:
                with self._checking():
                    self._watch.finish(self.world.loop.now_s, interrupted=True)

        self.in_turn(check)

    @property
    def request(self) -> RunRequest:
        """The run up to now, for a repetition. Raises ``Refused`` if it has resumed a state."""
        from cluster.simulated.runs.run import RunRequest  # whole runs bring faults and measures

        if self.world.resumed:
            raise Refused(
                f"datacenter {self.name} was resumed from a saved state, and only runs that start "
                "from a launch can be replayed"
            )
        datacenter = replace(as_recorded(self.world.launched), seed=self.world.seed, faults=None)
        until_s = math.nextafter(self.world.loop.now_s, math.inf)
        return RunRequest(datacenter, until_s, changes=tuple(self.steps), is_cut_off=True)

    # --- the entrance of calls; the next passing of time takes their steps

    def open(self, head: CallHead, first: bytes | None, listener: Callable[[Answer], None]) -> int:
        """Begin a call. ``listener`` gets its answers within the world's loop, in any thread."""
        number = next(self._numbers)
        self._listeners[number] = listener
        messages = () if first is None else (first,)
        self._due.append(CallStep(0.0, number, head, messages, closes=first is not None))
        return number

    def is_open(self, call: int) -> bool:
        return call in self._listeners

    @property
    def has_due_steps(self) -> bool:
        return bool(self._due)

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

    def _follow_time(self) -> None:
        """Bring the loop of the operations to the world's instant, and run what is due there."""
        self._loop.now_s = self.world.loop.now_s  # timers that are due by then fire now
        self._loop.finish_instant()
        self._operations = [task for task in self._operations if not task.done()]

    def _advance(self, until_s: float) -> None:
        """Take the due steps, and let a slice of time pass, up to ``until_s`` or an answer."""
        loop, self._was_answered = self.world.loop, False
        if self._operations:
            until_s = min(until_s, self._loop.next_instant_s)
        with self._checking():
            while self._due:
                step = replace(self._due.popleft(), at_s=loop.now_s)
                if not self._alone:
                    self.steps.append(step)
                self._quiet.note_order()
                self._calls.take(step)
            if not self._was_answered and loop.now_s < until_s:
                # Slices keep their phase, since the search for quiet time compares their ends.
                ends_s = (math.floor(loop.now_s / self._slice_s + 0.75) + 0.5) * self._slice_s
                loop.run_until(min(until_s, ends_s))
            loop.finish_instant()
        if self._operations:
            self._follow_time()

    @contextmanager
    def _checking(self) -> Iterator[None]:
        """Raise ``SimulationFailed`` for what goes wrong in the world during the block."""
        try:
            yield
        except Exception as error:
            self.has_failed = True
            failure = failure_of(error, self.world.loop.now_s)
            raise SimulationFailed(f"at {failure.at_s:.3f} s: {failure.text}") from error
        finally:
            self.stepped()
        if self._violations:
            self.has_failed = True
            found = "; ".join(map(str, self._violations))
            self._violations.clear()
            raise SimulationFailed(found)

    def _keep_failure(self, failure: SimulationFailed) -> None:
        self._unraised = self._unraised or failure

    def _raise_failure(self) -> None:
        failure, self._unraised = self._unraised, None
        if failure is not None:
            raise failure
