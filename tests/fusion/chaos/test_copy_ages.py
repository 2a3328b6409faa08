"""Limits on data loss, judged by the worst phase of periodic copies."""

from dataclasses import replace

import pytest

from fusion.availability.services.clients import MARK
from fusion.chaos.experiment.copy_ages import held_up_copies
from fusion.chaos.experiment.evidence import (
    NO_CONTROL,
    ClientResult,
    CopyRestart,
    Measurement,
    ObservedFault,
    Run,
)
from fusion.chaos.experiment.expectations import judge_expectation
from fusion.chaos.experiment.spec import Comparison, Condition

AT_MOST, BELOW, AT_LEAST = Comparison("<="), Comparison("<"), Comparison(">=")
ERP = CopyRestart("erp", every_s=300.0, ended_s=100.0, age_s=90.0)


def run_with(*restarts, faults=()):
    clients = [
        ClientResult(vm, vm, 9, 9, 1.0, (), (), lost, lost, every_s=10.0)
        for vm, lost in (("erp", 4), ("web", 0))
    ]
    outcomes = {"rpo_s": 40.0, "rpo_s@web": 0.0, "lost_entries": 4.0}
    looks = (Measurement(500.0, {}),)
    return Run(looks, outcomes, clients=tuple(clients), copy_restarts=restarts, faults=faults)


def judged(run, figure, comparison, bound, pattern=""):
    condition = Condition(figure=figure, comparison=comparison, bound=bound, pattern=pattern)
    return judge_expectation(condition, NO_CONTROL, run)


@pytest.mark.parametrize("restart", [ERP, replace(ERP, is_at_other_site=True)])
@pytest.mark.parametrize(
    ("figure", "comparison", "bound", "judgement"),
    [
        ("rpo_s", AT_MOST, 299.0, "fail"),
        ("rpo_s", AT_MOST, 300.0, "pass"),
        ("rpo_s", BELOW, 300.0, "pass"),
        ("rpo_s", AT_LEAST, 30.0, "pass"),
        ("lost_entries", AT_MOST, 29.0, "fail"),
        ("lost_entries", AT_MOST, 30.0, "pass"),
        ("lost_entries", BELOW, 30.0, "fail"),
    ],
)
def test_a_limit_must_cover_the_interval(restart, figure, comparison, bound, judgement):
    run = run_with(restart)
    finding = judged(run, figure, comparison, bound)
    assert (finding.judgement, finding.value) == (judgement, run.outcomes[figure])


def test_only_the_vms_in_question_count():
    assert judged(run_with(ERP), "rpo_s", AT_MOST, 60.0, "web").judgement == "pass"
    assert judged(run_with(), "rpo_s", AT_MOST, 60.0).judgement == "pass"


def test_a_vm_without_a_client_counts_with_the_age_of_its_copy():
    overdue = CopyRestart("files", every_s=60.0, ended_s=100.0, age_s=400.0)
    finding = judged(run_with(overdue), "rpo_s", AT_MOST, 300.0)
    assert finding.judgement == "fail"
    assert finding.sentence.startswith("40s measured, up to 6m40s possible")


def test_the_client_of_a_service_does_not_stand_for_a_measured_loss():
    overdue = CopyRestart("files", every_s=60.0, ended_s=100.0, age_s=400.0)
    run = run_with(overdue)
    of_service = replace(run.clients[1], name=f"files{MARK}", vm="files")
    run = replace(run, clients=(*run.clients, of_service))
    assert judged(run, "rpo_s", AT_MOST, 300.0).judgement == "fail"


@pytest.mark.parametrize(("bound", "judgement"), [(0.0, "fail"), (1.0, "pass")])
def test_a_vm_without_a_client_has_lost_something(bound, judgement):
    run = run_with(replace(ERP, vm="files"))
    run = replace(run, clients=run.clients[1:], outcomes={"lost_entries": 0.0})
    finding = judged(run, "lost_entries", AT_MOST, bound)
    assert finding.judgement == judgement
    assert finding.sentence.startswith("0 measured, more possible")


@pytest.mark.parametrize(("bound", "is_told"), [(359.0, True), (360.0, False)])
def test_a_pass_names_the_time_for_which_a_fault_stopped_the_copies(bound, is_told):
    line = ObservedFault("line", "site_partition", ("paris",), (), 40.0, 500.0, observed=True)
    run = run_with(replace(ERP, is_at_other_site=True), faults=(line,))
    condition = Condition(figure="rpo_s", comparison=AT_MOST, bound=bound)
    assert any("up to 6m can be lost" in it for it in held_up_copies(condition, run)) == is_told
