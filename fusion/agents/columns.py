"""Columns in which agents see hosts and VMs, one row each.

All values are shares, so that an agent that scores rows fits datacenters of any size. Sizes are
relative to the largest host of the cluster.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Floats, Ints
from fusion.hosts.states import HostState
from fusion.policy.snapshot import HOST_STATES, NORMAL, HostsSnapshot, PlacementRequest

#: Columns of hosts. ``on`` and ``booting`` are 0 or 1. ``demand`` is the load in the last reports,
#: and ``expected`` the expected load of the host's VMs, or the demand where that is higher, both as
#: shares of its processors. ``memory`` is the share that is committed, and ``size`` that of its
#: processors.
HOST_COLUMNS = ("on", "booting", "demand", "expected", "memory", "size")

#: Columns of VMs. ``placed`` (on a host) and ``migrates`` are 0 or 1. ``size`` is the most that a
#: VM can use, ``expected`` its expected load, ``demand`` its load in the last reports, and
#: ``memory`` its memory.
VM_COLUMNS = ("placed", "migrates", "size", "expected", "demand", "memory")

#: Largest share in a row: what is overloaded more than that looks the same.
MOST = 4.0

type Rows = NDArray[np.float32]

_BOOTING = [HOST_STATES.index(each) for each in (HostState.BOOTING, HostState.INITIALISING)]


class Scale(NamedTuple):
    """Largest host of each cluster ``[C]``, in the order of ``HostsSnapshot.clusters``."""

    cpu_mhz: Floats
    memory_bytes: Floats

    @staticmethod
    def of(cluster: Ints, clusters: int, cpu_mhz: Floats, memory_bytes: Ints) -> Scale:
        """Return the scale of hosts, of which ``cluster`` ``[H]`` has the clusters."""
        largest = np.ones((2, clusters))
        for row in range(clusters):
            its = cluster == row
            largest[0, row] = cpu_mhz.max(where=its, initial=1.0)
            largest[1, row] = memory_bytes.max(where=its, initial=1)
        return Scale(*largest)

    @staticmethod
    def of_hosts(hosts: HostsSnapshot) -> Scale:
        """Return the scale of ``hosts``."""
        return Scale.of(hosts.cluster, len(hosts.clusters), hosts.cpu_mhz, hosts.memory_bytes)


def host_rows(hosts: HostsSnapshot, scale: Scale) -> Rows:
    """Return the rows ``[H, len(HOST_COLUMNS)]`` of ``hosts``."""
    rows = np.empty((len(hosts.state), len(HOST_COLUMNS)), dtype=np.float32)
    cpu_mhz = np.maximum(hosts.cpu_mhz, 1.0)
    rows[:, 0] = hosts.state == NORMAL
    rows[:, 1] = (hosts.state == _BOOTING[0]) | (hosts.state == _BOOTING[1])
    rows[:, 2] = hosts.cpu_demand_mhz / cpu_mhz
    rows[:, 3] = np.maximum(hosts.cpu_expected_mhz, hosts.cpu_demand_mhz) / cpu_mhz
    rows[:, 4] = hosts.memory_committed_bytes / np.maximum(hosts.memory_bytes, 1)
    rows[:, 5] = hosts.cpu_mhz / scale.cpu_mhz[hosts.cluster]
    return rows.clip(0.0, MOST, out=rows)


def show_load(rows: Rows, hosts: HostsSnapshot, row: int) -> None:
    """Bring the load and the memory of one host up to date in ``rows``."""
    cpu_mhz = float(hosts.cpu_mhz[row]) or 1.0
    demand_mhz, expected_mhz = hosts.cpu_demand_mhz[row], hosts.cpu_expected_mhz[row]
    demand = min(max(float(demand_mhz) / cpu_mhz, 0.0), MOST)  # sums are rounded
    rows[row, 2], rows[row, 3] = demand, min(max(float(expected_mhz) / cpu_mhz, demand), MOST)
    rows[row, 4] = hosts.memory_committed_bytes[row] / (hosts.memory_bytes[row] or 1)


def starting_row(request: PlacementRequest, hosts: HostsSnapshot, scale: Scale) -> Rows:
    """Return the row ``[len(VM_COLUMNS)]`` of a VM that is to start; nobody has measured it yet."""
    cluster = hosts.clusters.index(request.cluster)
    cpu_mhz, memory_bytes = scale.cpu_mhz[cluster], scale.memory_bytes[cluster]
    size, expected = request.cpu_mhz / cpu_mhz, request.expected_mhz / cpu_mhz
    row = np.array([0, 0, size, expected, 0, request.memory_bytes / memory_bytes], np.float32)
    return row.clip(0.0, MOST, out=row)


def vm_rows(
    scale: Scale,
    cluster: Ints,
    *,
    most_mhz: Floats,
    expected_mhz: Floats,
    memory_bytes: Floats | Ints,
) -> Rows:
    """Return the rows of VMs whose place and demand are not known yet.

    ``cluster`` ``[V]`` has their clusters, in the order of ``scale``.
    """
    rows = np.zeros((len(cluster), len(VM_COLUMNS)), dtype=np.float32)
    cpu_mhz = scale.cpu_mhz[cluster]
    rows[:, 2], rows[:, 3] = most_mhz / cpu_mhz, expected_mhz / cpu_mhz
    rows[:, 5] = memory_bytes / scale.memory_bytes[cluster]
    return rows.clip(0.0, MOST, out=rows)
