"""Pending calls, with a callback for those that take too long."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import Protocol

from cluster.runtime.clock import Clock


class Call(Protocol):
    def cancel(self) -> bool: ...


class PendingCalls:
    """Calls ``overdue`` once for every call that is still pending ``after_s`` after it was made.

    The limit is the same for all calls, so the oldest one is overdue next. One timer is enough, and
    most calls have ended when it fires.
    """

    def __init__(self, clock: Clock, after_s: float, overdue: Callable[[str], object]) -> None:
        self._clock = clock
        self._after_s = after_s
        self._overdue = overdue
        # subjects of each call, and the instant at which it is overdue; oldest first
        self._calls: dict[Call, tuple[Sequence[str], float]] = {}
        self._timer_set = False
        self._checked_s = -math.inf

    def __len__(self) -> int:
        """Return the number of pending calls."""
        return len(self._calls)

    def add(self, subjects: Sequence[str], call: Call) -> None:
        """Add ``call`` about ``subjects``, made at this instant."""
        self._calls[call] = subjects, self._clock.now() + self._after_s
        if not self._timer_set:
            self._check_after(self._after_s)

    def remove(self, call: Call) -> None:
        """Remove ``call``, which has ended."""
        del self._calls[call]

    def cancel(self, subject: str) -> None:
        """Cancel all calls about ``subject``."""
        for call in [call for call, (about, _) in self._calls.items() if subject in about]:
            call.cancel()

    def _check_after(self, duration_s: float) -> None:
        self._timer_set = True
        self._clock.call_later(duration_s, self._check)

    def _check(self) -> None:
        self._timer_set = False
        last_s, now_s = self._checked_s, self._clock.now()
        self._checked_s = now_s
        for subjects, due_s in self._calls.values():
            if due_s > now_s:
                self._check_after(due_s - now_s)
                return
            if due_s > last_s:
                for subject in subjects:
                    self._overdue(subject)
