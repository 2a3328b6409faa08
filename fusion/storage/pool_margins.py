"""Failures that a healthy pool tolerates while one of its hosts is away."""

from __future__ import annotations

from collections.abc import Iterable

from fusion.storage.pool_spec import Departure, PoolSpec, PoolState
from fusion.storage.replication import Pool


def is_served_without(spec: PoolSpec, away: Iterable[str]) -> bool:
    """Return whether a pool that was healthy serves all volumes while hosts are ``away``."""
    if not spec.striped:
        return len(set(away)) <= spec.copies - spec.minimum
    pool = Pool(spec, state=PoolState())
    pool.leave(sorted(away), Departure.ANNOUNCED)
    return pool.condition.served


def hosts_to_spare(spec: PoolSpec, away: str, absent_monitors: Iterable[str] = ()) -> int:
    """Return the number of any further hosts without which all volumes are still served.

    It is negative if some may be blocked without ``away`` alone.
    """
    by_copies = spec.copies - spec.minimum - 1
    if not spec.striped:  # a volume has votes to spare for all copies but one
        return by_copies
    silent = {away, *absent_monitors}.intersection(spec.monitors)
    return min(by_copies, (len(spec.monitors) - 1) // 2 - len(silent))
