"""Room of hosts and costs of placements as functions of columns, for the packaged policies."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Bools, Floats

#: Column of integers or floats.
type Numbers = NDArray[Any]

#: Allowed rounding error, since reservations are sums of floats.
ROUNDING_MHZ = 1e-6


def has_room(
    *,
    cores: Numbers,
    free_bytes: Numbers,
    unreserved_mhz: Floats,
    vcpus: int,
    memory_bytes: int,
    reservation_mhz: float,
) -> Bools:
    """Return the hosts that have the cores, the memory and the reservation of a VM."""
    room: Bools = (
        (cores >= vcpus)
        & (free_bytes >= memory_bytes)
        & (unreserved_mhz >= reservation_mhz - ROUNDING_MHZ)
    )
    return room


def balance_cost(
    memory_share: Floats, cpu_mhz: Floats, committed_mhz: Floats, demand_mhz: Floats, vm_mhz: float
) -> Floats:
    """Return the cost for ``balance``: the squared loads of memory and CPU after the placement.

    The CPU load is the mean of committed and measured load. The former is available at once, and
    the latter distinguishes busy VMs from idle ones.
    """
    mean_mhz = (committed_mhz + vm_mhz + demand_mhz) / 2
    cpu = mean_mhz / np.maximum(cpu_mhz, 1.0)
    cost: Floats = memory_share**2 + cpu**2
    return cost


def pack_cost(
    memory_share: Floats, cpu_mhz: Floats, expected_mhz: Floats, vm_expected_mhz: float
) -> Floats:
    """Return the cost for ``pack``: the fullest host is the cheapest. Hosts whose CPU would be
    overloaded are more expensive than all others.
    """
    load_mhz = expected_mhz + vm_expected_mhz
    cpu = load_mhz / np.maximum(cpu_mhz, 1.0)
    overloaded = load_mhz > cpu_mhz + ROUNDING_MHZ
    return np.where(overloaded, 10.0 + cpu, -(memory_share + cpu))


def memory_share(memory_bytes: Numbers, committed_bytes: Numbers, vm_bytes: int) -> Floats:
    """Return the share of memory in use after the placement."""
    share: Floats = (committed_bytes + vm_bytes) / np.maximum(memory_bytes, 1)
    return share
