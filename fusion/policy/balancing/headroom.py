"""Processor time that VMs gain and lose by migrations.

Free capacity has a value because loads surge. With an exponentially distributed surge of mean
``s``, a host with demand ``D`` and capacity ``C`` leaves ``s * exp(-(C - D) / s)`` unserved on
average, and ``D - C + s`` where it is overloaded already. This is convex: VMs gain by every move
that evens out loads, much on hosts near saturation and little on idle ones. The threads that
compress a migration cost what the same function says that VMs lose to them.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.base.repeatable import exp

#: Quantities that add up on a host, as rows of tables. Further rows count the VMs of rules.
DEMAND, VARIANCE, MEMORY, RESERVATION, VCPUS, RESERVED_MEMORY = range(6)
QUANTITIES = 6

#: Mean surge as a share of the capacity, for a demand that does not vary by itself.
SURGE = 0.2

#: Additional weight of a shortfall as large as the capacity. It makes VMs share a shortfall evenly
#: where no host has free capacity.
_SHORTFALL_WEIGHT = 0.2


def unserved(demand: Floats, capacity: Floats, variance: Floats | float = 0.0) -> Floats:
    """Return the mean unserved demand, in the unit of ``demand``.

    ``variance`` of the demand makes larger surges likely.
    """
    squared = (SURGE * capacity) ** 2 + np.maximum(variance, 0.0)
    surge = np.sqrt(squared)
    room = capacity - demand
    found: Floats = surge * exp(-np.maximum(room, 0.0) / surge)
    shortfall = np.maximum(-room, 0.0)
    found += shortfall * (1 + _SHORTFALL_WEIGHT / 2 * shortfall / capacity)
    return found


@dataclass(frozen=True, slots=True)
class CostModel:
    """Cost of states of hosts, in MHz of unserved demand. A state is a table of quantities.

    ``loads`` are the rows that are balanced. A shortfall of memory or of vCPUs counts like a
    shortfall of the same share of the processors, and is added to that of the processors.
    ``capacity`` is ``[Q, H]``.
    """

    capacity: Floats
    thread_mhz: Floats  # of the compression of one migration, for each host
    loads: tuple[int, ...]
    interval_s: float

    def of_hosts(self, hosts: Ints) -> CostModel:
        return replace(self, capacity=self.capacity[:, hosts], thread_mhz=self.thread_mhz[hosts])

    def unserved_mhz(self, held: Floats, hosts: Ints | slice = slice(None)) -> Floats:
        """Return the unserved demand in MHz of ``hosts`` with ``held`` ``[W, Q, …]``."""
        cpu_mhz = self.capacity[DEMAND][hosts]
        total = unserved(held[:, DEMAND], cpu_mhz, held[:, VARIANCE])
        for row in self.loads:
            if row != DEMAND:
                capacity = self.capacity[row][hosts]
                total += unserved(held[:, row], capacity) * cpu_mhz / capacity
        return total

    def compression(self, held: Floats, hosts: Ints | slice = slice(None)) -> Floats:
        """Return the MHz that VMs lose on each of ``hosts`` while one VM migrates."""
        demand, variance = held[:, DEMAND], held[:, VARIANCE]
        capacity = self.capacity[DEMAND][hosts]
        busy = unserved(demand + self.thread_mhz[hosts], capacity, variance)
        return busy - unserved(demand, capacity, variance)
