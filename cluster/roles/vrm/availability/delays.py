"""Delays before failovers, which are polled and have no timer."""

from __future__ import annotations

import math

from cluster.roles.vrm.core import Core
from cluster.runtime.quiet import SkipConditions


class FailoverDelays:
    """Keeps time from being skipped during a delay. Each is asked about once in ``renewal_s``."""

    def __init__(self, core: Core, renewal_s: float) -> None:
        self._clock = core.clock
        self._renewal_s = renewal_s
        #: A delay counts as running until then. Each poll extends this, since none reports an end.
        self._waits_until_s = -math.inf
        core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def has_passed(self, delay_s: float, waited_s: float) -> bool:
        if waited_s < delay_s:
            self._waits_until_s = self._clock.now() + 2 * self._renewal_s
        return waited_s >= delay_s

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        if self._clock.now() <= self._waits_until_s:
            conditions.busy_with("a failover is waiting for its delay to pass")
