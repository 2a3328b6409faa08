"""Time for which hosts lack CPU after a failure, and how much of it a study tolerates."""

from __future__ import annotations

from fusion.arrays import Floats
from fusion.policy.costs import ROUNDING_MHZ

#: Share of the time for which single hosts may lack CPU: half an hour a day, for bursts.
_TOLERATED_SHORTAGE = 1 / 48


def cpu_shortage(load_mhz: Floats, capacity_mhz: Floats) -> float:
    """Return the share of the periods in which any host has a load ``[H, T]`` over its capacity."""
    is_short = (load_mhz > capacity_mhz[:, None] + ROUNDING_MHZ).any(axis=0)
    return float(is_short.mean())


def lacks_cpu(load_mhz: Floats, capacity_mhz: Floats) -> bool:
    """Return whether hosts are short of CPU too often, or all of them together in any period."""
    most_mhz = capacity_mhz.sum() + ROUNDING_MHZ * len(capacity_mhz)
    is_cluster_short = bool((load_mhz.sum(axis=0) > most_mhz).any())
    return is_cluster_short or cpu_shortage(load_mhz, capacity_mhz) > _TOLERATED_SHORTAGE
