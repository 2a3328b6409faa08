"""The report of an experiment against the truth."""

from __future__ import annotations

from pathlib import Path

from cluster.files.datacenter_json import to_json
from cluster.tools.chaos import report
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.simulated.repetition import read_repetition, write_repetition
from fusion.chaos.experiment.evidence import Evidence, Judgement, Run
from tests.support.generated.bounds import ServiceBounds, notice_s
from tests.support.generated.findings import Findings
from tests.support.generated.oracles.downtime import check_downtimes
from tests.support.generated.oracles.recovery import check_recovery_time
from tests.support.generated.oracles.services import check_gap, check_lost_time
from tests.support.generated.periods import Period, within
from tests.support.generated.truth import Truth

#: Lost time that generated experiments allow.
ALLOWED_S = 10


def span_of(run: Run) -> Period:
    return run.began_s, run.began_s + run.samples[-1].at_s


def check_report(findings: Findings, truth: Truth, evidence: Evidence) -> None:
    run, span = evidence.run, span_of(evidence.run)
    for it in run.services:
        check_lost_time(
            findings,
            truth,
            it.name,
            span,
            lost_s=it.lost_s,
            unmeasured_s=it.unmeasured_s,
        )
    for client in run.clients:
        if client.longest_gap_s is not None:
            check_gap(findings, truth, client.name, client.longest_gap_s, span)
    check_recovery_time(findings, truth, run)
    check_downtimes(findings, truth, evidence)
    _check_gauges(findings, truth, run)
    if evidence.verdict.judgement is Judgement.PASS:
        missed = [it.name for it in run.faults if it.missed or not it.observed]
        lost_s = [ServiceBounds(truth, it.name).least_lost_s(span) for it in run.services]
        lost_s += [it.lost_s + it.unmeasured_s for it in run.services]
        holds = not missed and all(it <= ALLOWED_S for it in lost_s)
        findings.expect("report.verdict", holds, f"passed; lost {lost_s}, without effect {missed}")


def check_read_back(findings: Findings, loaded: Loaded, evidence: Evidence, folder: Path) -> None:
    with findings.expecting_no_error("read-back"):
        report.write(evidence, folder)
        write_repetition(loaded, evidence, folder)
        again = read_repetition(folder).loaded
        findings.expect("read-back", again.experiment == loaded.experiment, str(again.experiment))
        is_same = to_json(again.datacenter) == to_json(loaded.datacenter)
        findings.expect("read-back", is_same, "the report has another datacenter")


def _check_gauges(findings: Findings, truth: Truth, run: Run) -> None:
    services = [ServiceBounds(truth, it.name) for it in run.services]
    running = [truth.periods(lambda it, vm=vm: vm in it.running) for vm in truth.vms]
    # The last request of a client decides about a VM on a silent host.
    lag_s = notice_s(truth) + max((it.every_s for it in truth.world.datacenter.clients), default=0)
    for look in run.samples:
        at_s = run.began_s + look.at_s
        around = at_s - lag_s, at_s + 1.0
        if count := look.values.get("vms_running"):
            most = sum(bool(within(periods, around)) for periods in running)
            findings.expect("report.gauges", count <= most, f"{count} VMs at {at_s} s, not {most}")
        if any(it.is_plainly_down(around) for it in services):
            share = look.values.get("service_up_share")
            findings.expect("report.gauges", not share, f"service_up_share {share} at {at_s} s")
