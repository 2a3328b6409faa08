"""Restarts in a cluster that is so full that the host of one VM decides whether another fits.

There, HA goes by the expected load of hosts. With the measured one, a burst at the wrong instant
would decide whether a VM returns, and no plan could promise a reserve.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from fusion.arrays import Floats, every, some
from fusion.base.repeatable import dot
from fusion.policy.amounts import AMOUNTS
from fusion.policy.snapshot import HostsSnapshot, PlacementRequest, suitable


def with_expected_load(hosts: HostsSnapshot, expected_mhz: Floats) -> HostsSnapshot:
    """Return ``hosts`` without any measurement, given what their VMs are expected to use."""
    own_mhz = 0.0 if hosts.own_vms is None else hosts.own_vms.cpu_expected_mhz
    return replace(
        hosts, cpu_demand_mhz=expected_mhz + own_mhz, cpu_expected_mhz=expected_mhz.copy()
    )


def fit_anyhow(requests: Sequence[PlacementRequest], hosts: HostsSnapshot) -> bool:
    """Return whether each VM of a cluster surely has room, wherever the others go.

    The room is counted in slots of the VM's own size. Another VM takes at most as many of these
    slots as it needs to cover its size.
    """
    if _share_a_strict_rule(requests, hosts):
        return False
    limited = [amount for amount in AMOUNTS if amount.left(hosts) is not None]
    counts = Counter(tuple(amount.need(request) for amount in limited) for request in requests)
    differently_bound = {(it.vcpus, id(it.allowed), it.rules): it for it in requests}.values()
    usable = np.logical_and.reduce([suitable(request, hosts) for request in differently_bound])
    slots = np.full((len(counts), usable.sum()), np.inf)  # [size, host]
    taken = np.zeros((len(counts), len(counts)))  # [size, size of the other VM]
    for amount, needs in zip(limited, np.array(list(counts), dtype=np.float64).T, strict=True):
        needing = needs > 0
        if some(needing):
            own = needs[needing, None]
            left = np.maximum(amount.left(hosts)[usable], 0)
            slots[needing] = np.minimum(slots[needing], np.floor(left / own))
            taken[needing] = np.maximum(taken[needing], np.ceil(needs / own))
    return some(usable) and every(slots.sum(axis=1) >= dot(taken, np.array([*counts.values()])))


def _share_a_strict_rule(requests: Sequence[PlacementRequest], hosts: HostsSnapshot) -> bool:
    if hosts.tenancy is None:
        return False
    rules = hosts.tenancy.rules
    members = Counter(rule for request in requests for rule in request.rules)
    return any(count > 1 and rules[rule].strength.strict for rule, count in members.items())
