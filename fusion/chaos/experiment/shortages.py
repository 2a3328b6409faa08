"""Shortages: periods in which VMs demanded more of a resource than it had, or nearly all of it."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass, replace
from enum import StrEnum

#: Share by which two loads may differ, and still count as one level.
_ALIKE = 0.01


class Resource(StrEnum):
    """Kind of a resource. Those of CPUs count in MHz, the others in operations a second."""

    HOST_CPU = "host-cpu"
    CPU_LIMIT = "cpu-limit"  # of one VM
    ARRAY = "array"
    POOL = "pool"
    HOST_DISKS = "host-disks"  # with all local datastores of one host
    DISK_LIMIT = "disk-limit"  # of a volume of one VM

    @property
    def is_cpu(self) -> bool:
        return self in (Resource.HOST_CPU, Resource.CPU_LIMIT)


@dataclass(frozen=True, slots=True, kw_only=True)
class Pressure:
    """The load on one resource at one measurement. ``name`` is of a host, array, pool or VM."""

    resource: Resource
    name: str
    demand: float
    served: float
    #: As configured. A fault can leave less.
    capacity: float
    #: Demand of the VMs that ask for most, the largest first.
    largest: dict[str, float]
    #: Demand that was not served, for each VM that uses the resource.
    unmet: dict[str, float]
    #: Rough mean of the time that it adds to an answer; 0 if the model adds none.
    delay_s: float = 0.0

    @property
    def is_overload(self) -> bool:
        return self.served < self.demand

    def is_like(self, other: Pressure) -> bool:
        has_same_demand = math.isclose(self.demand, other.demand, rel_tol=_ALIKE)
        return has_same_demand and math.isclose(self.served, other.served, rel_tol=_ALIKE)


@dataclass(frozen=True, slots=True)
class Shortage:
    """Consecutive measurements at which one resource was overloaded, or at which it was busy.

    The ``worst`` one is the level that left most demand unmet over its time, so a short peak does
    not hide a lasting load. If all demand was met, it is the highest.
    """

    from_s: float
    to_s: float
    worst: Pressure
    worst_s: float
    #: Unmet demand times its seconds, for each VM that used the resource in this period.
    unmet_total: dict[str, float]

    @property
    def host_overload_s(self) -> float:
        """Its length if a host could not serve the CPU demand of its VMs; else 0."""
        is_of_host = self.worst.resource is Resource.HOST_CPU and self.worst.is_overload
        return self.to_s - self.from_s if is_of_host else 0.0


class _OpenShortage:
    """A shortage that the next measurement may continue."""

    def __init__(self, at_s: float, pressure: Pressure) -> None:
        self.shortage = Shortage(at_s, at_s, pressure, at_s, dict.fromkeys(pressure.unmet, 0.0))
        self._last = pressure
        self._level = pressure
        self._level_since_s = at_s
        self._worst_harm = (0.0, pressure.demand)

    def extend(self, to_s: float) -> None:
        """Let the last pressure last until ``to_s``."""
        totals = dict(self.shortage.unmet_total)
        for vm, unmet in self._last.unmet.items():
            totals[vm] = totals.get(vm, 0.0) + unmet * (to_s - self.shortage.to_s)
        self.shortage = replace(self.shortage, to_s=to_s, unmet_total=totals)
        level = self._level
        harm = (level.demand - level.served) * (to_s - self._level_since_s), level.demand
        if harm > self._worst_harm:
            self._worst_harm = harm
            self.shortage = replace(self.shortage, worst=level, worst_s=self._level_since_s)

    def add(self, at_s: float, pressure: Pressure) -> None:
        self._last = pressure
        if not pressure.is_like(self._level):
            self._level = pressure
            self._level_since_s = at_s


class ShortageLog:
    """Joins the pressures of measurements. Each one counts until the next measurement."""

    def __init__(self) -> None:
        self._ended: list[Shortage] = []
        self._open: dict[tuple[Resource, str, bool], _OpenShortage] = {}

    def record(self, at_s: float, pressures: Iterable[Pressure]) -> None:
        earlier = self._open
        for each in earlier.values():
            each.extend(at_s)
        self._open = {}
        for pressure in pressures:
            key = pressure.resource, pressure.name, pressure.is_overload
            self._open[key] = earlier.pop(key) if key in earlier else _OpenShortage(at_s, pressure)
            self._open[key].add(at_s, pressure)
        self._ended += (each.shortage for each in earlier.values())

    def shortages(self) -> tuple[Shortage, ...]:
        return (*self._ended, *(each.shortage for each in self._open.values()))
