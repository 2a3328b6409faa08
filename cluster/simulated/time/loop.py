"""A virtual-time asyncio event loop: one thread, time jumps to the next timer.

Runs are repeatable for these reasons: timers of one instant fire in the order in which they were
set; there are no sockets, signals, threads or executors, and real clocks are refused (``guard``);
garbage is collected at fixed steps; an exception that a callback or an abandoned task raised fails
the run instead of being logged.

Within a user's program, the loop leaves clocks and the collector alone, so a collection may come at
any time. Within a finalizer, ``gc.is_finalized`` is true only if the collector has called it.
"""

from __future__ import annotations

import asyncio
import gc
import math
import sys
from collections import Counter, deque
from collections.abc import AsyncGenerator, Callable, Coroutine, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from contextvars import Context, copy_context
from heapq import heappop, heappush
from typing import Any, NoReturn, final

from cluster.runtime.embedding import is_embedded
from cluster.runtime.hooks import Event
from cluster.simulated.time.guard import Guard
from cluster.simulated.time.party import IMMEDIATE, NO_PARTY, PARTY, Party

#: A callback, its arguments and its context.
ScheduledCall = tuple[Callable[..., object], Sequence[Any], Context]

#: Callbacks between two collections of young garbage, and of all.
COLLECT_EVERY = 100_000
COLLECT_ALL_EVERY = 2_000_000

#: Least number of cancelled timers that is worth a search for them.
FEW_TIMERS = 200

#: Callbacks within one instant after which the loop counts as stuck in it.
LIVELOCK = 2_000_000

#: Callbacks that are counted by function to describe a livelock.
SAMPLE = 2_000


class RunFailed(Exception):
    """A callback or a task of the simulated world raised an exception that was not handled."""


class Stuck(Exception):
    """Something will never end: the awaited result cannot come, or time stands still."""


