"""A run of a plan with the library."""

from __future__ import annotations

import warnings
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any
from unittest import mock

from cluster import Datacenter
from cluster.api.errors import SimulationFailed, Unreachable, WaitTimeout
from cluster.api.operations.services import find_leader
from cluster.api.operations.tasks import ENDED
from cluster.api.orders.reading import read_order
from cluster.roles.vrm.services.watch import ServiceWatch
from cluster.rpc.v1.vrm_pb2 import Task
from cluster.simulated.invariants.settling import settling_s
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.errors import FusionError
from tests.support.generated.bounds import notice_s, without_gateway
from tests.support.generated.findings import Findings
from tests.support.generated.oracles.agreement import TOTALS, Inspector
from tests.support.generated.oracles.forecasts import check_forecast_now
from tests.support.generated.oracles.healing import lacks_memory, remains
from tests.support.generated.oracles.promises import Promises
from tests.support.generated.oracles.services import check_gap, check_launch, check_lost_time
from tests.support.generated.plans import LAST_TASK, Plan, Step
from tests.support.generated.truth import Truth
from tests.support.generated.views import Reading

#: Time between two readings of the status.
_LOOK_S = 4.0
#: Time for which an order waits for the order before it, on which it may depend.
_ORDER_S = 40.0
#: A skip is given up after this much exact time, since days of it would take an hour.
_MOST_EXACT_S = 240.0
_LACKS_NEEDS = ("awaits_needs", "missed_needs")
#: Collections of the library that no oracle reads otherwise.
_COLLECTIONS = (
    *("arrays", "clusters", "datastores", "failovers", "faults", "ft_pairs", "guest_clusters"),
    *("migrations", "templates", "volumes"),
)


class _NotQuiet(Exception):
    """A datacenter has work all the time."""


def simulate(source: Any) -> tuple[Datacenter, str]:
    """Return a datacenter, and the warnings of its launch."""
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", RuntimeWarning)
        dc = Datacenter.simulate(source)
    return dc, "; ".join(str(it.message) for it in caught)


