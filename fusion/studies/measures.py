"""Measures of a study, accumulated on columns. ``fusion.studies.fleet_measures`` has the
definitions.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from fusion.arrays import Bools, Floats, Ints, every, sums
from fusion.base.repeatable import dot
from fusion.studies.definitions import DEGRADED_SHARE, ROUNDING
from fusion.studies.estate import Estate
from fusion.studies.shares import Lack

if TYPE_CHECKING:  # most studies have no need of it
    from fusion.studies.periods import Periods


class PowerCurves:
    """Power draw of hosts by their load, interpolated between the points of each kind's curve."""

    def __init__(self, watts: Floats, host_kind: Ints) -> None:
        self._parts = watts.shape[1] - 1
        # Every point begins a segment, also the last, so that full hosts need no special case. A
        # rounded load can be just above 1.
        self._watts = watts.ravel()
        self._rise = np.diff(watts, axis=1, append=watts[:, -1:]).ravel()
        self._first = host_kind * watts.shape[1]

    def watts(self, load: Floats, host: Ints | None = None) -> Floats:
        """Return the draw of hosts that are on, at ``load`` ``[…, H]`` from 0 to 1, or that of the
        hosts in ``host`` alone.
        """
        place: Floats = load * self._parts
        below = place.astype(np.int64)
        place -= below
        below += self._first if host is None else self._first[host]
        place *= self._rise.take(below)
        place += self._watts.take(below)
        return place


class HostMeter:
    """Accumulates the measures of H hosts."""

    def __init__(self, estate: Estate) -> None:
        sizes, kind = estate.host_sizes, estate.host_kind
        self._metered = bool(sizes.metered.any())
        self._power = PowerCurves(sizes.watts, kind)
        usable = sizes.cpu_mhz > 0
        self._full_mhz = np.where(usable, sizes.cpu_mhz * (1 - ROUNDING), np.inf)[kind]
        self._per_mhz = np.divide(1.0, sizes.cpu_mhz, out=np.zeros(len(usable)), where=usable)[kind]
        self.joules = np.zeros(estate.hosts)
        self.used_mhz_s = np.zeros(estate.hosts)
        self.on_s = np.zeros(estate.hosts)
        self.serving_s = np.zeros(estate.hosts)
        self.full_s = np.zeros(estate.hosts)

    def shares(self, used_mhz: Floats) -> Floats:
        """Return the use of hosts ``[…, H]`` as shares of their processors."""
        return used_mhz * self._per_mhz

    def add(self, lasting_s: Floats, *, on: Bools, serving: Bools, used_mhz: Floats) -> Floats:
        """Let times ``[K]`` pass with ``used_mhz`` ``[K, H]``, and return the joules ``[K]`` of all
        hosts.
        """
        joules = np.zeros(len(lasting_s))
        if self._metered:
            watts = self._power.watts(used_mhz * self._per_mhz)
            if not every(on):
                watts *= on
            joules = watts.sum(axis=1) * lasting_s
            self.joules += dot(lasting_s, watts)
        self.used_mhz_s += dot(lasting_s, used_mhz)
        passed_s = float(lasting_s.sum())
        self.on_s += on * passed_s
        self.serving_s += serving * passed_s
        full = used_mhz >= self._full_mhz
        if np.count_nonzero(full):
            self.full_s += dot(lasting_s, full) * serving
        return joules

    def add_periods(self, periods: Periods, *, on: Bools) -> Floats:
        """Let a time pass in which each host has periods of its own, and is ``on`` ``[P]`` or not.
        Return the watts ``[P]`` of each period.
        """
        host, on_s, hosts = periods.host, periods.lasting_s * on, len(self.joules)
        watts = np.zeros(len(host))
        if self._metered:
            watts = self._power.watts(periods.used_mhz * self._per_mhz[host], host) * on
            self.joules += sums(host, watts * on_s, hosts)
        self.used_mhz_s += sums(host, periods.used_mhz * periods.lasting_s, hosts)
        self.on_s += sums(host, on_s, hosts)
        serving_s = on_s * (periods.vms > 0)
        self.serving_s += sums(host, serving_s, hosts)
        full = periods.used_mhz >= self._full_mhz[host]
        self.full_s += sums(host, serving_s * full, hosts)
        return watts


class VmMeter:
    """Accumulates what V VMs demand, and what they do not get."""

    def __init__(self, vms: int) -> None:
        self.demand_mhz_s = np.zeros(vms)
        self.unmet_mhz_s = np.zeros(vms)
        self.degraded_mhz_s = np.zeros(vms)

    def add(
        self,
        lasting_s: Floats,
        rows: Ints | None,
        *,
        demand_mhz: Floats,
        lack: Lack | None,
        migrating: Ints,
    ) -> None:
        """Let times ``[K]`` pass with ``demand_mhz`` ``[K, N]`` of the VMs in ``rows`` (``None``:
        all). Those that are ``migrating`` lose a part of their processor time.
        """
        demand_mhz_s = dot(lasting_s, demand_mhz)
        if lack is not None:
            unmet_mhz_s = lack.unmet_mhz * lasting_s[lack.step]
            np.add.at(self.unmet_mhz_s, lack.vm if rows is None else rows[lack.vm], unmet_mhz_s)
        if rows is None:
            self.demand_mhz_s += demand_mhz_s
        else:
            self.demand_mhz_s[rows] += demand_mhz_s
        if migrating.size:
            place = migrating
            if rows is not None:  # a VM that leaves a host which is still booting has no row
                place = rows.searchsorted(migrating)
                has_row = place < rows.searchsorted(migrating, "right")
                migrating, place = migrating[has_row], place[has_row]
            granted_mhz_s = demand_mhz_s[place]
            if lack is not None:
                lacking = np.bincount(lack.vm, unmet_mhz_s, len(demand_mhz_s))
                granted_mhz_s -= lacking[place]
            self.degraded_mhz_s[migrating] += DEGRADED_SHARE * granted_mhz_s

    def add_periods(self, periods: Periods) -> None:
        """Let a time pass in which each host has periods of its own."""
        self.demand_mhz_s += periods.vm_demand_mhz_s
        self.unmet_mhz_s += periods.vm_unmet_mhz_s
        self.degraded_mhz_s += DEGRADED_SHARE * periods.vm_migrating_mhz_s


def mean_share(part: Floats, whole: Floats, group: Ints, groups: int) -> Floats:
    """Return for each group the mean of ``part`` / ``whole`` over its rows with a ``whole``."""
    rows = np.flatnonzero(whole > 0)
    count = np.bincount(group[rows], minlength=groups)
    mean: Floats = sums(group[rows], part[rows] / whole[rows], groups) / np.maximum(count, 1)
    return mean
