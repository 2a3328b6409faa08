"""States of services, as the gateway has reported them last."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.services.change_log import ServiceChangeLog
from cluster.runtime.quiet import Skip
from fusion.availability.services.error_budget import ErrorBudget, error_budget
from fusion.availability.services.states import ServiceState, State
from fusion.settings.services import ServiceSpec

#: Heartbeat intervals without a report after which the states are unknown.
PATIENCE = 3.5


class ServiceWatch:
    """Keeps the last report, also in the store, so that totals do not fall at a restart."""

    def __init__(self, core: Core, services: Mapping[str, ServiceSpec]) -> None:
        self.services = services
        self._core = core
        now_s = core.clock.now()
        rows = core.store.read("SELECT name, at_s, state FROM services")
        stored = {name: ServiceState.from_json(text, at_s) for name, at_s, text in rows}
        first = ServiceState(at_s=now_s, since_s=now_s, is_launching=True)
        #: Instant of the last measurement, by the clock of the gateway.
        self.measured_s: float = max((at_s for _, at_s, _ in rows), default=0.0)
        #: Last reported states. The totals of a service that loses time are those of
        #: ``measured_s``.
        self._states = {name: stored.get(name, first) for name in services}
        #: VMs whose first answer the gateway still waits for.
        self._awaited: Sequence[str] = ()
        #: Arrival of the last report, by the clock of this VRM.
        self._reported_s = -math.inf
        self._started_s = now_s
        #: Whether the store has all states as unknown, since reports have stopped.
        self._is_overdue = False
        self._changes = 1
        self._log = ServiceChangeLog(core.store)
        core.hooks.skip.follow(self._skip)

    def _skip(self, skip: Skip) -> None:
        if self.known:
            self._reported_s += skip.lasting_s

    def apply(
        self, changed: Mapping[str, ServiceState], measured_s: float, awaited: Sequence[str]
    ) -> None:
        """Apply a report. One that a later report has overtaken changes nothing."""
        if measured_s < self.measured_s:
            return
        losing = {name: it for name, it in self._states.items() if it.share < 1.0}
        updated = {}
        for name, state in (losing | dict(changed)).items():
            now, before = state.at(measured_s), self._states[name]
            # The last seconds of a report are provisional, and counters must not fall.
            updated[name] = replace(
                now,
                lost_s=max(now.lost_s, before.lost_s),
                unmeasured_s=max(now.unmeasured_s, before.unmeasured_s),
            )
        self._states |= updated
        if changed:
            self._log.add(changed)
        self._store(self._states if self._is_overdue else updated, measured_s)
        self._is_overdue = False
        self._changes += bool(changed)
        self.measured_s, self._reported_s = measured_s, self._core.clock.now()
        self._awaited = awaited

    async def keep_watching(self) -> None:
        """Store the instant at which reports have ended, so that a restart counts from it."""
        while True:
            await self._core.clock.sleep(self._core.interval_s)
            if self.has_report and not (self.known or self._is_overdue):
                self._is_overdue = True
                self._store(self.after_last_report(), self.measured_s)
                self._log.add(self.after_last_report())

    def _store(self, states: Mapping[str, ServiceState], measured_s: float) -> None:
        if rows := [(name, measured_s, each.to_json()) for name, each in states.items()]:
            statement = "REPLACE INTO services (name, at_s, state) VALUES (?, ?, ?)"
            self._core.store.write_many(statement, rows)

    @property
    def has_report(self) -> bool:
        """Whether a report has arrived since the start of this VRM."""
        return self._reported_s > -math.inf

    @property
    def known(self) -> bool:
        """Whether the states are known at present."""
        return self._core.clock.now() - self._reported_s <= PATIENCE * self._core.interval_s

    @property
    def changes(self) -> int:
        """Number that differs after each change of a state."""
        return 2 * self._changes + self.known

    @property
    def awaits_answers(self) -> bool:
        """Whether a measurement is still to come, or the first answer of a running VM."""
        states = self.states().values()
        if any(each.state is State.UNKNOWN and not each.reason for each in states):
            return True
        if any(each.is_launching for each in states):  # time does not count until that has ended
            return True
        # An outage in a saved state goes on until its restarted VMs have responded.
        silent = (vm for each in states for vm in each.silent)
        vms = map(self._core.inventory.known_vm, {*self._awaited, *silent})
        return any(vm is not None and vm.works for vm in vms)

    def states(self) -> Mapping[str, ServiceState]:
        """Return the present states. The time since an overdue report counts as unmeasured."""
        if self.known:
            return self._states
        now_s = self._core.clock.now()
        return {name: each.at(now_s) for name, each in self.after_last_report().items()}

    def history(self) -> Mapping[str, Sequence[ServiceState]]:
        return self._log.read()

    def after_last_report(self) -> Mapping[str, ServiceState]:
        """Return the states that hold if no further report comes."""
        from_s = self.measured_s if self.has_report else self._started_s
        return {
            name: (
                each if each.state is State.UNKNOWN else replace(each, at_s=from_s)
            ).unmeasured_from(from_s)
            for name, each in self._states.items()
        }

    # Metrics

    def answered(self) -> Mapping[tuple[str], float]:
        """Return the share of the users of each service that have answers, where it is known."""
        states = self.states().items()
        return {(name,): one.share for name, one in states if one.state is not State.UNKNOWN}

    def lost_s(self) -> Mapping[tuple[str], float]:
        return {(name,): one.lost_s for name, one in self._states.items()}

    def unmeasured_s(self) -> Mapping[tuple[str], float]:
        """Return only reported time: a gateway that is merely cut off still measures."""
        return {(name,): one.unmeasured_s for name, one in self._states.items()}

    def leaders(self) -> Mapping[tuple[str, str], float]:
        states = self.states().items()
        known = ((name, one) for name, one in states if one.state is not State.UNKNOWN)
        return {(name, vm): 1.0 for name, one in known for vm in one.leaders if vm}

    def objectives(self) -> Mapping[tuple[str], float]:
        return {(name,): service.objective for name, service in self.services.items()}

    def budgets_s(self) -> Mapping[tuple[str], float]:
        return {(name,): self._budget(name)["error_budget_s"] for name in self.services}

    def budget_periods_s(self) -> Mapping[tuple[str], float]:
        return {(name,): self._budget(name)["error_budget_period_s"] for name in self.services}

    def budgets_used(self) -> Mapping[tuple[str], float]:
        return {(name,): self._budget(name)["error_budget_used"] for name in self.services}

    def _budget(self, name: str) -> ErrorBudget:
        objective = self.services[name].objective
        return error_budget(objective, self._states[name].lost_s, self._core.clock.now())
