"""Proof that no plan of a cluster will recommend anything, whatever its loads do."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from fusion.arrays import Floats, every, sums
from fusion.policy.balancing.balance import TOLERANCES
from fusion.policy.balancing.draft import LOADS
from fusion.policy.balancing.headroom import DEMAND
from fusion.policy.balancing.overload import Threshold
from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.result import PlanResult, result_of
from fusion.policy.balancing.state import ClusterState
from fusion.policy.rules import NOWHERE

#: Share of its processors by which the mean demand of a VM with a constant load may still differ.
_SETTLED = 0.001


def lasting_result(state: ClusterState, low_mhz: Floats, high_mhz: Floats) -> PlanResult | None:
    """Return the result of all plans while the demand of VMs ``[V]`` stays within these bounds.

    ``None`` means that some plan may recommend moves. It holds for the usual policies.
    """
    vms = state.vms
    low_mhz, high_mhz = np.minimum(low_mhz, vms.demand_mhz), np.maximum(high_mhz, vms.demand_mhz)
    is_constant = every(high_mhz - low_mhz <= _SETTLED * vms.most_mhz)
    if not (is_constant or _stays_even(state, low_mhz, high_mhz)):
        return None
    # In time, VMs may return to their former hosts, and their loads cease to deviate.
    later = replace(
        vms, former=np.full_like(vms.former, NOWHERE), deviation_mhz=np.zeros(len(vms.names))
    )
    now, then = (result_of(each, plan(each)) for each in (state, replace(state, vms=later)))
    return now if now is then and now is not PlanResult.RECOMMENDS else None


def _stays_even(state: ClusterState, low_mhz: Floats, high_mhz: Floats) -> bool:
    """Return whether no host can be overloaded, or too far from the mean load."""
    tolerance, hosts = TOLERANCES.get(state.level), state.hosts
    if tolerance is None:
        return True
    capacity_mhz = np.maximum(hosts.cpu_mhz, 1.0)
    low, high = (
        sums(state.vms.host, it, len(capacity_mhz)) / capacity_mhz for it in (low_mhz, high_mhz)
    )
    if not every(high <= Threshold().share):
        return False
    if state.packs or DEMAND not in LOADS[state.balancing.criterion]:
        return True
    low, high = low[hosts.on & hosts.open], high[hosts.on & hosts.open]
    count = max(len(low), 1)
    above = high - (high + low.sum() - low) / count
    below = (low + high.sum() - high) / count - low
    return every(np.maximum(above, below) <= tolerance)
