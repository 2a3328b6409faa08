"""Promises to the time keeper: the instants up to which time may pass without a process."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from cluster.live.timing.members import MemberKind
from cluster.live.timing.page import PauseCause
from cluster.live.timing.window import HELD_WINDOWS_PER_LIMIT, Limits

if TYPE_CHECKING:
    from cluster.live.timing.clock import Call
    from cluster.live.timing.shared_clock import SharedClock
    from cluster.live.timing.timers import Timers

#: Emulated time that the start of a process takes at most, about as much as on an idle machine.
START_S = 1.5

#: A loop has caught up after two turns in a row with less processor time than this. One that always
#: has work promises after ``_MOST_TURNS``, so that time does not stop.
_QUIET_TURN_S, _MOST_TURNS = 0.0003, 64

#: Rounds for which a call holds time: those of the shortest time limit, twice, since a round may
#: not fill its window. A call that takes longer waits for a dead party.
_HELD_ROUNDS = 2 * HELD_WINDOWS_PER_LIMIT

#: Most calls end within this share of their limit, or this time. Holding time for them would make
#: a fast datacenter three times as slow.
_PROMPT_SHARE, _MOST_PROMPT_S = 0.1, 0.05


@dataclass(slots=True)
class _InFlight:
    call: Call
    limit_s: float
    slow_from_s: float
    rounds_left: int = _HELD_ROUNDS


class LoopMembership:
    """Promises of the running event loop, each once it has worked off its queue."""

    def __init__(
        self,
        clock: SharedClock,
        timers: Timers,
        name: str,
        kind: MemberKind,
        limits: Callable[[], Limits],
    ) -> None:
        self._clock = clock
        self._timers = timers
        self._limits = limits
        self._promised_at_s = 0.0
        self._in_flight: list[_InFlight] = []
        self._loop = asyncio.get_running_loop()
        self._members = clock.page.members
        self._slot = self._members.add(name, kind, clock.next_step_s())
        self._next: asyncio.Handle = self._loop.call_soon(self._catch_up)

    def leave(self) -> None:
        self._next.cancel()
        if self._slot is not None:
            self._members.remove(self._slot)

    def hold_for(self, call: Call, limit_s: float) -> None:
        """Tell the keeper about ``call`` if it isn't answered at once."""
        if self._slot is None:  # nothing would ever forget it
            return
        slow_from_s = self._clock.now() + min(_PROMPT_SHARE * limit_s, _MOST_PROMPT_S)
        self._in_flight.append(_InFlight(call, limit_s, slow_from_s))

    def _catch_up(self, turns: int = 0, quiet: int = 0, used_s: float = 0.0) -> None:
        """Promise after quiet turns: an overloaded loop still fires its timers on time."""
        if not turns and self._timers.is_due():
            self._timers.run_due()
        now_used_s = time.thread_time()
        quiet = quiet + 1 if turns and now_used_s - used_s < _QUIET_TURN_S else 0
        if quiet < 2 and turns < _MOST_TURNS:
            self._next = self._loop.call_soon(self._catch_up, turns + 1, quiet, now_used_s)
        elif self._slot is not None:
            self._promise(self._slot)
            self._next = self._loop.call_later(self._clock.until_step_s(), self._catch_up)

    def _promise(self, slot: int) -> None:
        now_s, own = self._clock.now(), self._limits()
        self._in_flight = [it for it in self._in_flight if it.rounds_left and not it.call.done()]
        slow = [it for it in self._in_flight if now_s > it.slow_from_s]
        if now_s > self._promised_at_s:  # a round counts only if time has passed
            for each in slow:
                each.rounds_left -= 1
        self._promised_at_s = now_s
        in_flight_s = min([own.in_flight_s, *(it.limit_s for it in slow)])
        self._members.set_limits(slot, Limits(own.shortest_s, in_flight_s))
        self._members.promise(slot, self._clock.next_step_s())


class StartMembership:
    """Promise for a process that is being started, until it has joined by itself."""

    def __init__(self, clock: SharedClock, name: str, is_kept_down: Callable[[], bool]) -> None:
        self._clock = clock
        self._name = name
        self._is_kept_down = is_kept_down
        self._loop = asyncio.get_running_loop()
        self._members = clock.page.members
        self._earlier = self._namesakes()
        self._promise_s = clock.next_step_s() + START_S
        self._slot = self._members.add(name, MemberKind.START, self._promise_s)
        self._next: asyncio.Handle = self._loop.call_soon(self._renew)

    def leave(self) -> None:
        self._next.cancel()
        if self._slot is not None:
            self._members.remove(self._slot)
            self._slot = None

    def _renew(self) -> None:
        if self._clock.page.report.cause == PauseCause.DISK:
            self._earlier = self._namesakes()  # they fail, and are started again
        if self._slot is None or self._namesakes() - self._earlier:
            self.leave()  # the process may need time to pass before it serves
            return
        if self._is_kept_down():
            self._promise_s = max(self._promise_s, self._clock.next_step_s())
            self._members.promise(self._slot, self._promise_s)
        self._next = self._loop.call_later(self._clock.until_poll_s(), self._renew)

    def _namesakes(self) -> set[float]:
        members = self._members
        return {
            each.pid
            for each in members
            if each.kind == MemberKind.LOOP and members.has_name(each.slot, self._name)
        }