class VirtualLoop(asyncio.AbstractEventLoop):
    """An event loop whose clock is ``now_s``: emulated seconds since its creation.

    Code in a loop that is not ``guarded`` may use real clocks and entropy.
    """

    def __init__(self, *, guarded: bool = True) -> None:
        self.now_s = 0.0
        self.skipped_s = 0.0  # part of ``now_s`` that was quiet, and left out
        self.callbacks = 0  # run so far, as of the last stop or periodic check
        #: Called at the end of every instant, before time advances, to check its outcome.
        self.after_instant = Event[[]]()
        #: Owns the tasks that no other party owns.
        self.world = Party("world")
        self._guard = Guard(self.time, self.fail)
        self._guarded = guarded
        self._dropped: list[AsyncGenerator[Any, Any]] = []  # while the loop did not run
        #: Instant of the last periodic check, and the first callback count seen in that instant.
        self._checked_s = -1.0
        self._instant_began = 0
        self._ended_parties = 0
        self._collecting = False
        self._resume_gc = False
        #: Due callbacks in their order. Only timers can be cancelled, and have handles here.
        self._ready: deque[ScheduledCall | Timer] = deque()
        # Instants with timers, as a heap, and the timers of each in the order of their setting.
        # Hosts act at common instants, so that most instants have one timer of each host.
        self._instants: list[float] = []
        self._timers: dict[float, list[ScheduledCall | Timer]] = {}
        self._sweep_in = FEW_TIMERS  # cancelled timers until the next sweep
        self._last_s = math.inf  # beyond which time does not advance
        self._running = False
        self._stopping = False
        self._closed = False
        self._failure: BaseException | None = None
        self.frozen = 0  # parties

    # --- time and callbacks

    def time(self) -> float:
        return self.now_s

    def call_soon(  # type: ignore[override]
        self, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> None:
        """Schedule ``callback`` within this instant.

        Returns no handle: asyncio itself never cancels these calls, and makes them often.
        """
        if context is IMMEDIATE:
            callback(*args)
            return
        self._ready.append((callback, args, copy_context() if context is None else context))

    def call_at(  # type: ignore[override]
        self,
        when: float,
        callback: Callable[..., object],
        *args: Any,
        context: Context | None = None,
    ) -> asyncio.TimerHandle:
        step = (callback, args, copy_context() if context is None else context)
        handle = Timer(when, step, self)
        self.schedule(when, handle)
        return handle

    def schedule(self, when: float, timer: ScheduledCall | Timer) -> None:
        """Run a step at ``when``. Only the step of a ``Timer`` can be cancelled."""
        timers = self._timers.get(when)
        if timers is None:
            self._timers[when] = [timer]
            heappush(self._instants, when)
        else:
            timers.append(timer)

    def call_later(  # type: ignore[override]
        self,
        delay: float,
        callback: Callable[..., object],
        *args: Any,
        context: Context | None = None,
    ) -> asyncio.TimerHandle:
        when = self.now_s + delay if delay > 0.0 else self.now_s
        if self.skipped_s and when - self.now_s < delay:
            # Clocks that stood still have finer instants, which they might never reach otherwise.
            when = math.nextafter(when, math.inf)
        handle = Timer(when, (callback, args, copy_context() if context is None else context), self)
        self.schedule(when, handle)
        return handle

    def _timer_handle_cancelled(self, _: asyncio.TimerHandle) -> None:
        self._sweep_in -= 1
        if not self._sweep_in:
            self._sweep()

    def _sweep(self) -> None:
        """Drop all cancelled timers; the next sweep follows after as many as are left."""
        kept = 0
        for when, timers in list(self._timers.items()):
            left = [timer for timer in timers if type(timer) is not Timer or not timer._cancelled]
            kept += len(left)
            if left:
                self._timers[when] = left
            else:
                del self._timers[when]
        self._instants = sorted(self._timers)  # which is a heap
        self._sweep_in = max(FEW_TIMERS, kept)

    # --- quiet time

    def timers(self) -> Iterator[tuple[float, ScheduledCall | Timer]]:
        """Yield the timers that are set, each after its instant, in their order."""
        for when in sorted(self._timers):
            for timer in self._timers[when]:
                if type(timer) is not Timer or not timer._cancelled:
                    yield when, timer

    def delay_timers(self, delay_s: float, chosen: Callable[[ScheduledCall | Timer], bool]) -> None:
        """Delay the ``chosen`` timers; they stay in their order."""
        timers = list(self.timers())
        self._timers, self._instants = {}, []
        for when, timer in timers:
            own_s = delay_s if chosen(timer) else 0.0
            if type(timer) is Timer:
                timer._when, timer.set_s = when + own_s, timer.set_s + own_s
            self.schedule(when + own_s, timer)

    @contextmanager
    def skipping(self, duration_s: float) -> Iterator[Callable[[float], None]]:
        """Let time pass in which no timer is due. Yield a function that stops at its instants."""
        began_s, skipped_s = self.now_s, self.skipped_s

        def stop_at(at_s: float) -> None:
            self.now_s, self.skipped_s = at_s, skipped_s + at_s - began_s

        yield stop_at
        self.now_s, self.skipped_s = began_s + duration_s, skipped_s + duration_s
        if self.now_s - self.skipped_s < began_s - skipped_s:  # no clock may go back by rounding
            self.now_s = math.nextafter(self.now_s, math.inf)

    # --- tasks

    def create_future(self) -> asyncio.Future[Any]:
        return asyncio.Future(loop=self)

    def create_task[T](
        self,
        coro: Coroutine[Any, Any, T],
        *,
        name: str | None = None,
        context: Context | None = None,
        eager_start: bool | None = None,
    ) -> asyncio.Task[T]:
        if eager_start:
            raise NotImplementedError("a task's first step can't run before its party owns it")
        task = asyncio.Task(coro, loop=self, name=name, context=context)
        party = PARTY.get() if context is None else context.get(PARTY)
        (party or self.world).owns(task)
        return task

    def start_task(self, task: asyncio.Task[Any], party: Party | None) -> None:
        """Run the first step of ``task`` of ``party``, made as the last act of a callback.

        Where nothing else is ready, that step would be next anyway. It runs immediately, and a task
        that ends with it never passes through the queue and needs no reference.
        """
        if len(self._ready) == 1 and not self.frozen:
            first: Any = self._ready.pop()  # no timer
            callback, _, context = first
            context.run(callback)
            if task.done():
                return
        (party or self.world).owns(task)

    # --- running

    def run_until_complete(self, future: Any) -> Any:
        task = asyncio.ensure_future(future, loop=self)
        task.add_done_callback(self._stop_at)
        self._run()
        if not task.done():
            task.cancel()
            self._raise_failure()
            raise Stuck(f"at {self.now_s:.3f} s nothing is left to happen, and {task} is not done")
        self._raise_failure()
        return task.result()

    def run_until(self, instant_s: float) -> None:
        """Run until the clock shows ``instant_s``, or the run fails."""
        end = self.call_at(instant_s, self.stop)
        self._run()
        end.cancel()  # after an earlier ``stop``, it would end a later run
        self._raise_failure()

    def finish_instant(self) -> None:
        """Run all that is due now. The state afterwards is the same however time came here."""
        self._last_s = self.now_s
        try:
            while self._ready or self.next_instant_s <= self.now_s:
                self._run()
                self._raise_failure()
        finally:
            self._last_s = math.inf

    @property
    def next_instant_s(self) -> float:
        """Instant of the next timer, which may have been cancelled; infinite without one."""
        return self._instants[0] if self._instants else math.inf

    def drain(self) -> None:
        """Run what is ready without letting time pass, so that cancelled tasks end."""
        self.call_at(self.now_s, self.stop)
        self._run()
        # Calls that arrived within this instant have their first step still to run.
        while self._ready and self._failure is None:
            self.call_at(self.now_s, self.stop)
            self._run()
        self._failure = None

    def stop(self) -> None:
        self._stopping = True

    def _stop_at(self, _: object) -> None:
        self._stopping = True

    def _raise_failure(self) -> None:
        if self._failure is not None:
            failure, self._failure = self._failure, None
            raise failure

    def _run(self) -> None:
        if self._running:
            raise RuntimeError("the loop is running already")
        owns_process = not is_embedded()
        if owns_process and gc.isenabled():  # until the loop is closed; garbage may hold its tasks
            self._resume_gc = True
            gc.disable()
        hooks = sys.get_asyncgen_hooks()
        self._running, self._stopping = True, False
        sys.set_asyncgen_hooks(finalizer=self._finalise)
        asyncio._set_running_loop(self)
        try:
            with self._guard if self._guarded and owns_process else nullcontext():
                self._turn()
        finally:
            asyncio._set_running_loop(None)
            sys.set_asyncgen_hooks(*hooks)
            self._running = False

    def _turn(self) -> None:
        ready = self._ready
        while True:
            until_check = COLLECT_EVERY - self.callbacks % COLLECT_EVERY
            for ran in range(until_check):  # the loop variable counts at no extra cost
                if self._stopping or not (ready or self._end_instant()):
                    self.callbacks += ran
                    return
                due = ready.popleft()
                step = due.step if type(due) is Timer else due
                callback, args, context = step
                if self.frozen and self._put_aside(due, context):
                    continue
                try:
                    if not args:
                        context.run(callback)
                    elif len(args) == 1:  # a task that wakes up; this call costs half as much
                        context.run(callback, args[0])
                    else:
                        context.run(callback, *args)
                except SystemExit, KeyboardInterrupt:
                    raise
                except BaseException as error:
                    self._report_exception(step, error)
            self.callbacks += until_check
            self._run_periodic_checks()

    def _end_instant(self) -> bool:
        """Advance time to the next timer; return False where there is none, or the loop stops."""
        self.after_instant()
        ready, instants = self._ready, self._instants
        while not ready:  # unless a check scheduled work
            if not instants or instants[0] > self._last_s:
                return False
            when_s = heappop(instants)
            for timer in self._timers.pop(when_s):
                if type(timer) is not Timer or not timer._cancelled:
                    ready.append(timer)
            if ready and when_s > self.now_s:
                self.now_s = when_s
        return not self._stopping

    def _run_periodic_checks(self) -> None:
        """Collect garbage and check for livelocks, after a fixed number of callbacks."""
        ran = self.callbacks
        self._collecting = True
        gc.collect(1 if ran % COLLECT_ALL_EVERY else 2)
        self._collecting = False
        while self._dropped:
            self.create_task(self._dropped.pop(0).aclose())
        if self.now_s > self._checked_s:
            self._checked_s, self._instant_began = self.now_s, ran
        elif ran - self._instant_began >= LIVELOCK:
            self._explain_livelock()

    def _explain_livelock(self) -> None:
        ran: Counter[str] = Counter()
        for _ in range(SAMPLE):
            if not self._ready and not self._end_instant():
                break
            step = self._ready.popleft()
            if type(step) is Timer:
                step = step.step
            ran[_described(step)] += 1
            try:
                step[2].run(step[0], *step[1])
            except Exception as error:
                self._report_exception(step, error)
        most = "; ".join(f"{count} x {what}" for what, count in ran.most_common(5))
        self.fail(
            Stuck(
                f"time is stuck at {self.now_s:.6f} s after "
                f"{self.callbacks - self._instant_began} callbacks; of the next {SAMPLE}: {most}"
            )
        )

    # --- parties

    def freeze(self, party: Party) -> None:
        """Run nothing of ``party`` until it is thawed; callbacks that fall due are queued."""
        if not party.frozen:
            party.frozen = True
            self.frozen += 1

    def thaw(self, party: Party) -> None:
        """Resume ``party``, with everything that fell due while it was frozen, in order."""
        if party.frozen:
            party.frozen = False
            self.frozen -= 1
            self._ready.extend(party.backlog)
            party.backlog.clear()

    def end_party(self, party: Party) -> None:
        """End ``party``, which is dead: cancel its tasks, and ignore their errors."""
        party.dead = True
        self._ended_parties += 1
        self.thaw(party)  # a cancelled task ends by a wake-up that may be in the backlog
        party.end_tasks()

    def _put_aside(self, due: ScheduledCall | Timer, context: Context) -> bool:
        party = context.get(PARTY)
        if party is None or not party.frozen:
            return False
        party.backlog.append(due)  # still as a timer, so that it can be cancelled
        return True

    # --- failures

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        if self._from_dead_party(gc.is_finalized(context.get("future") or context.get("task"))):
            return
        error = context.get("exception")
        failure = RunFailed(f"at {self.now_s:.3f} s: {context.get('message')}: {error!r}")
        failure.__cause__ = error
        self.fail(failure)

    def _report_exception(self, step: ScheduledCall, error: BaseException) -> None:
        message = f"Exception in callback {_described(step)}"
        step[2].run(self.call_exception_handler, {"message": message, "exception": error})

    def _from_dead_party(self, is_garbage: bool) -> bool:
        if (is_garbage or self._collecting) and self._ended_parties:
            return True  # the owner of the garbage can no longer be determined
        party = PARTY.get()
        return party is not None and party.dead

    def fail(self, failure: BaseException) -> None:
        """End the run with ``failure``; only the first one is kept."""
        if self._failure is None:
            self._failure = failure
        self._stopping = True

    def _finalise(self, generator: AsyncGenerator[Any, Any]) -> None:
        is_untimely = gc.is_finalized(generator) and not self._collecting
        if asyncio._get_running_loop() is self and not is_untimely:
            self.create_task(generator.aclose())
        else:  # a collection at any other step must not decide when its end happens
            self._dropped.append(generator)

    # --- the rest of the interface of an event loop

    #: Every future and task calls this: ``bool()`` is False, without a call into Python code.
    get_debug = staticmethod(bool)

    def is_running(self) -> bool:
        return self._running

    def is_closed(self) -> bool:
        return self._closed

    def close(self) -> None:
        self._closed = True
        self._ready.clear()
        self._timers.clear()
        self._instants.clear()
        self._dropped.clear()
        self.after_instant.clear()
        self.release()

    def release(self) -> None:
        """Restore real clocks and garbage collection, until the loop runs again."""
        self._guard.lift()
        if self._resume_gc:
            self._resume_gc = False
            gc.enable()

    async def shutdown_asyncgens(self) -> None:
        """Do nothing: generators are closed as they are dropped."""

    async def shutdown_default_executor(self) -> None:
        """Do nothing: there is none."""

    def call_soon_threadsafe(self, *_: Any, **__: Any) -> NoReturn:  # type: ignore[override]
        raise RuntimeError("the simulated world has one thread; nothing may call in from another")

    def run_in_executor(self, *_: Any) -> NoReturn:  # type: ignore[override]
        raise RuntimeError("the simulated world has no threads; do the work in the loop")


@final
class Timer(asyncio.TimerHandle):
    """A timer handle at half the cost of asyncio's, since there is no debug mode."""

    __slots__ = ("set_s", "step")
    _loop: VirtualLoop

    def __init__(self, when: float, step: ScheduledCall, loop: VirtualLoop) -> None:
        self.step = step  # the only part of a handle that the loop uses
        self.set_s = loop.now_s
        self._when = when
        self._loop = loop
        self._cancelled = False

    def __repr__(self) -> str:
        return f"<timer at {self._when:.6f} s: {_described(self.step)}>"

    def cancel(self) -> None:
        if not self._cancelled:
            self._cancelled = True
            self.step = _NOTHING
            self._loop._timer_handle_cancelled(self)


#: Replaces the step of a cancelled timer, so that its objects can be freed.
_NOTHING: ScheduledCall = (lambda: None, (), NO_PARTY)


def _described(step: ScheduledCall) -> str:
    """Return a description of ``step``: the coroutine of a task, or the function, and its party."""
    callback: Any = step[0]
    party = step[2].get(PARTY)
    owner = f" of {party.name}" if party is not None else ""
    task = getattr(callback, "__self__", None)
    if isinstance(task, asyncio.Task):
        return f"{getattr(task.get_coro(), '__qualname__', task)}{owner}"
    return f"{getattr(callback, '__qualname__', repr(callback))}{owner}"