class LibraryRun:
    """Takes the steps of a plan, and inspects the views between them."""

    def __init__(
        self, plan: Plan, findings: Findings, truths: dict[SimulatedWorld, Truth], folder: Path
    ) -> None:
        self.plan, self.findings, self.truths, self.folder = plan, findings, truths, folder
        #: Names of accepted orders, by their tasks.
        self._orders: dict[str, str] = {}
        self._last_task = ""
        self._has_started_manager = False
        self._figures_at: dict[float, dict[tuple[str, str], float]] = {}
        self._launch(plan.file)

    def play(self, *, skipping: bool = True) -> None:
        for step in self.plan.script:
            self.wait(step.after_s)
            if step.fault:
                self._inject(step)
            elif step.order:
                self._order(step.order)
            elif step.resume:
                self._resume()
            elif step.forecast:
                check_forecast_now(self, step.forecast)
            elif skipping:
                self._skip(step.skip_s)
            else:
                self.dc.run(step.skip_s)
            self._inspect(with_metrics=True)
        self._heal()
        self._check_orders()
        self._check_figures()
        self.dc.check()

    def wait(self, duration_s: float) -> None:
        until_s = self.dc.now + duration_s
        while (left_s := until_s - self.dc.now) > 1e-6:
            self.dc.run(min(left_s, _LOOK_S))
            self._inspect(with_metrics=False)

    def reading(self) -> Reading:
        with self.dc._driver.turn():
            return self._inspector.views.reading()

    def close(self) -> None:
        self._promises.check()
        self.findings.on_accounts = None
        self.dc.close()

    def _launch(self, source: Any) -> None:
        self.dc, warning = simulate(source)
        self.truth = self.truths[self.dc._driver.world]
        self._inspector = Inspector(self.findings, self.truth)
        self._promises = Promises(self.findings, self.truth)
        self.findings.on_accounts = self._promises.note
        self._began_s, self._at_launch = self.dc.now, self.reading()
        check_launch(self.findings, self.truth, self._at_launch.rows, warning)

    def _inspect(self, *, with_metrics: bool) -> None:
        with self.dc._driver.turn():
            self._inspector.inspect(with_metrics=with_metrics)
        for name in _COLLECTIONS if with_metrics else ():
            with suppress(Unreachable):  # the inspector has checked whether the VRM must answer
                getattr(self.dc, name).to_dicts()
        if any(step.resume for step in self.plan.script):
            self._figures_at[self.dc.now] = self._read_figures()  # sources may be dead at the save

    @contextmanager
    def _counting_refusal(self, kind: str) -> Iterator[None]:
        try:
            yield
        except SimulationFailed:
            raise
        except FusionError as refusal:
            self.findings.refused[kind] = str(refusal)

    def _inject(self, step: Step) -> None:
        with self._counting_refusal(step.fault):
            targets = [step.target] if step.target else []
            if step.leader_of:
                leader = self.dc._driver.read(lambda it: find_leader(it, step.leader_of))
                of_vms = PartyRole.VM in FaultKind(step.fault).spec.targets
                targets = [leader["vm" if of_vms else "host"]]
            with warnings.catch_warnings(
                record=True, action="always", category=RuntimeWarning
            ) as caught:
                self.dc.fault(step.fault, *targets, duration=step.lasts_s or None, **step.options)
            if missed := [it for it in caught if it.category is RuntimeWarning]:
                self.findings.refused[step.fault] = str(missed[0].message)
            else:
                self.findings.reached.add(step.fault)

    def _order(self, text: str) -> None:
        if self._last_task and LAST_TASK not in text:
            with suppress(WaitTimeout):
                self.dc.wait_until(self._is_idle, timeout=_ORDER_S, every=1)
        order = read_order(text.replace(LAST_TASK, self._last_task or "none"))
        self._promises.orders_s.append(self.dc.now)
        with self._counting_refusal(order.name):
            answer = self.dc._driver.do(order.send)
            if isinstance(answer, Task) and answer.id != self._last_task:
                self._orders[answer.id], self._last_task = order.name, answer.id
            else:
                self.findings.reached.add(order.name)
            if order.name.startswith("site"):  # its task may be at the other site
                self.wait(20)

    def _is_idle(self) -> bool:
        tasks = self.dc.tasks.to_dicts()
        return all(it["status"] in ENDED for it in tasks if it["id"] == self._last_task)

    def _skip(self, duration_s: float) -> None:
        driver, loop = self.dc._driver, self.truth.world.loop
        run_slice, until_s = driver._run_slice, loop.now_s - loop.skipped_s + _MOST_EXACT_S

        def run_limited_slice(*arguments: Any) -> None:
            if loop.now_s - loop.skipped_s > until_s:
                raise _NotQuiet
            run_slice(*arguments)

        try:
            with mock.patch.object(driver, "_run_slice", run_limited_slice):
                skipped_s = self.dc.run(duration_s, skip_quiet=True).skipped_s
        except _NotQuiet:
            self.findings.refused["skip"] = "the datacenter does not become quiet"
            self.dc.faults.heal()  # they may last as long as the skip
            return
        if skipped_s:
            self.findings.reached.add("skip of days" if skipped_s > 86400 else "skip")

    def _resume(self) -> None:
        before, absences = {}, without_gateway(self.truth)
        for at_s, figures in self._figures_at.items():
            # A gateway that fails has not stored the results of its last heartbeat interval.
            if not any(from_s <= at_s < to_s for from_s, to_s in absences):
                before |= figures
        before |= self._read_figures()
        state = self.dc.save_state(self.folder / "state")
        self.close()
        self._launch(state)
        self.findings.reached.add("resume")
        after = self._read_figures()
        for key, value in before.items():
            holds = after.get(key, 0) >= value - 1e-6
            self.findings.expect("resume.figures", holds, f"{key}: {value}, then {after.get(key)}")

    def _read_figures(self) -> dict[tuple[str, str], float]:
        """Return the figures that only grow, as far as their sources answer."""
        figures = {}
        for collection, keys in (
            (self.dc.services, TOTALS),
            (self.dc.clients, ("requests", "answered", "failed", "unsent", "longest_gap_s")),
        ):
            with suppress(Unreachable):
                rows = collection.to_dicts()
                figures |= {(row["name"], key): row[key] or 0 for row in rows for key in keys}
        # A VRM without reports shows that time as unmeasured, until a report replaces it.
        if (facts := self.truth.world.vrm_facts) and self.truth.world.datacenter.services:
            is_final = facts.part(ServiceWatch).known
            return {key: it for key, it in figures.items() if is_final or key[1] != "unmeasured_s"}
        return figures

    def _heal(self) -> None:
        while len(self.dc.faults):
            self.wait(_LOOK_S)
        until_s = self.dc.now + settling_s(self.truth.world.datacenter)
        self.wait(notice_s(self.truth))
        while self.dc.now < until_s and not self._has_settled():
            self.wait(_LOOK_S)
            if self._repair_management():
                until_s = self.dc.now + settling_s(self.truth.world.datacenter)
        self._inspect(with_metrics=True)
        for oracle, wrong in remains(self.dc, self.truth, self.plan).items():
            self.findings.expect(oracle, not wrong, f"at {self.dc.now} s: {'; '.join(wrong)}")

    def _repair_management(self) -> bool:
        """Do once what the manual tells an operator to do, if the VRM's VMs can't come back."""
        names = self.truth.world.datacenter.manager.vms
        if self._has_started_manager or not names:
            return False
        with suppress(Unreachable):
            vms = [vm for vm in self.dc.vms if vm.name in names]
            if vms and all(vm.show().given_up_for for vm in vms):
                vms[0].start(wait=False)
                self._has_started_manager = True
            elif vms and all(vm.show().guest_fault in _LACKS_NEEDS for vm in vms):
                vms[0].set(boot_needs=[])
                vms[0].reboot(wait=False, mode="force")
                self._has_started_manager = True
        return self._has_started_manager

    def _has_settled(self) -> bool:
        if self.dc.now < self.truth.changed_s + notice_s(self.truth):
            return False
        try:
            return not any(remains(self.dc, self.truth, self.plan).values())
        except Unreachable:
            return False

    def _check_orders(self) -> None:
        is_disturbed = any(step.fault or step.resume or step.forecast for step in self.plan.script)
        for task in self.dc.tasks.to_dicts():
            if (order := self._orders.get(task["id"])) is None:
                continue
            if task["status"] == "succeeded":
                self.findings.reached.add(order)
            else:
                self.findings.refused[order] = f"{task['status']}: {task['reason']}"
            # An evacuation moves what it can, and then fails with the volumes that have to stay.
            reason = task["reason"] or ""
            stays = "can't leave their array" in reason
            if not (is_disturbed or stays or lacks_memory(reason, self.plan)):
                self.findings.expect("order", task["status"] != "failed", f"{order}: {task}")

    def _check_figures(self) -> None:
        first, last = self._at_launch, self.reading()
        for name, row in last.rows.items():
            added = {figure: row[figure] - first.rows[name][figure] for figure in TOTALS}
            check_lost_time(self.findings, self.truth, name, (first.at_s, last.at_s), **added)
        span = self._began_s, self.dc.now
        for row in self.dc.clients.to_dicts():
            check_gap(self.findings, self.truth, row["name"], row["longest_gap_s"] or 0.0, span)
