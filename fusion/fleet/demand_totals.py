"""Share of the demanded processor time that VMs did not get, accumulated over time."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.spec import HostSpec

#: Hosts whose VMs lack a smaller share of their demand lack nothing: sums of floats are rounded.
ROUNDING = 1e-9


class DemandTotals:
    """Accumulates demand and use of the VMs of H hosts."""

    def __init__(self, hosts: Sequence[HostSpec]) -> None:
        self._clusters = np.array([host.cluster for host in hosts])
        self._demand_mhz_s = np.zeros(len(hosts))
        self._unmet_mhz_s = np.zeros(len(hosts))

    def append(self, host: HostSpec) -> None:
        """Add a row for ``host``."""
        self._clusters = np.append(self._clusters, host.cluster)
        self._demand_mhz_s = np.append(self._demand_mhz_s, 0.0)
        self._unmet_mhz_s = np.append(self._unmet_mhz_s, 0.0)

    def add(self, lasting_s: Floats, *, demand_mhz: Floats, used_mhz: Floats, rows: Ints) -> None:
        """Let ``lasting_s`` pass for the hosts of ``rows``, each at most once."""
        unmet_mhz = demand_mhz - used_mhz
        unmet_mhz[unmet_mhz <= ROUNDING * demand_mhz] = 0.0
        self._demand_mhz_s[rows] += demand_mhz * lasting_s
        self._unmet_mhz_s[rows] += unmet_mhz * lasting_s

    def ready_share(self, cluster: str) -> float:
        """Return the share of ``cluster`` so far; 0 without any demand."""
        rows = self._clusters == cluster
        demand_mhz_s = float(self._demand_mhz_s[rows].sum())
        return float(self._unmet_mhz_s[rows].sum()) / demand_mhz_s if demand_mhz_s else 0.0
