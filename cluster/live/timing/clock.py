"""Clock of the live world: wall-clock time multiplied by a speed."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, ExitStack
from typing import Protocol

from cluster.live.run.origin import Origin
from cluster.live.timing.delays import DelayWatch
from cluster.live.timing.members import MemberKind
from cluster.live.timing.window import Limits
from cluster.runtime import wall_clock
from cluster.runtime.clock import Timer

#: Wall time between two checks for changes of which there is no notification.
POLL_S = 0.1


def until_multiple_s(interval_s: float) -> float:
    """Return the wall time until the next multiple of ``interval_s`` on the monotonic clock.

    Periodic work that is aligned like this wakes a process once for all of it.
    """
    return interval_s - wall_clock.monotonic() % interval_s


class Call(Protocol):
    """Call to another process."""

    def done(self) -> bool: ...


class LiveClock:
    """Clock that waits for nobody, as on several machines: wall seconds times ``speed``.

    ``launched_at`` is the Unix time of the launch; after that, only the monotonic clock is read.
    ``SharedClock`` is the clock of one machine.
    """

    #: Delays of the loop that has joined, if time does not wait for it.
    watch: DelayWatch | None = None

    def __init__(self, launched_at: float, speed: float) -> None:
        self._speed = speed
        self._origin = wall_clock.monotonic() - (wall_clock.unix() - launched_at)

    @staticmethod
    def of_wall() -> LiveClock:
        """Return a clock of wall seconds from now, for what belongs to no datacenter."""
        return LiveClock(wall_clock.unix(), 1.0)

    @staticmethod
    def since(origin: Origin, speed: float) -> LiveClock:
        """Return the clock that all processes of the datacenter launched at ``origin`` share."""
        clock = LiveClock(origin.unix_s, speed)
        clock._origin = origin.here()
        return clock

    @property
    def speed(self) -> float:
        """Emulated seconds per second of wall time while time passes."""
        return self._speed

    @property
    def skipped_s(self) -> float:
        return 0.0

    def now(self) -> float:
        return (wall_clock.monotonic() - self._origin) * self._speed

    async def sleep(self, duration_s: float) -> None:
        await asyncio.sleep(max(0.0, duration_s / self._speed))

    def timeout(self, duration_s: float | None) -> AbstractAsyncContextManager[object]:
        return asyncio.timeout(None if duration_s is None else duration_s / self._speed)

    def call_later(self, duration_s: float, callback: Callable[[], object]) -> Timer:
        return asyncio.get_running_loop().call_later(max(0.0, duration_s / self._speed), callback)

    def unhindered_s(self) -> float:
        """Return wall seconds without those in which time has waited for the machine."""
        return wall_clock.monotonic() - self._origin

    def until_poll_s(self) -> float:
        """Return the wall time until the next check for changes."""
        return until_multiple_s(POLL_S)

    def join(
        self,
        name: str,
        kind: MemberKind = MemberKind.LOOP,
        limits: Callable[[], Limits] = Limits,
    ) -> ExitStack:
        """Have time wait for the running event loop, until the result is closed.

        ``limits`` returns those of the loop, apart from the calls of ``hold_for``.
        This clock cannot wait, so it records the delays of the loop.
        """
        self.watch = DelayWatch(self.now, self._speed)
        membership = ExitStack()
        membership.callback(self.watch.stop)
        return membership

    def hold_for(self, call: Call, limit_s: float) -> None:
        """Keep a slow machine from using up the time limit of a call, where time can wait."""

    def wait_for_start(self, name: str, is_kept_down: Callable[[], bool]) -> ExitStack:
        """Have time wait until a process joins as ``name``, or until the result is closed.

        Time does not wait while a fault keeps the process down.
        """
        return ExitStack()
