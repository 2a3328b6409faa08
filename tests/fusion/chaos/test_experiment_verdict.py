"""Verdicts: what passes, what fails, and what says nothing."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.chaos.experiment.evidence import (
    UNDER_WAY,
    ClientResult,
    Judgement,
    Measurement,
    ObservedFailover,
    ObservedFault,
    Run,
    TrafficResult,
)
from fusion.chaos.experiment.formatting import format_finding
from fusion.chaos.experiment.hypotheses import (
    unsteady_hypotheses,
)
from fusion.chaos.experiment.spec import (
    Comparison,
    Condition,
    Experiment,
    Hypothesis,
    PlannedFault,
    Selector,
    When,
)
from fusion.chaos.experiment.verdict import judge, meets_abort_condition
from fusion.chaos.faults.kinds import FaultKind

ALL_RUN = Condition("vms_running_share", Comparison.AT_LEAST, 1.0)
QUICK = Condition("rto_s", Comparison.AT_MOST, 20.0)
PLUG = PlannedFault("plug", FaultKind.HOST_CRASH, 3.0, 4.0, Selector(role="host", count=1))
SEEN = ObservedFault("plug", "host_crash", ("cna-01",), (), 3.0, 7.0, observed=True)


def experiment(*hypotheses: Hypothesis, expectations: tuple[Condition, ...] = ()) -> Experiment:
    return Experiment(
        name="x",
        question="What?",
        scenario="demo",
        duration_s=10.0,
        faults=(PLUG,),
        hypotheses=hypotheses,
        expectations=expectations,
    )


def a_run(shares: str, **outcomes: float) -> Run:
    """A look a second: of the VMs all (1), half (5) or nobody knows (?)."""
    values = {"1": {"vms_running_share": 1.0}, "5": {"vms_running_share": 0.5}, "?": {}}
    looks = tuple(
        Measurement(float(at_s), dict(values[share])) for at_s, share in enumerate(shares)
    )
    return Run(looks, outcomes, faults=(SEEN,))


CONTROL = a_run("11111111111")


def hypothesis(when: When, tolerance_s: float = 0.0) -> Hypothesis:
    return Hypothesis("all run", ALL_RUN, when, tolerance_s)


@pytest.mark.parametrize(
    ("when", "shares", "tolerance_s", "expected"),
    [
        (When.EDGE, "11115555111", 0.0, Judgement.PASS),
        (When.EDGE, "11115555555", 0.0, Judgement.FAIL),
        (When.END, "55555555551", 0.0, Judgement.PASS),
        (When.END, "11111111155", 0.0, Judgement.FAIL),
        (When.END, "11111111155", 2.0, Judgement.INCONCLUSIVE),
        (When.START, "11115555555", 0.0, Judgement.PASS),
        (When.CONTINUOUS, "11115511111", 0.0, Judgement.FAIL),
        (When.CONTINUOUS, "11115511111", 2.0, Judgement.PASS),
        (When.CONTINUOUS, "11115551111", 2.0, Judgement.FAIL),
        (When.CONTINUOUS, "1111??11111", 0.0, Judgement.PASS),
        (When.CONTINUOUS, "1111????111", 0.0, Judgement.INCONCLUSIVE),
        (When.CONTINUOUS, "1111????111", 4.0, Judgement.PASS),  # if it failed, it is tolerated
        (When.CONTINUOUS, "1????551111", 4.0, Judgement.INCONCLUSIVE),
        (When.CONTINUOUS, "1555???1111", 2.0, Judgement.FAIL),
        (When.ON_CHAOS, "11111111555", 0.0, Judgement.PASS),
        (When.ON_CHAOS, "11111511111", 0.0, Judgement.FAIL),
        (When.ON_CHAOS, "111?????111", 0.0, Judgement.INCONCLUSIVE),
        (When.END, "11111111???", 0.0, Judgement.INCONCLUSIVE),
        (When.END, "1111111111?", 0.0, Judgement.PASS),
    ],
)
def test_each_mode_looks_at_its_time(
    when: When, shares: str, tolerance_s: float, expected: Judgement
) -> None:
    asked = experiment(hypothesis(when, tolerance_s))
    assert judge(asked, CONTROL, a_run(shares)).judgement is expected


def test_what_did_not_hold_is_told_in_words() -> None:
    broken = a_run("11111111555", rto_s=30.0)
    asked = experiment(hypothesis(When.END, 1.0), expectations=(QUICK,))
    verdict = judge(asked, CONTROL, broken)
    assert verdict.why == (
        '"all run" did not hold for 2s, starting at 8s: the value reached 50 % (VMs running ≥ 100 '
        "%, at the end, except for up to 1s at a time). (1 more did not hold.)"
    )
    assert [each.sentence for each in verdict.findings] == [
        "Did not hold for 2s, starting at 8s: the value reached 50 %.",
        "30s (expected ≤ 20s).",
    ]
    assert format_finding(verdict.findings[1]) == "RTO: 30s (expected ≤ 20s)."


@pytest.mark.parametrize("shares", ["5555", "????", ""])
def test_without_a_steady_state_nothing_is_said(shares: str) -> None:
    asked = experiment(hypothesis(When.EDGE))
    verdict = judge(asked, CONTROL, a_run(shares))
    assert verdict.judgement is Judgement.INCONCLUSIVE
    assert "no steady state before the first fault: all run" in verdict.why


def test_a_disturbance_that_passes_before_the_fault_does_no_harm() -> None:
    assert not unsteady_hypotheses(experiment(hypothesis(When.CONTINUOUS)), a_run("5511").samples)


def test_what_fails_without_faults_as_well_is_not_their_doing() -> None:
    asked = experiment(hypothesis(When.END), expectations=(QUICK,))
    broken = a_run("11115555555", rto_s=30.0)
    findings = judge(asked, broken, broken).findings
    assert [finding.judgement for finding in findings] == [Judgement.INCONCLUSIVE] * 2
    assert "it also fails without faults" in findings[0].sentence
    assert findings[1].control == 30.0
    assert judge(asked, CONTROL, broken).judgement is Judgement.FAIL


@pytest.mark.parametrize(
    ("outcomes", "expected"),
    [
        ({"rto_s": 20.0}, Judgement.PASS),
        ({"rto_s": 20.1}, Judgement.FAIL),
        ({}, Judgement.INCONCLUSIVE),
    ],
)
def test_expectations_are_of_the_whole_run(outcomes: dict[str, float], expected: Judgement) -> None:
    asked = experiment(expectations=(QUICK,))
    assert judge(asked, CONTROL, a_run("11111111111", **outcomes)).judgement is expected


SOON = Condition("alarm_s", Comparison.AT_MOST, 15.0, "host.dead")


@pytest.mark.parametrize(
    ("outcomes", "expected", "sentence"),
    [
        ({"alarms": 3.0, "alarm_s@host.dead": 7.0}, Judgement.PASS, "7s (expected ≤ "),
        ({"alarms": 3.0, "alarm_s": 7.0}, Judgement.FAIL, "No alarm was raised (expected ≤ "),
        ({}, Judgement.INCONCLUSIVE, "Could not be measured"),
    ],
)
def test_an_alarm_that_never_came_was_late_unless_nobody_could_be_asked(
    outcomes: dict[str, float], expected: Judgement, sentence: str
) -> None:
    verdict = judge(experiment(expectations=(SOON,)), CONTROL, a_run("11111111111", **outcomes))
    assert verdict.judgement is expected
    assert verdict.findings[0].sentence.startswith(sentence)


def test_of_a_fault_that_was_not_seen_no_alarm_is_missed() -> None:
    run = replace(a_run("11111111111", alarms=0.0), faults=(replace(SEEN, observed=False),))
    verdict = judge(experiment(expectations=(SOON,)), CONTROL, run)
    assert verdict.judgement is Judgement.INCONCLUSIVE


def test_of_a_fault_that_was_not_seen_nothing_is_learned() -> None:
    asked = experiment(hypothesis(When.EDGE))
    run = a_run("11111111111")
    unseen = replace(run, faults=(replace(SEEN, observed=False),))
    assert judge(asked, CONTROL, unseen).judgement is Judgement.INCONCLUSIVE
    assert judge(asked, CONTROL, replace(run, faults=())).judgement is Judgement.INCONCLUSIVE
    stays = replace(run, faults=(replace(SEEN, unhealed="it is gone."),))
    assert judge(asked, CONTROL, stays).why == "The fault plug could not be healed: it is gone."


def test_a_random_fault_that_stays_leaves_it_open() -> None:
    drawn = replace(SEEN, name="random-1", unhealed="it is gone.")
    run = replace(a_run("11111111111"), faults=(SEEN, drawn))
    why = judge(experiment(hypothesis(When.EDGE)), CONTROL, run).why
    assert why == "The fault random-1 could not be healed: it is gone."


def test_an_abort_condition_that_was_never_measured_leaves_it_open() -> None:
    asked = replace(experiment(hypothesis(When.EDGE)), aborts=(replace(ALL_RUN, pattern="db"),))
    verdict = judge(asked, CONTROL, a_run("11111111111"))
    assert verdict.judgement is Judgement.INCONCLUSIVE
    assert verdict.why == "An abort condition was never measured: VMs running of db ≥ 100 %."


@pytest.mark.parametrize(
    ("bound_s", "comparison", "expected"),
    [
        (20.0, Comparison.AT_MOST, Judgement.INCONCLUSIVE),
        (5.0, Comparison.AT_MOST, Judgement.FAIL),
        (5.0, Comparison.AT_LEAST, Judgement.PASS),
    ],
)
def test_what_lasts_at_the_end_is_a_lower_bound(
    bound_s: float, comparison: Comparison, expected: Judgement
) -> None:
    """One VM was back after 2 s, the other is lost since 1 s."""
    lost = ObservedFailover("db", "cna-01", "", "host lost", 1.0, (), UNDER_WAY)
    run = replace(a_run("11111111111", rto_s=2.0), recoveries=(lost,))
    asked = experiment(expectations=(Condition("rto_s", comparison, bound_s),))
    (finding,) = judge(asked, CONTROL, run).findings
    assert finding.judgement is expected
    assert "after 9s, db didn't come back" in finding.sentence.lower()


def test_a_failure_counts_whether_or_not_the_fault_was_seen() -> None:
    asked = experiment(hypothesis(When.END))
    run = replace(a_run("11111111155"), faults=(replace(SEEN, observed=False),))
    assert judge(asked, CONTROL, run).judgement is Judgement.FAIL


def test_a_broken_invariant_fails_unasked() -> None:
    run = replace(
        a_run("11111111111"), violations=("at most one instance of a VM acts at 4.0 s: two",)
    )
    assert judge(experiment(hypothesis(When.EDGE)), CONTROL, run).judgement is Judgement.FAIL


@pytest.mark.parametrize("when", [When.END, When.EDGE])
def test_nothing_held_at_an_end_that_did_not_come(when: When) -> None:
    run = replace(a_run("1111"), aborted="The run was interrupted at 3.0 s.")
    (finding,) = judge(experiment(hypothesis(when)), CONTROL, run).findings
    assert finding.judgement is Judgement.INCONCLUSIVE
    assert "because the run was aborted" in finding.sentence


def test_a_fault_that_missed_one_of_its_targets_teaches_nothing_for_sure() -> None:
    part = replace(SEEN, targets=("web-01", "web-02"), missed=("web-02",), unseen="it is off")
    verdict = judge(
        experiment(hypothesis(When.EDGE)), CONTROL, replace(a_run("11111111111"), faults=(part,))
    )
    assert verdict.judgement is Judgement.INCONCLUSIVE
    assert verdict.why == "The fault plug had no visible effect on web-02: it is off."


def test_what_was_ended_early_is_aborted() -> None:
    run = replace(a_run("11115555555"), aborted="The run was interrupted at 5.0 s.")
    verdict = judge(experiment(hypothesis(When.END)), CONTROL, run)
    assert (verdict.judgement, verdict.why) == (
        Judgement.ABORTED,
        "The run was interrupted at 5.0 s.",
    )


def test_aborts_want_a_value() -> None:
    condition = Condition("vms_running_share", Comparison.AT_MOST, 0.5)
    assert meets_abort_condition(condition, Measurement(1.0, {"vms_running_share": 0.5}))
    assert not meets_abort_condition(condition, Measurement(1.0, {"vms_running_share": 0.6}))
    assert not meets_abort_condition(condition, Measurement(1.0, {}))


def a_client(vm: str, requests: int, answered: int) -> ClientResult:
    return ClientResult(f"client-{vm}", vm, requests, answered, None, (), (), 0, 0)


@pytest.mark.parametrize(
    ("figure", "silent", "why"),
    [
        ("answered_share", a_client("db", 0, 0), "no request from client-db completed"),
        ("latency_p95_s", a_client("db", 0, 0), "no request from client-db completed"),
        ("latency_p95_s", a_client("db", 9, 0), "no request from client-db was answered"),
        ("answered_share", a_client("db", 9, 0), ""),
        ("answered_share", replace(a_client("db", 0, 0), exists=False), ""),
        ("vms_running_share", a_client("db", 0, 0), ""),
        ("traffic_answered_share", TrafficResult("sql", "db", "x", 0, 0, None, ()), "db to x"),
        ("traffic_latency_p95_s", TrafficResult("sql", "db", "x", 9, 0, 9.0, ()), "db to x"),
    ],
)
def test_those_who_answer_do_not_prove_it_of_the_silent(
    figure: str, silent: ClientResult | TrafficResult, why: str
) -> None:
    """The figure is that of the others, and within its bound."""
    holds = Hypothesis("holds", Condition(figure, Comparison.AT_LEAST, 0.0), When.CONTINUOUS)
    run = Run(tuple(Measurement(float(at_s), {figure: 1.0}) for at_s in range(11)), {})
    run = replace(run, faults=(SEEN,), clients=(a_client("web", 9, 9),))
    if isinstance(silent, ClientResult):
        run = replace(run, clients=(*run.clients, silent))
    else:
        run = replace(run, traffic=(silent,))
    (finding,) = judge(experiment(holds), run, run).findings
    assert finding.judgement is (Judgement.INCONCLUSIVE if why else Judgement.PASS)
    assert why in finding.sentence
    others = replace(holds, condition=replace(holds.condition, pattern="web"))
    looks = tuple(Measurement(look.at_s, {f"{figure}@web": 1.0}) for look in run.samples)
    run = replace(run, looks=looks)
    assert judge(experiment(others), run, run).findings[0].judgement is Judgement.PASS


@pytest.mark.parametrize(
    ("to_s", "expected"), [(9.0, Judgement.PASS), (10.0, Judgement.INCONCLUSIVE)]
)
def test_the_latency_of_a_vm_that_is_away_at_the_end_is_unknown(
    to_s: float, expected: Judgement
) -> None:
    quick = Hypothesis("quick", Condition("latency_p95_s", Comparison.AT_MOST, 1.0), When.EDGE)
    looks = tuple(Measurement(float(at_s), {"latency_p95_s": 0.1}) for at_s in range(11))
    away = replace(a_client("db", 9, 5), gaps=((5.0, to_s),))
    run = Run(looks, {}, faults=(SEEN,), clients=(a_client("web", 9, 9), away))
    assert judge(experiment(quick), run, run).findings[0].judgement is expected
