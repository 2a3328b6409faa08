"""A run of a plan as an experiment, during which the other views are read too."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from cluster.simulated.runs.sampling import sampled
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.file import Loaded, load
from cluster.tools.chaos.preflight.blast_radius import blast_radius
from cluster.tools.chaos.simulated.settled_datacenter import CompletedRun, settled_datacenter
from fusion.chaos.experiment.evidence import NO_CONTROL, Evidence, Run, World
from fusion.chaos.experiment.verdict import judge
from fusion.errors import InvalidInput
from tests.support.generated.bounds import interval_s, notice_s
from tests.support.generated.findings import Findings
from tests.support.generated.oracles.agreement import Inspector
from tests.support.generated.oracles.records import check_console
from tests.support.generated.oracles.reports import (
    ALLOWED_S,
    check_read_back,
    check_report,
    span_of,
)
from tests.support.generated.plans import Plan, Step
from tests.support.generated.truth import Truth
from tests.support.generated.views import Reading

#: Orders have fixed times here, so each gets this time to end before the next.
_ORDER_S = 6
#: Time after the last step, in which most VMs return.
_RECOVERY_S = 30


def run_experiment(
    plan: Plan, findings: Findings, truths: dict[SimulatedWorld, Truth], folder: Path
) -> None:
    loaded = loaded_experiment(plan, findings, folder)
    if loaded is None:
        return
    with settled_datacenter(loaded) as settled:
        truth = truths[settled.world]
        inspector = Inspector(findings, truth)
        before = inspector.views.reading()
        with sampled(settled.world, [_Observer(inspector)], first_tick=1):
            # Views are compared at the end of the duration. Longer runs check the epilogue.
            completed = settled.run(
                loaded.experiment, faulted=True, history_file=folder / "run", has_epilogue=False
            )
        run = completed.run
        findings.expect(
            "run", not (run.aborted or run.violations), f"{run.aborted}{run.violations}"
        )
        if run.aborted:
            return
        inspector.inspect()
        _compare_views(findings, truth, run, (before, inspector.views.reading()), folder / "run")
        evidence = _evidence_of(loaded, completed)
        check_report(findings, truth, evidence)
    _count_steps(findings, run)
    check_read_back(findings, loaded, evidence, folder / "report")


def loaded_experiment(plan: Plan, findings: Findings, folder: Path) -> Loaded | None:
    """Return the script as an exact experiment, since fewer messages would find fewer defects."""
    try:
        return replace(_load(plan, folder), is_exact=True)
    except InvalidInput as refusal:
        findings.refused["experiment"] = str(refusal).replace(str(folder), "")
        return None


def _load(plan: Plan, folder: Path) -> Loaded:
    """Return the experiment; with one fault at a time if its faults contradict each other."""
    (folder / "datacenter.yaml").write_text(json.dumps(plan.file), "utf-8")
    file = folder / "experiment.yaml"
    with suppress(InvalidInput):
        file.write_text(json.dumps(_experiment_of(plan, overlapping=True)), "utf-8")
        return load(str(file))
    file.write_text(json.dumps(_experiment_of(plan, overlapping=False)), "utf-8")
    return load(str(file))


def _experiment_of(plan: Plan, *, overlapping: bool) -> dict[str, Any]:
    at_s, ends_s, faults, orders = 0.0, 0.0, [], []
    for step in plan.script:
        at_s += step.after_s
        if step.fault:
            at_s = at_s if overlapping else max(at_s, ends_s + 1)
            faults.append(fault_entry(step, at_s))
        else:
            at_s = max(at_s, orders[-1]["at"] + _ORDER_S) if orders else at_s
            orders.append({"at": at_s, "do": step.order, "may_fail": True})
        ends_s = max(ends_s, at_s + step.lasts_s + (20 if step.fault == "guest_hang" else 0))
    expected = f"service_lost_s <= {ALLOWED_S}s" if plan.file.get("services") else "violations == 0"
    return {
        "question": "Do all views agree?",
        "datacenter": "datacenter.yaml",
        "settle": 2,
        "duration": ends_s + _RECOVERY_S,
        "look": 2,
        "faults": faults,
        "orders": orders,
        "expectations": [expected],
    }


def fault_entry(step: Step, at_s: float) -> dict[str, Any]:
    """Return the fault of ``step`` as an experiment file has it."""
    targets = {"leader_of": step.leader_of} if step.leader_of else step.target
    keys = {"kind": step.fault, "at": at_s, "targets": targets, "lasts": step.lasts_s}
    return {key: it for key, it in keys.items() if it} | step.options


class _Observer:
    """Inspects the status at every 4th tick, and the metrics at every 16th."""

    def __init__(self, inspector: Inspector) -> None:
        self._inspector, self._ticks = inspector, 0

    def observe(self, world: SimulatedWorld) -> None:
        self._ticks += 1
        if self._ticks % 4 == 0:
            self._inspector.inspect(with_metrics=self._ticks % 16 == 0)


def _compare_views(
    findings: Findings, truth: Truth, run: Run, readings: tuple[Reading, Reading], history: Path
) -> None:
    span = span_of(run)
    if truth.changed_s > span[1] - notice_s(truth):
        findings.refused["report.lost"] = "a guest changed just before the end; views may lag"
        return
    if any(row["since_s"] > span[1] for row in readings[1].rows.values()):
        findings.refused["report.lost"] = "a service changed while the report awaited requests"
        return
    before, after = map(Reading.lost_at, readings, span)
    lost = {name: after[name] - before[name] for name in after}
    for it in run.services:
        if it.lost_s or lost[it.name]:
            holds = abs(it.lost_s - lost[it.name]) <= interval_s(truth)
            message = f"{it.name}: report {it.lost_s}, status {lost[it.name]}"
            findings.expect("report.lost", holds, message)
        if it.leaders and readings[1].rows[it.name]["state"] != "unknown":
            reported, shown = it.leaders[-1].vm, readings[1].rows[it.name]["leader"]
            findings.expect(
                "report.leaders", reported == shown, f"report {reported}, status {shown}"
            )
    check_console(findings, truth, history, lost, span)


def _count_steps(findings: Findings, run: Run) -> None:
    findings.reached.add("experiment")
    findings.reached.update(it.kind for it in run.faults if it.observed)
    findings.refused.update((it.kind, it.unseen) for it in run.faults if not it.observed)
    findings.reached.update(it.action for it in run.orders if not it.problem)
    findings.refused.update((it.action, it.problem) for it in run.orders if it.problem)


def _evidence_of(loaded: Loaded, completed: CompletedRun) -> Evidence:
    """Return the evidence without a control, which would double the cost."""
    experiment, run = loaded.experiment, completed.run
    return Evidence(
        experiment=experiment,
        world=World.SIMULATED,
        seed=experiment.seed,
        control=NO_CONTROL,
        run=run,
        verdict=judge(experiment, NO_CONTROL, run),
        blast=blast_radius(loaded, run),
        command="fusion chaos run experiment.yaml",
        digest=completed.digest,
    )
