"""A few quick requests do not end the failure of a latency."""

from dataclasses import replace

import pytest

from fusion.chaos.experiment.evidence import NO_CONTROL, Measurement, ObservedFault, Run
from fusion.chaos.experiment.failing_periods import failing_periods
from fusion.chaos.experiment.hypotheses import is_tolerating, judge_hypothesis
from fusion.chaos.experiment.late_findings import late_findings
from fusion.chaos.experiment.spec import Comparison, Condition, Hypothesis, When
from tests.support.experiments.chaos_evidence import passed

QUICK = Condition("latency_p95_s", Comparison.AT_MOST, 0.02)


def looks(course, answers=1, figure=QUICK.figure):
    """Return one measurement a second: ``x`` is a bad one."""
    return tuple(
        Measurement(float(at_s), {figure: 0.1 if sign == "x" else 0.005}, {figure: answers})
        for at_s, sign in enumerate(course)
    )


@pytest.mark.parametrize("figure", ["latency_p95_s", "traffic_latency_p95_s"])
@pytest.mark.parametrize(
    ("good", "answers", "expected"),
    [
        (19, 1, [(0, 21)]),
        (20, 1, [(0, 1), (22, 22)]),
        (1, 19, [(0, 3)]),
        (1, 20, [(0, 1), (3, 3)]),
        (30, 0, [(0, 32)]),
    ],
)
def test_twenty_good_requests_end_a_failure(figure, good, answers, expected):
    course = looks("xx" + "." * good + "x..", answers, figure)
    periods = failing_periods(replace(QUICK, figure=figure), course)
    assert [(each.from_s, each.to_s) for each in periods] == expected


def test_one_good_measurement_ends_the_failure_of_another_gauge():
    condition = replace(QUICK, figure="cpu_used_share")
    periods = failing_periods(condition, looks("xx.x..", figure=condition.figure))
    assert [(each.from_s, each.to_s) for each in periods] == [(0, 2), (3, 4)]


@pytest.mark.parametrize(("good", "expected"), [(19, "inconclusive"), (20, "pass")])
def test_a_run_has_to_go_on_until_a_failure_is_over(good, expected):
    hypothesis = Hypothesis("quick", QUICK, When.CONTINUOUS, 5.0)
    run = Run(looks(".xx" + "." * good), {})
    assert is_tolerating(hypothesis, run.samples, ()) == (expected != "pass")
    assert judge_hypothesis(hypothesis, NO_CONTROL, run).judgement == expected


@pytest.mark.parametrize(("good", "expected"), [(19, "fail"), (20, "pass")])
def test_good_requests_between_two_faults_count(good, expected):
    starts_s = 1.0, 3.0 + good
    faults = tuple(ObservedFault("", "slow_link", (), (), it, it + 1, True) for it in starts_s)
    run = Run(looks(".xx" + "." * good + "xx."), {}, faults=faults)
    hypothesis = Hypothesis("quick", QUICK, When.ON_CHAOS, 5.0)
    assert judge_hypothesis(hypothesis, NO_CONTROL, run).judgement == expected


@pytest.mark.parametrize(
    ("tolerance_s", "epilogue", "expected"),
    [(5, "", []), (5, ".x", ["fail"]), (7, ".x", ["inconclusive"]), (8, ".x", [])],
)
def test_the_epilogue_shows_whether_the_last_request_was_lucky(tolerance_s, epilogue, expected):
    hypothesis = Hypothesis("quick", QUICK, When.END, tolerance_s)
    experiment = replace(passed().experiment, hypotheses=(hypothesis,), expectations=())
    run = Run(looks(".xx.xxx."), {}, epilogue_s=20.0)
    longer = replace(run, looks=looks(".xx.xxx." + epilogue + "." * 20))
    assert [each.judgement for each in late_findings(experiment, run, longer)] == expected
