"""Clock that follows the grants of the time keeper."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, ExitStack
from functools import cache
from pathlib import Path

from cluster.live.run.origin import Origin
from cluster.live.run.process_table import alive
from cluster.live.run.run_state import RunState
from cluster.live.timing import timers
from cluster.live.timing.clock import POLL_S, Call, LiveClock, until_multiple_s
from cluster.live.timing.members import MemberKind
from cluster.live.timing.membership import LoopMembership, StartMembership
from cluster.live.timing.page import Grant, TimePage
from cluster.live.timing.window import Limits
from cluster.runtime import wall_clock
from cluster.runtime.clock import Timer

#: Longest sleep of a timer in wall time, since the speed may change meanwhile.
_LONGEST_SLEEP_S = 0.5

#: Wall time for which a grant is used up before a command checks whether the datacenter has ended.
_ENDED_AFTER_S = 1.0


class SharedClock(LiveClock):
    """Clock of all processes of a run on one machine. ``now`` may be called from any thread.

    After ``has_ended``, it follows the wall clock, so that no command waits for ever.
    """

    def __init__(self, page: TimePage, has_ended: Callable[[], bool] = lambda: False) -> None:
        self.page = page
        self._has_ended = has_ended
        self._known = (-math.inf, page.grant)  # with the end of the grant in wall time
        self._timers = timers.TimersOfLoops(self.now, self._wait_s)
        self._memberships: dict[asyncio.AbstractEventLoop, LoopMembership] = {}

    @property
    def speed(self) -> float:
        return self._grant()[1].speed

    def now(self) -> float:
        wall_s, grant = self._grant()
        return grant.instant_at(wall_s) - self.page.origin_s

    async def sleep(self, duration_s: float) -> None:
        await timers.sleep(self, duration_s)

    def timeout(self, duration_s: float | None) -> AbstractAsyncContextManager[object]:
        return timers.timeout(self, duration_s)

    def call_later(self, duration_s: float, callback: Callable[[], object]) -> Timer:
        return self._timers.of_running_loop().add(duration_s, callback)

    def unhindered_s(self) -> float:
        report = self.page.report
        wall_s, grant = self._grant()
        return grant.passed_at(wall_s) + report.paused_s + report.disk_s

    def until_poll_s(self) -> float:
        wall_s, grant = self._grant()
        interval_s = max(POLL_S, self._round_s(grant))
        return until_multiple_s(grant.poll_interval_s(wall_s, interval_s))

    def until_step_s(self) -> float:
        """Return the wall time until members renew their promises."""
        wall_s, grant = self._grant()
        return until_multiple_s(grant.poll_interval_s(wall_s, self._round_s(grant)))

    def join(
        self,
        name: str,
        kind: MemberKind = MemberKind.LOOP,
        limits: Callable[[], Limits] = Limits,
    ) -> ExitStack:
        membership = ExitStack()
        own = LoopMembership(self, self._timers.of_running_loop(), name, kind, limits)
        loop = asyncio.get_running_loop()
        self._memberships[loop] = own
        membership.callback(self._memberships.pop, loop, None)
        membership.callback(own.leave)
        return membership

    def hold_for(self, call: Call, limit_s: float) -> None:
        if own := self._memberships.get(asyncio.get_running_loop()):
            own.hold_for(call, limit_s)

    def wait_for_start(self, name: str, is_kept_down: Callable[[], bool]) -> ExitStack:
        membership = ExitStack()
        membership.callback(StartMembership(self, name, is_kept_down).leave)
        return membership

    def next_step_s(self) -> float:
        """Return the instant of the page that is one step ahead."""
        wall_s, grant = self._grant()
        return grant.instant_at(wall_s) + grant.step_s

    def _round_s(self, grant: Grant) -> float:
        """Return the wall time between two promises of a member."""
        return max(grant.step_wall_s, self.page.least_round_s)

    def _grant(self) -> tuple[float, Grant]:
        """Return the monotonic instant with its grant. A grant is valid until its end."""
        until_wall_s, grant = self._known
        wall_s = wall_clock.monotonic()
        if wall_s >= until_wall_s:
            grant = self.page.grant
            wall_s = wall_clock.monotonic()
            if wall_s > grant.until_wall_s + _ENDED_AFTER_S and self._has_ended():
                passed_s = grant.passed_at(wall_s)
                grant = Grant(wall_s, grant.until_s, grant.speed, math.inf, grant.step_s, passed_s)
            self._known = grant.until_wall_s, grant
        return wall_s, grant

    def _wait_s(self, due_s: float) -> float:
        wall_s, grant = self._grant()
        left_s = due_s + self.page.origin_s - grant.instant_at(wall_s)
        if left_s > 1e-9 and wall_s >= grant.until_wall_s:
            return self.until_step_s()
        if left_s > _LONGEST_SLEEP_S * grant.speed:
            return until_multiple_s(_LONGEST_SLEEP_S)
        return max(0.0, left_s / grant.speed)


@cache
def clock_at(run: Path, origin: Origin, speed: float) -> LiveClock:
    """Return the one clock of a process that belongs to the run in a folder."""
    return SharedClock(TimePage(run)) if TimePage.exists(run) else LiveClock.since(origin, speed)


def changeable_speed(clock: LiveClock) -> Callable[[], float] | None:
    """Return a function for the speed that operators have set; None where they cannot."""
    return (lambda: clock.page.speed) if isinstance(clock, SharedClock) else None


def clock_of(run: RunState) -> LiveClock:
    """Return the clock of a running datacenter, for a process beside it."""
    if run.folder and TimePage.exists(Path(run.folder)):
        return SharedClock(TimePage(Path(run.folder)), lambda: not alive(run.launcher))
    return LiveClock(run.launched_at, run.speed)
