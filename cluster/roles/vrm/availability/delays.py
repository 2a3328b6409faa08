"""Delays before failovers, which are polled and have no timer."""

from __future__ import annotations

from collections import deque

from cluster.roles.vrm.core import Core
from cluster.runtime.quiet import Skip, SkipConditions


class FailoverDelays:
    """Ends each skip before a delay does. Each is asked about once in ``renewal_s``."""

    def __init__(self, core: Core, renewal_s: float) -> None:
        self._clock = core.clock
        self._renewal_s = renewal_s
        #: Recent polls, each with the end of its delay. None reports that a delay was called off.
        self._polls = deque[tuple[float, float]]()
        core.hooks.add_skip_conditions.follow(self._add_skip_conditions)
        core.hooks.skip.follow(self._skip)

    def has_passed(self, delay_s: float, waited_s: float) -> bool:
        if waited_s < delay_s:
            self._forget_old_polls()
            self._polls.append((now_s := self._clock.now(), now_s + delay_s - waited_s))
        return waited_s >= delay_s

    def _forget_old_polls(self) -> None:
        while self._polls and self._polls[0][0] < self._clock.now() - 2 * self._renewal_s:
            self._polls.popleft()

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        self._forget_old_polls()
        for _, ends_s in self._polls:
            left_s = ends_s - self._clock.now() - self._renewal_s
            conditions.expect("a failover is waiting for its delay to pass", left_s)

    def _skip(self, skip: Skip) -> None:
        self._polls = deque((skip.moved(at_s), ends_s) for at_s, ends_s in self._polls)
