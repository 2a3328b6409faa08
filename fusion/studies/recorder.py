"""Record of a study: the measures of hosts and VMs, and the timeline of its steps."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

import numpy as np

from fusion.arrays import Bools, Floats, sums
from fusion.base.repeatable import dot
from fusion.studies.definitions import JOULES_PER_KWH
from fusion.studies.estate import Estate
from fusion.studies.measures import HostMeter, VmMeter, mean_share
from fusion.studies.migrations import Migrations
from fusion.studies.result import Result, Steps
from fusion.studies.shares import Placed
from fusion.studies.state import State

if TYPE_CHECKING:  # most studies have no need of them
    from fusion.studies.periods import Periods

#: Values of a table ``[steps, VMs or hosts]`` that is computed at once. Larger ones would leave the
#: cache.
AT_ONCE = 1 << 15


class Recorder:
    """Measures ``hosts`` and ``vms`` while time passes. With ``utilisation``, steps have the use of
    each host.
    """

    def __init__(self, estate: Estate, *, utilisation: bool) -> None:
        self._estate, self._records_hosts = estate, utilisation
        self.hosts, self.vms = HostMeter(estate), VmMeter(estate.vms)
        #: Columns of ``Steps`` in parts, but with joules, and with all migrations so far.
        self._parts: list[tuple[Floats, ...]] = []
        self._shares = [np.zeros(0, dtype=np.float32)]

    def add_loads(
        self, placed: Placed, state: State, until_s: float, migrations: Migrations
    ) -> None:
        """Add a step for each change of a load until ``until_s``, while nothing else changes."""
        now_s, on, hosts = state.now_s, state.on, self._estate.hosts
        serving = on & (np.bincount(placed.host, minlength=hosts) > 0)
        most, moving = max(AT_ONCE // max(len(placed.host), hosts), 1), migrations.moving
        while now_s < until_s:
            edges_s, demand_mhz = placed.load.until(now_s, until_s, most)
            lasting_s = np.diff(edges_s)
            used_mhz, lack = placed.share(demand_mhz)
            joules = self.hosts.add(lasting_s, on=on, serving=serving, used_mhz=used_mhz)
            self.vms.add(lasting_s, placed.rows, demand_mhz=demand_mhz, lack=lack, migrating=moving)
            self._add(
                edges_s[:-1],
                lasting_s,
                np.full(len(lasting_s), float(np.count_nonzero(on))),
                demand_mhz.sum(axis=1),
                used_mhz.sum(axis=1),
                joules,
                np.full(len(lasting_s), float(sum(migrations.begun))),
            )
            if self._records_hosts:
                self._add_hosts(used_mhz, on)
            now_s = float(edges_s[-1])

    def add_periods(
        self, periods: Periods, edges_s: Floats, *, on: Bools, begun: Sequence[int]
    ) -> None:
        """Add the K steps between ``edges_s``. Hosts are ``on`` ``[P]`` in their periods, and
        ``begun`` ``[K]`` migrations have begun until each step.
        """
        watts, lasting_s = self.hosts.add_periods(periods, on=on), np.diff(edges_s)
        self.vms.add_periods(periods)
        self._add(
            edges_s[:-1],
            lasting_s,
            periods.totals(on.astype(np.float64)),
            periods.totals(periods.demand_mhz),
            periods.totals(periods.used_mhz),
            periods.totals(watts) * lasting_s,
            np.array(begun, dtype=np.float64),
        )
        if self._records_hosts:
            self._add_hosts(periods.table(periods.used_mhz), periods.table(on))

    def add_means(
        self, periods: Periods, begins_s: float, ends_s: float, *, on: Bools, begun: int
    ) -> None:
        """Add one step with the means of ``periods``. Hosts are ``on`` ``[H]`` all along, and
        ``begun`` migrations have begun until then.
        """
        watts, lasting_s = self.hosts.add_periods(periods, on=on[periods.host]), ends_s - begins_s
        self.vms.add_periods(periods)
        used_mhz = sums(periods.host, periods.used_mhz * periods.lasting_s, len(on)) / lasting_s
        self._add(
            np.array([begins_s]),
            np.array([lasting_s]),
            np.array([float(np.count_nonzero(on))]),
            periods.vm_demand_mhz_s.sum(keepdims=True) / lasting_s,
            used_mhz.sum(keepdims=True),
            np.array([dot(watts, periods.lasting_s)]),
            np.array([float(begun)]),
        )
        if self._records_hosts:
            self._add_hosts(used_mhz, on)

    def _add(self, *columns: Floats) -> None:
        self._parts.append(columns)

    def _add_hosts(self, used_mhz: Floats, on: Bools) -> None:
        shares = np.where(on, self.hosts.shares(used_mhz), np.nan)
        self._shares.append(shares.astype(np.float32).ravel())

    def _steps(self, kwh_per_joule: float) -> Steps:
        at_s, lasting_s, on, demand, granted, joules, begun = (
            np.concatenate(column) for column in zip(*self._parts, strict=True)
        )
        return Steps(
            at_s=at_s,
            lasting_s=lasting_s,
            hosts_on=on.astype(np.int64),
            demand_mhz=demand,
            granted_mhz=granted,
            energy_kwh=joules * kwh_per_joule,
            migrations=np.diff(begun, prepend=0.0).astype(np.int64),
            utilisation=np.concatenate(self._shares).reshape(-1, self._estate.hosts),
        )

    def result(
        self,
        state: State,
        migrations: Migrations,
        why: Mapping[int, str],
        failures: Mapping[str, int],
        pue: float,
    ) -> Result:
        """Return the result until now. ``why`` has the reasons of VMs that found no host."""
        estate, clusters = self._estate, len(self._estate.clusters)
        of_host, of_vm, sizes = estate.host_cluster, estate.vm_cluster, estate.host_sizes
        hosts, vms = self.hosts, self.vms
        kwh = hosts.joules * (pue / JOULES_PER_KWH)
        energy_kwh = sums(of_host, kwh, clusters)
        energy_kwh[of_host[~sizes.metered[estate.host_kind]]] = np.nan
        offered = sums(of_host, hosts.on_s * sizes.cpu_mhz[estate.host_kind], clusters)
        wanted = sums(of_vm, vms.demand_mhz_s, clusters)
        vcpu_mhz = estate.vm_sizes.vcpu_mhz[estate.vm_group]
        return Result(
            energy_kwh=energy_kwh,
            migrations=np.array(migrations.begun, dtype=np.int64),
            utilisation=sums(of_host, hosts.used_mhz_s, clusters) / np.where(offered, offered, 1.0),
            slatah=mean_share(hosts.full_s, hosts.serving_s, of_host, clusters),
            pdm=mean_share(vms.degraded_mhz_s, vms.demand_mhz_s, of_vm, clusters),
            ready_s=sums(of_vm, vms.unmet_mhz_s / vcpu_mhz, clusters),
            ready_share=sums(of_vm, vms.unmet_mhz_s, clusters) / np.where(wanted, wanted, 1.0),
            steps=self._steps(pue / JOULES_PER_KWH),
            vm_host=state.vm_host,
            vm_demand_mhz_s=vms.demand_mhz_s,
            vm_granted_mhz_s=vms.demand_mhz_s - vms.unmet_mhz_s,
            host_energy_kwh=kwh,
            host_on_s=hosts.on_s,
            without_room=np.array(list(why), dtype=np.int64),
            why=tuple(why.values()),
            failures=failures,
        )
