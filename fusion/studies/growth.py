"""Growth of clusters: months until their VMs no longer fit."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from math import ceil, floor, inf, log
from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.studies.capacity.bisection import last
from fusion.studies.capacity.fewest import FewestHosts as Search
from fusion.studies.capacity.limits import VCPUS_PER_CORE
from fusion.studies.capacity.pools import SizedPool
from fusion.studies.capacity.table import Table
from fusion.studies.capacity.units import NOWHERE, Units, sizes

#: Months that are studied. Nobody plans hosts for longer.
MOST_MONTHS = 120

#: Months after which numbers of hosts are told.
_LATER = 12, 24, 36

#: Resources that are told by themselves. Others, such as rules, decide for some VMs alone.
RESOURCES = "memory", "processors", VCPUS_PER_CORE

#: Steps of this share of all VMs meet large and small ones equally often, whatever their number.
_GOLDEN = (5**0.5 - 1) / 2

_ROUNDING = 1e-9


@dataclass(frozen=True, slots=True)
class Runway:
    """Capacity runway: the ``months`` until VMs no longer fit, and the ``limit`` that they hit.

    ``resources`` has the months after which each of them alone would be used up. ``None`` is longer
    than ``MOST_MONTHS``.
    """

    months: int | None
    limit: str
    resources: Mapping[str, int | None]


@dataclass(frozen=True, slots=True)
class FullWhen:
    """Runway of a cluster: ``now``, and if any one of its hosts may fail, or the number of them
    that was asked for.
    """

    cluster: str
    now: Runway
    after_a_failure: Runway


class Fullness(NamedTuple):
    """``share`` in use of a datastore, with its ``name`` in answers. Data grows ``steadily``, but
    thick volumes and swap files come with whole VMs.
    """

    share: float
    name: str
    steadily: bool


def storage_runway(stores: Iterable[Fullness], monthly: float, vms: int = 0) -> Runway:
    """Return when the first of ``stores`` is full, in a cluster with so many ``vms``."""
    found = (
        Runway(months, each.name, {"storage": months})
        for each in sorted(stores, reverse=True)
        if each.share
        and (months := _months(1 / each.share, monthly, 0 if each.steadily else vms)) is not None
    )
    return min(found, key=lambda each: each.months or 0, default=Runway(None, "nothing", {}))


def _months(factor: float, monthly: float, vms: int) -> int | None:
    """Return the months until a growth by more than ``factor``, in whole ``vms`` unless 0."""
    if factor < 1:
        return 0
    if vms:
        too_many = (floor(vms * factor + _ROUNDING) + 1) / vms
        months = ceil(log(too_many) / log(1 + monthly) - _ROUNDING)
    else:
        months = floor(log(factor) / log(1 + monthly) + _ROUNDING) + 1
    return months if months <= MOST_MONTHS else None


def soonest_first(found: Sequence[FullWhen], tolerated: int | None) -> Sequence[FullWhen]:
    """Return clusters in the order in which they are full, if so many hosts may fail."""

    def months(each: FullWhen) -> float:
        runway = each.after_a_failure if tolerated else each.now
        return inf if runway.months is None else runway.months

    return sorted(found, key=months)


class Later(NamedTuple):
    """Numbers of hosts that are enough later: for all VMs, and also if some hosts fail."""

    enough: int | None
    if_hosts_fail: int | None


def later_with_pool(
    later: Mapping[int, Later], pool: SizedPool, share: float, monthly: float, losses: int
) -> dict[int, Later]:
    """Return numbers that include a ``share`` of the hosts of a pool, whose data grows too."""

    def hosts(for_vms: int | None, month: int, losses: int) -> int | None:
        grown = replace(pool.only(()), used_bytes=int(pool.used_bytes * (1 + monthly) ** month))
        count = grown.further_hosts(losses)
        return None if count is None or for_vms is None else max(for_vms, ceil(count * share))

    return {
        month: Later(hosts(each.enough, month, 0), hosts(each.if_hosts_fail, month, losses))
        for month, each in (later or dict.fromkeys(_LATER, Later(0, 0))).items()
    }


def shown_months(months: int | None) -> str:
    """Return a number of months for a table."""
    return f"> {MOST_MONTHS}" if months is None else f"{months}"


class GrowingCluster:
    """Cluster whose number of VMs grows by a share ``monthly``.

    ``known`` has its hosts and its VMs, which may be on any of them. Further VMs have the needs of
    present ones, and the hosts on which these may run, but no rules of their own. ``admits``
    returns whether so many more may start.
    """

    def __init__(self, known: Table, monthly: float, admits: Callable[[int], bool]) -> None:
        self._known, self._monthly, self._admits = known, monthly, admits
        standby = np.array([each.is_standby for each in known.members], dtype=np.bool_)
        self._count = int((~standby).sum())  # the standbys are last
        pair = known.units.pair
        of_pair = {int(pair[place]): place for place in np.flatnonzero(standby).tolist()}
        self._standby_of = np.array(
            [of_pair.get(each, NOWHERE) for each in pair[: self._count].tolist()], dtype=np.int64
        )

    def runway(self, losses: int, stores: Iterable[Fullness]) -> Runway:
        """Return when the cluster is full if any ``losses`` of its hosts may fail at once."""
        storage = storage_runway(stores, self._monthly, self._count)
        resources = {**self._resources(losses), **storage.resources}
        full_storage = inf if storage.months is None else storage.months
        known = [months for months in resources.values() if months is not None]
        most = min([MOST_MONTHS, *(months + 2 for months in known)])

        def holds(month: int) -> bool:
            if month >= full_storage:
                return False
            return self._admits(self._more(month)) and self._fit(month, losses)

        fits = last(holds, most) if holds(0) else -1
        if fits >= MOST_MONTHS:
            return Runway(None, "", resources)
        month = fits + 1
        return Runway(
            month, storage.limit if month >= full_storage else self._limit(month), resources
        )

    def fewest_hosts(self, losses: int, voters: int = 0) -> dict[int, Later]:
        """Return how few hosts like the present ones, which are alike, are enough after months of
        growth, also if any ``losses`` of them fail, for which the quorum needs ``voters``.
        """
        found = {}
        for month in _LATER if self._count else ():
            units, room = self._units(self._more(month)), self._known.room[:1]
            share = float((units.needs.sum(axis=0) / np.maximum(room[0], _ROUNDING)).max())
            alike = np.zeros(max(ceil(1.2 * share) + 4 + losses, voters), dtype=np.int64)
            search = Search(units.on(alike), room[alike])
            found[month] = Later(search.enough().hosts, search.tolerating(losses, voters).hosts)
        return found

    def _limit(self, month: int) -> str:
        """Return what is short on hosts after so many months."""
        more = self._more(month)
        if not self._admits(more):
            return "admission control"
        return replace(self._known, units=self._units(more)).scarcest()

    def _fit(self, month: int, losses: int) -> bool:
        units = self._units(self._more(month))
        if (
            len(units) == self._count + self._more(month)
            and (self._total(losses) < units.needs.sum(axis=0)).any()
        ):
            return False
        return Search(units, self._known.room).all_hold(losses)

    def _more(self, month: int) -> int:
        """Return the number of further VMs after so many months."""
        return floor(self._count * ((1 + self._monthly) ** month - 1) + _ROUNDING)

    def _resources(self, losses: int) -> dict[str, int | None]:
        """Return the months after which all hosts together have too little of each resource."""
        total, needs = self._total(losses), self._known.units.needs.sum(axis=0)
        factors: dict[str, float] = {}
        for name, has, need in zip(self._known.resources, total, needs, strict=True):
            if name in RESOURCES and need > 0:
                factors[name] = min(factors.get(name, inf), float(has / need))
        return {
            name: _months(factors[name], self._monthly, self._count)
            for name in RESOURCES
            if name in factors
        }

    def _total(self, losses: int) -> Floats:
        """Return what all hosts have together without those that have most."""
        left = np.sort(self._known.room, axis=0)[: max(len(self._known.room) - losses, 0)]
        total: Floats = left.sum(axis=0)
        return total

    @cached_property
    def _order(self) -> Ints:
        """VMs by their size."""
        needs = self._known.units.needs[: self._count]
        order: Ints = np.argsort(sizes(needs, self._known.room), kind="stable")
        return order

    def _units(self, more: int) -> Units:
        """Return the units of all VMs, and of so many more."""
        place = np.arange(1, more + 1) * _GOLDEN % 1 * self._count
        picked = self._order[place.astype(np.int64)]
        standbys = self._standby_of[picked]
        return self._known.with_copies(np.concatenate([picked, standbys[standbys != NOWHERE]]))
