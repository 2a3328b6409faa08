"""Invariant: the measurement of services misses no outage that the world knows of."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import compress

import numpy as np

from cluster.roles.vrm.services.watch import ServiceWatch
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.scene import HostProcess, Instances
from fusion.availability.services.clients import frequent
from fusion.availability.services.states import State
from fusion.fleet.view import STATES
from fusion.settings.services import ServiceGroup, in_order, vms_of
from fusion.spec import Datacenter
from fusion.vms.states import VmState

#: States in which a guest certainly gives no answer.
_SILENT = (VmState.STARTING, VmState.PAUSED, VmState.STOPPED, VmState.HIBERNATED)
#: Whether a guest may answer, by the code of its state in views.
_EXECUTES = np.array([state not in _SILENT for state in STATES])


@dataclass(slots=True)
class _Account:
    """Lower bound on the lost and unmeasured time of a service, up to the report of ``until_s``."""

    least_s: float
    until_s: float


class _ExecutingGuests:
    """Guests that execute on hosts which answer. Only hosts with other instances are read anew."""

    def __init__(self) -> None:
        #: Instances of each process when it was read; None if it did not answer.
        self._read: dict[HostProcess, Instances | None] = {}
        self._names: dict[HostProcess, set[str]] = {}
        #: Number of processes that execute each guest; a migration or a second site makes it two.
        self._count = Counter[str]()

    def __contains__(self, vm: str) -> bool:
        return self._count[vm] > 0

    def update(self, processes: Iterable[HostProcess]) -> set[str]:
        """Return the guests that have begun or ceased to execute in any of ``processes``."""
        changed: set[str] = set()
        for process in processes:
            held = process.held if process.answers else None
            if held is self._read.get(process):
                continue
            self._read[process] = held
            before = self._names.get(process, set())
            now = self._names[process] = _executing(process)
            self._count.update(now - before)
            self._count.subtract(before - now)
            changed |= now ^ before
        return changed


def _executing(process: HostProcess) -> set[str]:
    if not process.answers or process.view is None:
        return set()
    vms = process.view.vms
    return set(compress(vms.names, _EXECUTES[vms.state].tolist()))


class ServiceMeasurements(Invariant):
    """While a needed group has too few guests that execute, its service is not up, and that time
    counts as lost or as unmeasured. Only the time that requests need to fail is excused.
    """

    name = "outages of services are measured"

    def __init__(self) -> None:
        self._guests = _ExecutingGuests()
        self._missing_s: dict[str, float] = {}  # since when guests do not execute
        self._has_searched = False
        #: Since when services lack guests; empty if that must be derived from ``_missing_s`` anew.
        self._starved_s: dict[str, float] = {}
        self._accounts: dict[str, _Account] = {}
        #: The guests of all sites at the last search; None forces the next search.
        self._seen: object = None
        #: Instant of the last measurement that was checked.
        self._measured_s = -math.inf

    def applies(self, datacenter: Datacenter) -> bool:
        self._services = in_order(datacenter.services)
        self._vms = frozenset(vms_of(self._services))
        self._slack_s = _slack_s(datacenter) if self._services else 0.0
        return bool(self._services)

    def check(self, scene: Scene, report: Report) -> None:
        sites = [site for site in (scene, scene.other) if site is not None]
        if (seen := [site.instances for site in sites]) != self._seen:
            self._seen = seen
            if self._missing_s or scene.regular:
                self._find_missing(sites)
            else:  # a later beginning only lowers the bound, and most changes need no search
                self._seen = None
        if not (scene.regular and scene.vrm_up and scene.facts is not None):
            return
        watch = scene.facts.part(ServiceWatch)
        if watch.known and watch.measured_s > self._measured_s:
            self._measured_s = watch.measured_s
            self._compare(watch, report)

    def _find_missing(self, sites: list[Scene]) -> None:
        changed = self._guests.update(process for site in sites for process in site.processes())
        doubted = self._vms & changed if self._has_searched else self._vms
        self._has_searched = True
        for vm in doubted:
            if vm in self._guests:
                self._missing_s.pop(vm, None)
            else:
                self._missing_s.setdefault(vm, sites[0].now_s)
        if doubted:
            self._starved_s.clear()

    def _find_starved(self) -> None:
        for service in self._services:
            self._starved_s[service.name] = min(
                map(self._starved_since_s, service.needs), default=math.inf
            )

    def _starved_since_s(self, group: ServiceGroup) -> float:
        """Return since when the same guests have been missing, and are too many; or infinity."""
        if group.service:
            return self._starved_s[group.service]
        since_s = sorted(self._missing_s.get(vm, math.inf) for vm in group.vms)
        return since_s[-group.least] if 0 < group.least <= len(since_s) else math.inf

    def _compare(self, watch: ServiceWatch, report: Report) -> None:
        at_s = watch.measured_s
        if not self._starved_s:
            self._find_starved()
        for name, state in watch.states().items():
            total_s = state.lost_s + state.unmeasured_s
            if state.is_launching:
                continue
            account = self._accounts.setdefault(name, _Account(total_s, at_s))
            since_s = self._starved_s.get(name, math.inf)
            owed_s = max(at_s - max(account.until_s, since_s + self._slack_s), 0.0)
            account.least_s, account.until_s = account.least_s + owed_s, at_s
            if owed_s and state.state not in (State.DOWN, State.UNKNOWN):
                text = f"service {name} is {state.state}, but lacks guests since {since_s:.1f} s"
                report(name, text=text)
            elif total_s < account.least_s - 0.001:
                text = f"service {name} lacked guests for {account.least_s:.1f} s"
                report(name, text=f"{text}, but only {total_s:.1f} s are lost or unmeasured")


def _slack_s(datacenter: Datacenter) -> float:
    """Return the time within which requests show that a VM of a service is silent."""
    vms = set(vms_of(datacenter.services))
    asked = {key for service in datacenter.services for key in service.asked}
    usual_s = [it.every_s + it.time_limit_s for it in frequent(datacenter.clients) if it.vm in vms]
    usual_s += (
        each.every_s + each.time_limit_s
        for each in datacenter.traffic.requests
        if (each.receiver, each.traffic) in asked
    )
    return max(usual_s, default=0.0) + datacenter.heartbeat_interval_s + datacenter.tick_s
