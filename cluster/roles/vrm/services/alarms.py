"""Alarms about services that are down or degraded."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import name_of
from cluster.roles.vrm.tasks.events import Severity, active_objects
from cluster.runtime.quiet import SkipConditions
from fusion.availability.services.states import ServiceState, State
from fusion.base.names import format_names
from fusion.settings.services import format_group

#: Kinds of events about services, each with an alarm of its name.
DOWN, DEGRADED = "service.down", "service.degraded"

#: Outages that are over before raise no alarm.
SHORT_S = 2.0
#: Services that are degraded, or wait for a takeover, raise an alarm after this time.
PATIENCE_S = 30.0
#: VMs without answers that a sentence names.
NAMED = 5


class ServiceAlarms:
    """Reports outages, except for those that a takeover ends soon, and their ends."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._active = {
            name: kind for kind in (DEGRADED, DOWN) for name in active_objects(core.store, kind)
        }
        self._is_patient = False  # whether an alarm follows unless a service recovers
        core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        conditions.is_too_early |= self._is_patient

    def check(self, states: Mapping[str, ServiceState], now_s: float) -> None:
        """Raise and clear alarms by the ``states`` that were measured at ``now_s``."""
        self._is_patient = False
        for name, one in states.items():
            before = self._active.get(name)
            kind = self._kind(one, now_s, before)
            self._is_patient |= kind is None and one.state not in (State.UP, State.UNKNOWN)
            if kind == before:
                continue
            if before is not None:
                del self._active[name]
                again = (
                    "is responding to all users again"
                    if before == DOWN
                    else "is no longer degraded"
                )
                self._emit(Severity.INFO, before, name, f"service {name} {again}")
            if kind is not None:
                self._active[name] = kind
                severity = Severity.ERROR if kind == DOWN else Severity.WARNING
                self._emit(severity, kind, name, self._sentence(name, one))

    def _kind(self, one: ServiceState, now_s: float, before: str | None) -> str | None:
        """Return the alarm of a service in this state."""
        if one.state is State.UNKNOWN:
            return before
        if one.state is State.UP:
            return None
        kind = DOWN if one.state.is_outage else DEGRADED
        patience_s = SHORT_S if one.state.is_outage and one.lasts else PATIENCE_S
        urgent = now_s - one.since_s >= patience_s
        return kind if urgent or kind == before else None

    def _sentence(self, name: str, one: ServiceState) -> str:
        """Return the state of a service with its cause."""
        verb = "needs" if one.state.is_outage else "wants"
        clauses = [f"service {name} is {one.state}: it {verb} {format_group(one.reason)}"]
        if one.silent:
            clauses.append(f"there is no response from {self._with_hosts(one.silent)}")
        if one.cut_off:
            reach = "reach" if one.state.is_outage else "reliably reach"
            clauses.append(f"{self._with_hosts(one.cut_off)} cannot {reach} a majority")
        return ", and ".join(clauses)

    def _with_hosts(self, vms: Sequence[str]) -> str:
        return format_names([f"{vm} ({self.host_of(vm) or 'no host'})" for vm in vms], NAMED)

    def host_of(self, vm: str) -> str:
        """Return the host of a VM; empty if it is on none."""
        found = self._core.inventory.known_vm(vm)
        return name_of(found.host) if found is not None else ""

    def _emit(self, severity: Severity, kind: str, name: str, text: str) -> None:
        self._core.events.emit(severity, kind, text, about=name)
