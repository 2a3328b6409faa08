"""Processor time that VMs get at most on their NUMA nodes."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints, some, sums
from fusion.hosts.compute.sharing import share_cpu


class Wanted(NamedTuple):
    """Demand of VMs ``[N]`` and their claims on processors."""

    demand_mhz: Floats
    reservation_mhz: Floats
    shares: Floats

    def of(self, rows: Ints) -> Wanted:
        """Return the demand and claims of the VMs in ``rows``."""
        return Wanted(*(column[rows] for column in self))


def node_limits(host: Ints, capacity_mhz: Floats, vcpus: Floats, wanted: Wanted) -> Floats:
    """Return the most that each VM ``[N]`` gets on its nodes, infinite if all of them have enough.

    ``capacity_mhz`` ``[H]`` is that of one node of each host, and ``vcpus`` ``[N, J]`` are the
    shares of a VM's vCPUs on the nodes. Single CPUs can take the place of nodes. A VM that demands
    less than its fair share of a busy node may use that share as soon as it needs it.
    """
    demand_mhz, reservation_mhz, shares = wanted
    most = vcpus.shape[1]
    limits: Floats = np.full(len(host), np.inf)
    row, node = vcpus.nonzero()
    at, part = host[row] * most + node, vcpus[row, node]
    demanded, of_node = demand_mhz[row] * part, np.repeat(capacity_mhz, most)
    weight = shares[row] * part
    granted = share_cpu(
        of_node,
        at,
        demand_mhz=demanded,
        limit_mhz=None,
        reservation_mhz=reservation_mhz[row] * part,
        shares=weight,
    ).granted_mhz
    short = granted < demanded
    if not some(short):
        return limits
    level = np.full(len(of_node), np.inf)
    busy = np.unique(at[short])
    level[busy] = 0.0
    np.maximum.at(level, at[short], granted[short] / weight[short])
    # On its other nodes, a VM gets what the VMs there leave.
    left = of_node - sums(at, granted, len(of_node))
    held = np.isfinite(level[at])
    fair, with_rest = level[at] * weight, granted + left[at]
    most_there = np.where(held, np.maximum(granted, fair), with_rest)
    total = sums(row, most_there, len(host))
    anywhere = sums(row, held.astype(np.float64), len(host)) > 0
    limits[anywhere] = total[anywhere]
    return limits
