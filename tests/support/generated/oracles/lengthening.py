"""A condition that passes shortly after a lasting fault does not fail in a much longer run."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

from cluster.tools.chaos.file import Loaded, load
from cluster.tools.chaos.simulated.settled_datacenter import settled_datacenter
from fusion.chaos.experiment.evidence import NO_CONTROL, Finding, Judgement
from fusion.chaos.experiment.formatting import explain_finding
from fusion.chaos.experiment.verdict import judge
from fusion.errors import InvalidInput
from fusion.spec import Datacenter
from tests.support.generated.experiment_run import fault_entry
from tests.support.generated.findings import Findings
from tests.support.generated.plans import Plan, Step

_ALL_RUNNING = "vms_running_share >= 100%"
#: None of these changes with the mere duration.
_HYPOTHESES = (_ALL_RUNNING, "hosts_faulty == 0")
_EXPECTATIONS = ("alarms of host.dead == 0", "failovers == 0", "rto_s <= 5s")

_FAULT_AT_S = 2


def check_longer_run(plan: Plan, findings: Findings, folder: Path) -> None:
    """Let the last fault of ``plan`` last, in a run that ends its ``after_s`` later."""
    faults = [step for step in plan.script if step.fault and not _acts_by_chance(step)]
    if not faults:
        findings.refused["experiment"] = "the plan has no fault that could last"
        return
    (folder / "datacenter.yaml").write_text(json.dumps(plan.file), "utf-8")
    fault = fault_entry(faults[-1], _FAULT_AT_S)
    fault.pop("lasts", None)
    short_s = _FAULT_AT_S + max(faults[-1].after_s, 0.5)
    conditions = [*_HYPOTHESES, *_EXPECTATIONS]
    if any("hibernation" in vm for vm in plan.file.get("vms", ())):
        conditions.remove(_ALL_RUNNING)  # a hibernation plan stops VMs without any fault
    try:
        loaded = _load(folder, fault, short_s, conditions)
    except InvalidInput as refusal:
        findings.refused["experiment"] = str(refusal).replace(str(folder), "")
        return
    findings.reached.add("experiment")
    short = _run(loaded, findings)
    passed = _passed(conditions, short)
    if passed and any(it.judgement is Judgement.FAIL for it in short):  # so it had no epilogue
        passed = _passed(passed, _run(_load(folder, fault, short_s, passed), findings))
    if passed:
        long_s = short_s + _ample_time_s(loaded.datacenter)
        for it in _run(_load(folder, fault, long_s, passed), findings):
            message = f"passed after {short_s} s, but after {long_s} s: {explain_finding(it)}"
            findings.expect("report.longer", it.judgement is not Judgement.FAIL, message)


def _acts_by_chance(step: Step) -> bool:
    """Return whether the effects of a fault are random, so that no time is long enough for it."""
    return step.fault == "lossy_link" or step.options.get("jitter", "0s") != "0s"


def _ample_time_s(datacenter: Datacenter) -> float:
    """Return the sum of its timers and a minute, without the product's formula."""
    delays_s = [
        (it.isolation_delay_s or 0) + it.storage_fault_delay_s for it in datacenter.clusters
    ]
    silence_s = datacenter.heartbeat_misses * datacenter.heartbeat_interval_s
    return 60 + datacenter.lease_s + silence_s + max(delays_s)


def _load(folder: Path, fault: dict[str, Any], duration_s: float, conditions: list[str]) -> Loaded:
    experiment = {
        "question": "Does a pass last?",
        "datacenter": "datacenter.yaml",
        "settle": 2,
        "duration": duration_s,
        "faults": [fault],
        "hypotheses": [
            {"that": it, "when": "continuous"} for it in conditions if it in _HYPOTHESES
        ],
        "expectations": [it for it in conditions if it in _EXPECTATIONS],
    }
    (folder / "experiment.yaml").write_text(json.dumps(experiment), "utf-8")
    return replace(load(str(folder / "experiment.yaml")), is_exact=True)


def _run(loaded: Loaded, findings: Findings) -> tuple[Finding, ...]:
    with settled_datacenter(loaded) as settled:
        run = settled.run(loaded.experiment, faulted=True).run
    findings.expect("run", not (run.aborted or run.violations), f"{run.aborted}{run.violations}")
    return judge(loaded.experiment, NO_CONTROL, run).findings


def _passed(conditions: list[str], found: tuple[Finding, ...]) -> list[str]:
    pairs = zip(conditions, found, strict=True)
    return [condition for condition, it in pairs if it.judgement is Judgement.PASS]
