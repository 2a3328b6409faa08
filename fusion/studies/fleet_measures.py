"""Measures of hosts and VMs for studies of consolidation, accumulated over time.

Definitions are those of Beloglazov and Buyya, "Optimal Online Deterministic Algorithms and Adaptive
Heuristics for Energy and Performance Efficient Dynamic Consolidation of Virtual Machines in Cloud
Data Centers", CCPE 24 (13), 2012, section 5. Values are constant between two calls of ``add``.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from fusion.arrays import Bools, Codes, Floats, Ints, grown, some, sums
from fusion.fleet.view import STATES
from fusion.spec import HostSpec
from fusion.studies.definitions import DEGRADED_SHARE, JOULES_PER_KWH, NO_POWER, ROUNDING

#: All rows.
ALL = slice(None)


@dataclass(frozen=True, slots=True)
class HostMeasures:
    """Measures of the hosts of a cluster.

    ``utilisation`` is the mean over time and over hosts that were on, weighted by capacity.
    ``slatah`` is the mean, over hosts that ever served, of the share of their serving time at 100 %
    CPU. ``energy_kwh`` is ``None`` if a host has no power curve.
    """

    utilisation: float
    slatah: float
    energy_kwh: float | None
    pdm: float = 0.0  # see MigrationTotals

    @property
    def slav(self) -> float:
        """SLA violation: ``slatah`` × ``pdm``."""
        return self.slatah * self.pdm

    @property
    def esv(self) -> float | None:
        """Energy and SLA violation: kWh × ``slav``."""
        return None if self.energy_kwh is None else self.energy_kwh * self.slav


class HostTotals:
    """Accumulates the measures of H hosts. Capacity and use are those of VMs, without Dom0."""

    def __init__(self, hosts: Sequence[HostSpec]) -> None:
        self._clusters = [host.cluster for host in hosts]
        self._metered = np.array([bool(host.power_watts) for host in hosts], dtype=np.bool_)
        self._any_metered = some(self._metered)
        self._watts = np.array([host.power_watts or NO_POWER for host in hosts])
        self._used_mhz_s = np.zeros(len(hosts))
        self._offered_mhz_s = np.zeros(len(hosts))
        self._serving_s = np.zeros(len(hosts))
        self._full_s = np.zeros(len(hosts))
        self._joules = np.zeros(len(hosts))

    def append(self, host: HostSpec) -> None:
        """Add a row for ``host``."""
        self._clusters.append(host.cluster)
        self._metered = np.append(self._metered, bool(host.power_watts))
        self._any_metered = some(self._metered)
        self._watts = np.append(self._watts, [host.power_watts or NO_POWER], axis=0)
        for total in ("_used_mhz_s", "_offered_mhz_s", "_serving_s", "_full_s", "_joules"):
            setattr(self, total, np.append(getattr(self, total), 0.0))

    def add(
        self,
        lasting_s: float | Floats,
        *,
        on: Bools,
        serving: Bools,
        capacity_mhz: Floats,
        used_mhz: Floats,
        rows: Ints | slice = ALL,
    ) -> None:
        """Let ``lasting_s`` pass for the hosts of ``rows``, each at most once, or for all.

        A host serves if it is on and holds VMs. A host that is on draws power with and without VMs.
        """
        self._used_mhz_s[rows] += np.where(on, used_mhz, 0.0) * lasting_s
        self._offered_mhz_s[rows] += np.where(on, capacity_mhz, 0.0) * lasting_s
        self._serving_s[rows] += serving * lasting_s
        full = serving & (capacity_mhz > 0) & (used_mhz >= capacity_mhz * (1 - ROUNDING))
        self._full_s[rows] += full * lasting_s
        if self._any_metered:
            load = np.divide(used_mhz, capacity_mhz, out=np.zeros(len(on)), where=capacity_mhz > 0)
            self._joules[rows] += np.where(on, power_watts(self._watts[rows], load), 0.0) * (
                lasting_s
            )

    def serving_s(self, cluster: str) -> float:
        """Return the time in which hosts of ``cluster`` served, summed over the hosts."""
        return float(self._serving_s[self._rows_of(cluster)].sum())

    def measures(self, cluster: str, pdm: float = 0.0) -> HostMeasures:
        """Return the measures of ``cluster`` so far; all are 0 before any time has passed."""
        rows = self._rows_of(cluster)
        offered = float(self._offered_mhz_s[rows].sum())
        served = rows[self._serving_s[rows] > 0]
        shares = self._full_s[served] / self._serving_s[served]
        return HostMeasures(
            utilisation=float(self._used_mhz_s[rows].sum()) / offered if offered else 0.0,
            slatah=float(shares.mean()) if served.size else 0.0,
            energy_kwh=float(self._joules[rows].sum()) / JOULES_PER_KWH
            if self._metered[rows].all()
            else None,
            pdm=pdm,
        )

    def _rows_of(self, cluster: str) -> Ints:
        return np.array([row for row, c in enumerate(self._clusters) if c == cluster], np.int64)


def power_watts(curves: Floats, load: Floats) -> Floats:
    """Return the power draw of hosts ``[H]`` at ``load`` ``[H]``, 0 to 1.

    ``curves`` ``[H, 11]`` are their watts at 0, 10, …, 100 %, interpolated linearly.
    """
    place = np.clip(load, 0.0, 1.0) * (curves.shape[1] - 1)
    below = np.minimum(place.astype(np.int64), curves.shape[1] - 2)
    host = np.arange(len(load))
    low, high = curves[host, below], curves[host, below + 1]
    watts: Floats = low + (high - low) * (place - below)
    return watts


class MigrationTotals:
    """Performance degradation by migration (PDM).

    It is the mean, over VMs that demanded processor time, of the time that counts as lost by
    migrating, as a share of all that they demanded.
    """

    def __init__(self, clusters: Sequence[str]) -> None:
        self._row_of = {cluster: row for row, cluster in enumerate(clusters)}
        self._cluster_row = np.zeros(0, dtype=np.int64)
        self._wanted_mhz_s = np.zeros(0)
        self._degraded_mhz_s = np.zeros(0)

    def add(
        self,
        lasting_s: float | Floats,
        *,
        cluster_row: Ints,
        number: Ints,
        demand_mhz: Floats,
        used_mhz: Floats,
        migrating: Bools,
    ) -> None:
        """Let ``lasting_s`` pass; one entry per VM, each at most once."""
        rows = int(number.max(initial=-1)) + 1
        if rows > len(self._wanted_mhz_s):
            rows = max(rows, 2 * len(self._wanted_mhz_s))
            self._cluster_row = grown(self._cluster_row, rows)
            self._wanted_mhz_s = grown(self._wanted_mhz_s, rows)
            self._degraded_mhz_s = grown(self._degraded_mhz_s, rows)
        self._cluster_row[number] = cluster_row
        self._wanted_mhz_s[number] += demand_mhz * lasting_s
        if some(migrating):
            lost_mhz_s = DEGRADED_SHARE * used_mhz * lasting_s
            self._degraded_mhz_s[number[migrating]] += lost_mhz_s[migrating]

    def pdm(self, cluster: str) -> float:
        """Return the measure of ``cluster`` so far."""
        wanted = (self._cluster_row == self._row_of[cluster]) & (self._wanted_mhz_s > 0)
        shares = self._degraded_mhz_s[wanted] / self._wanted_mhz_s[wanted]
        return float(shares.mean()) if shares.size else 0.0


class StateTotals:
    """Accumulates the time of VMs in each state, by cluster."""

    def __init__(self, clusters: Sequence[str]) -> None:
        self._row_of = {cluster: row for row, cluster in enumerate(clusters)}
        self._seconds = np.zeros((len(clusters), len(STATES)))

    def count(self, *, cluster_row: Ints, state: Codes) -> Ints:
        """Return the number of VMs per cluster and state, for ``add``.

        The columns have one entry per VM; ``state`` is an index into ``STATES``.
        """
        cell = cluster_row * len(STATES) + state
        counts = np.bincount(cell, minlength=self._seconds.size)
        return counts.reshape(self._seconds.shape)

    def add(self, lasting_s: float, counts: Ints) -> None:
        """Let ``lasting_s`` pass with these numbers of VMs in each state."""
        self._seconds += counts * lasting_s

    def vm_seconds(self, cluster: str) -> dict[str, float]:
        """Return the VM-seconds of ``cluster`` by state, without states that have none."""
        seconds = self._seconds[self._row_of[cluster]].tolist()
        return {state.value: s for state, s in zip(STATES, seconds, strict=True) if s}


class ReadyTotals:
    """Accumulates ready time from counters that restart at 0 whenever a VM is started."""

    def __init__(self, clusters: Sequence[str]) -> None:
        self._row_of = {cluster: row for row, cluster in enumerate(clusters)}
        self._ready_s = np.zeros(len(clusters))
        self._last_s = np.zeros(64)

    def add(self, *, cluster_row: Ints, number: Ints, ready_s: Floats) -> None:
        """Read the counters ``ready_s`` of VMs, by number; each VM at most once."""
        most = int(number.max(initial=0))
        if most >= len(self._last_s):
            self._last_s = grown(self._last_s, max(most + 1, 2 * len(self._last_s)))
        last_s = self._last_s[number]
        # A restarted VM loses the time that it waited between the last reading and its stop.
        more_s = np.where(ready_s >= last_s, ready_s - last_s, ready_s)
        self._ready_s += sums(cluster_row, more_s, len(self._ready_s))
        self._last_s[number] = ready_s

    def ready_s(self, cluster: str) -> float:
        """Return the vCPU-seconds for which the VMs of ``cluster`` waited for a core."""
        return float(self._ready_s[self._row_of[cluster]])
