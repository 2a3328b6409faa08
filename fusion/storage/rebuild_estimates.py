"""The instants at which a pool serves its waiting volumes again, if no host comes or goes."""

from __future__ import annotations

import math

from fusion.storage.pool_spec import Condition
from fusion.storage.replication import Pool
from fusion.units import MIB

#: Growth of a pool's data that delays the end of a rebuild by less than a second.
_LITTLE_BYTES = 64 * MIB


class RebuildEstimator:
    """Remembers ``ends_of_waits`` of a pool until that changes: it plays through all rebuilds."""

    def __init__(self) -> None:
        self._inputs: object = None
        self._ends_s: dict[Condition, float] = {}

    def ends_of_waits(self, pool: Pool) -> dict[Condition, float]:
        inputs = pool, pool.changes, len(pool.volumes), pool.used_bytes // _LITTLE_BYTES
        if inputs != self._inputs:
            self._inputs, self._ends_s = inputs, ends_of_waits(pool)
        return {waiting: max(end_s, pool.now_s) for waiting, end_s in self._ends_s.items()}


def ends_of_waits(pool: Pool) -> dict[Condition, float]:
    """Return the end of its stall and of its block, where it has one. A rebuild may end a block."""
    if pool.living_condition.served:
        return {}
    stall_left_s = max(map(pool.stall_left_s, pool.volumes), default=0.0)
    ends_s = {Condition.STALLED: pool.now_s + stall_left_s}
    if pool.living_condition is Condition.BLOCKED:
        ends_s[Condition.BLOCKED] = _unblocked_s(pool)
    return ends_s


def _unblocked_s(pool: Pool) -> float:
    if pool.next_change_s() == math.inf:
        return math.inf
    later = pool.copy()
    while later.living_condition is Condition.BLOCKED:
        if (next_s := later.next_change_s()) == math.inf:
            return math.inf
        later.advance(next_s)
    return later.now_s
