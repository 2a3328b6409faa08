"""The steady part of a migration's round or disk copy, which a simulation may skip.

It goes on at the pace of its last seconds. After a skip, the source sends at once what the skipped
time would have carried.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import NamedTuple

from cluster.roles.agent.migration.timeouts import PACKING_S
from cluster.runtime.clock import Clock
from fusion.migration.wire import Cost

#: Time over which the pace is measured. It is shorter than the wait after a change.
MEASURED_S = 10.0

#: Share of the remaining time that may be skipped, as the pace varies a little.
_SKIPPED_SHARE = 0.95


class _Message(NamedTuple):
    carried_s: float
    cost: Cost
    waited_s: float  # for pacing or compression, while the link was free


class SteadyPart:
    """``seconds`` is the time that a cost takes at best; ``rest`` returns the cost still due."""

    def __init__(
        self, clock: Clock, seconds: Callable[[Cost], float], rest: Callable[[], Cost]
    ) -> None:
        self._clock, self._seconds, self._rest = clock, seconds, rest
        self._recent = deque[_Message]()
        self._paid_s = 0.0

    def note(self, cost: Cost, waited_s: float = 0.0) -> None:
        """Note a message that has just been carried."""
        self._recent.append(_Message(now_s := self._clock.now(), cost, waited_s))
        while len(self._recent) > 1 and self._recent[1].carried_s <= now_s - MEASURED_S:
            self._recent.popleft()

    def skippable_s(self) -> float:
        """Return the time that can be skipped; 0 unless messages have been flowing for a while."""
        if self._paid_s or not self._recent or self._measured_s < MEASURED_S:
            return 0.0
        if self._recent[-1].carried_s < self._clock.now() - PACKING_S:
            return 0.0
        return _SKIPPED_SHARE * self._seconds(self._rest()) / self._pace()

    def skip(self, lasting_s: float) -> float:
        """Let ``lasting_s`` pay for data; return the part of it in which the link is free."""
        self._paid_s = lasting_s * self._pace()
        _, *messages = self._recent
        return lasting_s * sum(each.waited_s for each in messages) / self._measured_s

    def take_paid_s(self) -> float:
        """Return what the last skip has paid for, in ``seconds``, and measure the pace anew."""
        paid_s, self._paid_s = self._paid_s, 0.0
        if paid_s:
            self._recent.clear()
        return paid_s

    @property
    def _measured_s(self) -> float:
        return self._recent[-1].carried_s - self._recent[0].carried_s

    def _pace(self) -> float:
        _, *messages = self._recent
        return self._seconds(sum((each.cost for each in messages), Cost())) / self._measured_s
