"""The instants at which a pool serves its waiting volumes again, if no host comes or goes."""

from __future__ import annotations

import math

from fusion.storage.pool_spec import Condition
from fusion.storage.replication import Pool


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
