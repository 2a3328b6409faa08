"""Steps of a study by the rules of CloudSim, and its result."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Floats, Ints
from fusion.studies.decisions.cloudsim.cluster import STEP_S, Cluster
from fusion.studies.definitions import JOULES_PER_KWH
from fusion.studies.estate import NO_HOST, Estate
from fusion.studies.result import Result, Steps

_WHY_NONE = "no host has room for its memory and its full demand"


@dataclass(frozen=True, slots=True)
class Part:
    """Cluster with the rows of its hosts and VMs in the estate."""

    cluster: Cluster
    hosts: Ints
    vms: Ints


@dataclass(slots=True)
class StepColumns:
    """Columns of ``Steps`` in the making; ``joules`` are totals at the beginning of each step."""

    parts: Sequence[Part]
    records_hosts: bool
    at_s: list[float] = field(default_factory=list)
    hosts_on: list[int] = field(default_factory=list)
    demand_mhz: list[float] = field(default_factory=list)
    granted_mhz: list[float] = field(default_factory=list)
    joules: list[float] = field(default_factory=list)
    migrations: list[int] = field(default_factory=list)
    utilisation: list[NDArray[np.float32]] = field(default_factory=list)

    def begin_step(self, at_s: float, migrations: int) -> None:
        self.at_s.append(at_s)
        self.migrations.append(migrations)
        self.joules.append(self._joules())

    def end_step(self) -> None:
        """Record the state after all migrations of the step."""
        clusters = [part.cluster for part in self.parts]
        self.hosts_on.append(sum(int(np.count_nonzero(each.load)) for each in clusters))
        self.demand_mhz.append(sum(float(each.wanted_mhz.sum()) for each in clusters))
        self.granted_mhz.append(sum(float(each.used_mhz.sum()) for each in clusters))
        if self.records_hosts:
            load = self._of_hosts([each.load for each in clusters])
            self.utilisation.append(np.where(load > 0, load, np.nan).astype(np.float32))

    def result(self, estate: Estate, pue: float) -> Result:
        """Return the measures so far."""
        clusters = [part.cluster for part in self.parts]
        vm_host = np.full(estate.vms, NO_HOST)
        for part in self.parts:
            placed = part.cluster.host != NO_HOST
            vm_host[part.vms[placed]] = part.hosts[part.cluster.host[placed]]
        demand_mhz_s = self._of_vms([each.demand_mhz_s for each in clusters])
        granted_mhz_s = self._of_vms([each.granted_mhz_s for each in clusters])
        kwh = self._of_hosts([each.joules for each in clusters]) * (pue / JOULES_PER_KWH)
        without = np.sort(np.concatenate([part.vms[part.cluster.homeless] for part in self.parts]))
        steps = Steps(
            at_s=np.array(self.at_s),
            lasting_s=np.full(len(self.at_s), STEP_S),
            hosts_on=np.array(self.hosts_on, dtype=np.int64),
            demand_mhz=np.array(self.demand_mhz),
            granted_mhz=np.array(self.granted_mhz),
            energy_kwh=np.diff([*self.joules, self._joules()]) * (pue / JOULES_PER_KWH),
            migrations=np.array(self.migrations, dtype=np.int64),
            utilisation=np.array(self.utilisation, dtype=np.float32).reshape(-1, estate.hosts),
        )
        return Result(
            energy_kwh=np.array([kwh[part.hosts].sum() for part in self.parts]),
            migrations=np.array([each.migrations for each in clusters], dtype=np.int64),
            utilisation=_shares((each.used_mhz_s, each.offered_mhz_s) for each in clusters),
            slatah=_shares((each.lacking_s.sum(), each.on_s.sum()) for each in clusters),
            pdm=_shares((each.degraded_mhz_s.sum(), each.demand_mhz_s.sum()) for each in clusters),
            ready_s=np.array([each.ready_s for each in clusters]),
            ready_share=_shares(
                ((each.demand_mhz_s - each.granted_mhz_s).sum(), each.demand_mhz_s.sum())
                for each in clusters
            ),
            steps=steps,
            vm_host=vm_host,
            vm_demand_mhz_s=demand_mhz_s,
            vm_granted_mhz_s=granted_mhz_s,
            host_energy_kwh=kwh,
            host_on_s=self._of_hosts([each.on_s for each in clusters]),
            without_room=without,
            why=(_WHY_NONE,) * len(without),
        )

    def _joules(self) -> float:
        return sum(float(part.cluster.joules.sum()) for part in self.parts)

    def _of_hosts(self, columns: Sequence[Floats]) -> Floats:
        return _merged([part.hosts for part in self.parts], columns)

    def _of_vms(self, columns: Sequence[Floats]) -> Floats:
        return _merged([part.vms for part in self.parts], columns)


def _merged(rows: Sequence[Ints], columns: Sequence[Floats]) -> Floats:
    """Return the column of the estate, of which each cluster has the given ``rows``."""
    merged = np.zeros(sum(map(len, rows)))
    for places, column in zip(rows, columns, strict=True):
        merged[places] = column
    return merged


def _shares(pairs: Iterable[tuple[float, float]]) -> Floats:
    return np.array([part / whole if whole else 0.0 for part, whole in pairs])
