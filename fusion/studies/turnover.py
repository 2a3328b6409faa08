"""Time in which many VMs come and go while no load changes, measured in one step.

A host's use changes only when a VM of its own comes or goes. So each host has periods of its own,
and the work grows with the number of VMs, not with that of VMs times instants.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints, sums
from fusion.hosts.compute.sharing import share_cpu
from fusion.studies.estate import NO_HOST, Estate
from fusion.studies.shares import limits_mhz


class Change(NamedTuple):
    """VMs that came to their ``hosts``, or left them."""

    at_s: float
    vms: Ints
    hosts: Ints
    came: bool


class Turnover:
    """Changes since ``begins_s``, at which VMs were on ``vm_host`` with ``demand_mhz`` ``[V]``."""

    def __init__(self, begins_s: float, vm_host: Ints, demand_mhz: Floats) -> None:
        self.begins_s, self.vm_host, self.demand_mhz = begins_s, vm_host, demand_mhz
        self.changes: list[Change] = []

    def add(self, at_s: float, vms: Ints, hosts: Ints, *, came: bool) -> None:
        """Note that ``vms`` came to ``hosts``, or left them; -1 where there was none."""
        there = hosts >= 0
        self.changes.append(Change(at_s, vms[there], hosts[there], came))

    def stays(self, ends_s: float) -> Stays:
        """Return where VMs were until ``ends_s``."""
        first = np.flatnonzero(self.vm_host >= 0)
        came = [each for each in self.changes if each.came]
        vms = np.concatenate([first, *(each.vms for each in came)])
        host = np.concatenate([self.vm_host[first], *(each.hosts for each in came)])
        counts = [len(first), *(len(each.vms) for each in came)]
        from_s = np.repeat([self.begins_s, *(each.at_s for each in came)], counts)
        left = [each for each in self.changes if not each.came]
        left_s = np.full(len(self.vm_host), ends_s)
        for each in left:
            left_s[each.vms] = each.at_s
        return Stays(vms, host, from_s, left_s[vms])


class Stays(NamedTuple):
    """Stays of VMs on hosts, one entry for each VM."""

    vm: Ints
    host: Ints
    from_s: Floats
    until_s: Floats


class Periods(NamedTuple):
    """Periods ``[P]`` in which the VMs of a ``host`` stay the same, and their use of it.

    ``vm_demand_mhz_s`` and ``vm_unmet_mhz_s`` ``[V]`` are sums over all periods.
    """

    host: Ints
    lasting_s: Floats
    used_mhz: Floats
    vms: Ints
    vm_demand_mhz_s: Floats
    vm_unmet_mhz_s: Floats


def periods(estate: Estate, capacity_mhz: Floats, turnover: Turnover, ends_s: float) -> Periods:
    """Return the periods of all hosts from the beginning of ``turnover`` until ``ends_s``."""
    stays, begins_s = turnover.stays(ends_s), turnover.begins_s
    apart_s = 2 * (ends_s - begins_s) + 1

    def key(host: Ints, at_s: Floats) -> Floats:
        """Return a number that rises with the host, and with the time on one host."""
        keys: Floats = host * apart_s + (at_s - begins_s)
        return keys

    changes = [each for each in turnover.changes if begins_s < each.at_s < ends_s]
    counts = [len(each.hosts) for each in changes]
    host = np.concatenate([np.arange(estate.hosts), *(each.hosts for each in changes)])
    at_s = np.repeat([begins_s, *(each.at_s for each in changes)], [estate.hosts, *counts])
    keys = key(host, at_s)
    order = np.argsort(keys, kind="stable")
    keys, host, at_s = keys[order], host[order], at_s[order]
    next_s = np.append(at_s[1:], ends_s)
    lasting_s = np.where(np.append(host[1:], NO_HOST) == host, next_s, ends_s) - at_s

    # Each stay covers the periods of its host from the first to before the last.
    first = keys.searchsorted(key(stays.host, stays.from_s))
    covered = np.maximum(keys.searchsorted(key(stays.host, stays.until_s)) - first, 0)
    stay = np.repeat(np.arange(len(first)), covered)
    period = np.arange(len(stay)) - np.repeat(np.cumsum(covered) - covered - first, covered)

    demand_mhz, group = turnover.demand_mhz[stays.vm], estate.vm_group[stays.vm]
    most_mhz = limits_mhz(estate, group, stays.host)
    ceiling = demand_mhz if most_mhz is None else np.minimum(demand_mhz, most_mhz)
    granted_mhz = ceiling[stay]
    used_mhz = sums(period, granted_mhz, len(host))
    contended = used_mhz > capacity_mhz[host]
    if contended.any():
        number = np.cumsum(contended) - 1
        places = np.flatnonzero(contended[period])
        sizes, sharers = estate.vm_sizes, group[stay[places]]
        sharing = share_cpu(
            capacity_mhz[host[contended]],
            number[period[places]],
            demand_mhz=granted_mhz[places],
            limit_mhz=None,
            reservation_mhz=sizes.reservation_mhz[sharers],
            shares=sizes.shares[sharers],
        )
        used_mhz[contended], granted_mhz[places] = sharing.used_mhz, sharing.granted_mhz
    wanted_mhz, passed_s, vm = demand_mhz[stay], lasting_s[period], stays.vm[stay]
    return Periods(
        host=host,
        lasting_s=lasting_s,
        used_mhz=used_mhz,
        vms=np.bincount(period, minlength=len(host)),
        vm_demand_mhz_s=sums(vm, wanted_mhz * passed_s, estate.vms),
        vm_unmet_mhz_s=sums(vm, (wanted_mhz - granted_mhz) * passed_s, estate.vms),
    )
