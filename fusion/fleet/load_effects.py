"""Guests whose response times depend on CPU loads, so that a simulation may not skip a peak.

The code that gives guests their shares and their speed runs once with each VM at its least load,
and once at its greatest. Delays rise with the load, so all other times lie between the two. That
covers schedulers, hyper-threads, NUMA nodes and whatever else enters ``GuestPaces``.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, places
from fusion.fleet.domains import Domains
from fusion.fleet.numa import FleetNuma
from fusion.fleet.paces import FleetPaces

#: Share of its time, and further time, by which loads may change an answer without mattering. Both
#: are far below the error that experiments state for latencies.
NEGLIGIBLE_SHARE = 0.05
NEGLIGIBLE_S = 0.0001


class _AffectedVms(NamedTuple):
    """Names of the VMs on which the loads of their hosts have an effect."""

    #: Their answers take longer at some loads.
    delayed: list[str]
    #: They get more CPU time at some loads, and then write their memory faster.
    busier: list[str]


class AwaitedVms(NamedTuple):
    """Names of the VMs for whose output someone waits."""

    #: They answer clients.
    asked: Collection[str]
    #: Their output waits for checkpoints of their memory.
    protected: Collection[str] = ()


class FleetLoadEffects:
    """Compares the guests of a fleet at the bounds of their loads, once after each change."""

    def __init__(self, domains: Domains, paces: FleetPaces, numa: FleetNuma) -> None:
        self._domains = domains
        self._paces = paces
        self._numa = numa
        self._affected = _AffectedVms([], [])
        self._changes: tuple[int, int] | None = None  # for which ``_affected`` was computed

    def why_answers_vary(self, awaited: AwaitedVms | None) -> str:
        """Return a clause on a VM whose answers follow the loads; empty if there is none."""
        awaited = awaited or self._all_vms()
        if self._paces and awaited.asked:
            delayed = (vm for vm in self._affected_vms().delayed if vm in awaited.asked)
            if vm := next(delayed, ""):
                return f"changing CPU loads affect VM {vm}'s response times"
        if awaited.protected:
            busier = (vm for vm in self._affected_vms().busier if vm in awaited.protected)
            if vm := next(busier, ""):
                return f"VM {vm}'s checkpoints vary with CPU load"
        return ""

    def _all_vms(self) -> AwaitedVms:
        specs = self._domains.specs.values()
        protected = {spec.name for spec in specs if spec.fault_tolerance is not None}
        return AwaitedVms({spec.name for spec in specs}, protected)

    def _affected_vms(self) -> _AffectedVms:
        domains = self._domains
        changes = domains.revision, domains.processors.changes
        if changes != self._changes:
            self._changes, self._affected = changes, self._compare()
        return self._affected

    def _compare(self) -> _AffectedVms:
        domains = self._domains
        bounds = list(domains.processors.at_bounds(domains.now_s))
        (_, idle), (_, busy) = bounds
        may_move = np.zeros(len(domains.names), np.bool_)
        for vms in (idle, busy) if self._numa else ():
            may_move[self._numa.may_move(vms)] = True
            vms.stalls = self._numa.stalls_of(vms)
        quick, slow = (self._paces.of(processors, vms) for processors, vms in bounds)

        varies = idle.demand_mhz != busy.demand_mhz
        host_varies = np.isin(busy.host_row, busy.host_row[varies])
        is_delayed = (
            (np.abs(quick.speed / slow.speed - 1.0) > NEGLIGIBLE_SHARE)
            | (np.abs(slow.wake_s - quick.wake_s) > NEGLIGIBLE_S)
            | (may_move[busy.host_row] & host_varies)
        )
        is_busier = varies | ~np.isclose(idle.used_mhz, busy.used_mhz)
        return _AffectedVms(self._names(is_delayed), self._names(is_busier))

    def _names(self, chosen: Bools) -> list[str]:
        vms, rows = self._domains.vms, places(chosen)
        keys = zip(vms.host_row[rows].tolist(), vms.number[rows].tolist(), strict=True)
        return [self._domains.specs[key].name for key in keys]
