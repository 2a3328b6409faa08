"""Deadlines of all calls, with one timer for the earliest: nearly every call ends long before."""

from __future__ import annotations

import math
from collections import deque
from contextvars import copy_context
from typing import TYPE_CHECKING

from cluster.simulated.time.loop import VirtualLoop
from cluster.simulated.time.party import NO_PARTY, PARTY

if TYPE_CHECKING:
    from cluster.simulated.network.exchange import Exchange

    _Watched = tuple[float, int, Exchange]  # deadline, number of the call, and the call


class Deadlines:
    """Ends calls at their deadlines; those of one instant in the order of their opening.

    A call that ended earlier stays in its queue until all earlier deadlines are gone, because to
    cancel a timer costs as much as to set it. Calls with equal time limits fall due in the order
    of their opening.
    """

    def __init__(self, loop: VirtualLoop) -> None:
        self._loop = loop
        self._calls: dict[float, deque[_Watched]] = {}  # by time limit
        self._timer_s = math.inf  # when the next timer fires

    def watch(self, call: Exchange, timeout_s: float, deadline_s: float) -> None:
        """End ``call``, which begins now with time limit ``timeout_s``, at ``deadline_s``."""
        calls = self._calls.get(timeout_s)
        if calls is None:
            calls = self._calls[timeout_s] = deque()
        calls.append((deadline_s, call.number, call))
        if deadline_s < self._timer_s:
            self._set_timer(deadline_s)

    def delay(self, delay_s: float) -> None:
        """Delay all deadlines, after their timer."""
        self._timer_s += delay_s
        for timeout_s, calls in self._calls.items():
            self._calls[timeout_s] = deque((at_s + delay_s, n, call) for at_s, n, call in calls)

    def _set_timer(self, when_s: float) -> None:
        self._timer_s = when_s
        self._loop.call_at(when_s, self._fall_due, context=NO_PARTY)

    def _fall_due(self) -> None:
        now_s = self._loop.now_s
        if now_s < self._timer_s:
            return  # a timer for a later deadline has replaced this one
        self._timer_s = math.inf
        due: list[_Watched] = []
        for timeout_s, calls in list(self._calls.items()):
            while calls:
                deadline_s, _, call = calls[0]
                if call.status is None:
                    if deadline_s > now_s:
                        break
                    due.append(calls[0])
                calls.popleft()
            if not calls:
                del self._calls[timeout_s]
        for _, _, call in sorted(due):
            if call.status is None:
                self._expire(call)
        if self._calls:
            self._set_timer(min(calls[0][0] for calls in self._calls.values()))

    def _expire(self, call: Exchange) -> None:
        party = call.party
        if party is None or not party.frozen:
            call.client_expire()
            return
        # A party that hangs detects the end of the time limit only when it wakes.
        context = copy_context()
        context.run(PARTY.set, party)
        self._loop.call_soon(call.client_expire, context=context)
