"""Steps in which VMs change their hosts while no load changes, measured together.

A host's use changes only when a VM of its own comes, goes or begins to migrate. So each host has
periods of its own, and the work grows with the changes, not with VMs times steps. The result is
that of measuring all VMs in each step, but for the rounding of sums.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Floats, Ints, places, some, sums
from fusion.hosts.compute.sharing import share_cpu
from fusion.studies.estate import Estate
from fusion.studies.shares import limits_mhz


class Stays(NamedTuple):
    """Stays ``[N]`` of VMs on hosts during the K steps between ``edges_s`` ``[K + 1]``.

    Each lasts from step ``first`` to before step ``end``. From step ``migrates`` on, which is
    ``end`` for a VM that does not migrate, compression takes ``packing_mhz`` from the host.
    """

    edges_s: Floats
    vm: Ints
    host: Ints
    first: Ints
    end: Ints
    migrates: Ints
    packing_mhz: Floats


class Periods(NamedTuple):
    """Periods ``[P]`` in which nothing changes on a ``host``, from step ``first`` to before step
    ``end``, in the order of hosts and time; the demand, the use and the number of its VMs.

    The columns ``[V]`` of VMs are sums over all periods; ``vm_migrating_mhz_s`` is what they got
    while they migrated.
    """

    host: Ints
    first: Ints
    end: Ints
    lasting_s: Floats
    demand_mhz: Floats
    used_mhz: Floats
    vms: Ints
    vm_demand_mhz_s: Floats
    vm_unmet_mhz_s: Floats
    vm_migrating_mhz_s: Floats

    def totals(self, values: Floats) -> Floats:
        """Return the sum of ``values`` ``[P]`` over all hosts in each step ``[K]``."""
        edges = int(self.end[-1]) + 1
        return np.cumsum(sums(self.first, values, edges) - sums(self.end, values, edges))[:-1]

    def table[Scalar: np.generic](self, values: NDArray[Scalar]) -> NDArray[Scalar]:
        """Return ``values`` ``[P]`` for each step and host ``[K, H]``."""
        return np.repeat(values, self.end - self.first).reshape(-1, self.end[-1]).T


def periods(estate: Estate, stays: Stays, demand_mhz: Floats) -> Periods:
    """Return the periods of all hosts, while VMs have ``demand_mhz`` ``[V]``."""
    edges_s, steps = stays.edges_s, len(stays.edges_s) - 1
    keys, (firsts, ends, migrates) = _numbered(stays, estate.hosts)
    host, first = np.divmod(keys, steps)
    end = np.append(keys[1:], estate.hosts * steps) - host * steps
    lasting_s = edges_s[end] - edges_s[first]

    stay, period = _covered(migrates, ends)
    packing_mhz = sums(period, stays.packing_mhz[stay], len(keys))
    capacity_mhz = np.maximum(estate.host_sizes.cpu_mhz[estate.host_kind[host]] - packing_mhz, 0.0)

    wanted_mhz, group = demand_mhz[stays.vm], estate.vm_group[stays.vm]
    most_mhz = limits_mhz(estate, group, stays.host)
    ceiling = wanted_mhz if most_mhz is None else np.minimum(wanted_mhz, most_mhz)
    ends_s = edges_s[stays.end]
    stays_s = ends_s - edges_s[stays.first]
    unmet_mhz_s = (wanted_mhz - ceiling) * stays_s
    migrating_mhz_s = ceiling * (ends_s - edges_s[stays.migrates])

    stay, period = _covered(firsts, ends)
    used_mhz = sums(period, ceiling[stay], len(keys))
    asked_mhz = used_mhz.copy() if most_mhz is None else sums(period, wanted_mhz[stay], len(keys))
    vms = np.bincount(period, minlength=len(keys))
    contended = used_mhz > capacity_mhz
    if some(contended):
        rows = places(contended[period])
        stay, period = stay[rows], period[rows]
        sharing = share_cpu(
            capacity_mhz[contended],
            (np.cumsum(contended) - 1)[period],
            demand_mhz=ceiling[stay],
            limit_mhz=None,
            reservation_mhz=estate.vm_sizes.reservation_mhz[group[stay]],
            shares=estate.vm_sizes.shares[group[stay]],
        )
        used_mhz[contended] = sharing.used_mhz
        lack_mhz_s = (ceiling[stay] - sharing.granted_mhz) * lasting_s[period]
        unmet_mhz_s += sums(stay, lack_mhz_s, len(ceiling))
        migrating_mhz_s -= sums(stay, lack_mhz_s * (period >= migrates[stay]), len(ceiling))
    return Periods(
        host=host,
        first=first,
        end=end,
        lasting_s=lasting_s,
        demand_mhz=asked_mhz,
        used_mhz=used_mhz,
        vms=vms,
        vm_demand_mhz_s=sums(stays.vm, wanted_mhz * stays_s, estate.vms),
        vm_unmet_mhz_s=sums(stays.vm, unmet_mhz_s, estate.vms),
        vm_migrating_mhz_s=sums(stays.vm, np.maximum(migrating_mhz_s, 0.0), estate.vms),
    )


def _numbered(stays: Stays, hosts: int) -> tuple[Ints, Ints]:
    """Return host × K + first step for each period ``[P]``, and the periods ``[3, N]`` that begin
    at the steps ``first``, ``end`` and ``migrates`` of each stay.
    """
    steps = len(stays.edges_s) - 1
    step = np.array([stays.first, stays.end, stays.migrates])
    within = (step > 0) & (step < steps)
    changes, starts = (stays.host * steps + step)[within], np.arange(hosts + 1) * steps
    keys = np.sort(np.concatenate([starts[:-1], changes]))
    keys = keys[np.diff(keys, prepend=-1) > 0]
    # Most VMs stay from their host's first period until the first one of the next host.
    period = keys.searchsorted(starts)[stays.host + (step == steps)]
    period[within] = keys.searchsorted(changes)
    return keys, period


def _covered(first: Ints, end: Ints) -> tuple[Ints, Ints]:
    """Return each pair of a stay and one of its periods, from ``first`` to before ``end``."""
    count = end - first
    stay = np.repeat(np.arange(len(first)), count)
    return stay, np.arange(len(stay)) + (end - np.cumsum(count))[stay]
