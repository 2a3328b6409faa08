"""A condition is a close call if, and only if, an error of the shortcuts could reverse it."""

import math

import pytest

from fusion.availability.assumed_values import DEMO
from fusion.chaos.experiment.close_calls import close_calls
from fusion.chaos.experiment.evidence import LeftOut, Measurement, Run
from fusion.chaos.experiment.spec import Comparison, Condition, Experiment, Hypothesis, When

ALL_RUN = Condition("vms_running", Comparison.AT_LEAST, 2.0)
SHIFT_S = 2.0


def run_with(*, down=range(0), skipped=range(0), **outcomes):
    """Return a run of 100 s, in which one of two VMs is down at the instants ``down``."""
    instants = (at_s for at_s in range(101) if at_s not in skipped)
    looks = (Measurement(at_s, {"vms_running": 2 - (at_s in down)}) for at_s in instants)
    return Run(tuple(looks), outcomes)


def calls_in(run, left_out, **conditions):
    experiment = Experiment("x", "Well?", "lab", 100.0, (), **conditions)
    return [call.why for call in close_calls(experiment, run, DEMO, left_out, SHIFT_S)]


@pytest.mark.parametrize("comparison", [Comparison.AT_MOST, Comparison.AT_LEAST, Comparison.EQUAL])
@pytest.mark.parametrize(
    ("bound", "error", "is_close"),
    [
        (17.9, 2.0, False),
        (18.1, 2.0, True),
        (21.9, 2.0, True),
        (22.1, 2.0, False),
        (20.0, 0.0, False),
        (900.0, math.inf, True),
    ],
)
def test_an_expectation_is_close_within_the_error(comparison, bound, error, is_close):
    expected = (Condition("rto_s", comparison, bound),)
    calls = calls_in(run_with(rto_s=20.0), LeftOut(errors={"rto_s": error}), expectations=expected)
    assert calls == ["rto_s is too close to its limit for shortcuts"] * is_close


@pytest.mark.parametrize(
    ("tolerance_s", "is_close"), [(16.0, False), (19.0, True), (21.0, True), (24.0, False)]
)
def test_a_hypothesis_is_close_if_it_fails_for_about_its_tolerance(tolerance_s, is_close):
    hypotheses = (Hypothesis("all run", ALL_RUN, When.CONTINUOUS, tolerance_s=tolerance_s),)
    calls = calls_in(run_with(down=range(10, 30)), LeftOut(), hypotheses=hypotheses)
    assert bool(calls) is is_close


@pytest.mark.parametrize(("down", "is_close"), [(range(10, 50), True), (range(10, 70), False)])
def test_a_gauge_that_passes_its_limit_in_a_skip_is_close(down, is_close):
    run = run_with(down=down, skipped=range(41, 60))
    hypotheses = (Hypothesis("all run", ALL_RUN, When.CONTINUOUS, tolerance_s=80.0),)
    calls = calls_in(run, LeftOut(skips=((40.0, 60.0),)), hypotheses=hypotheses)
    assert calls == ["vms_running crossed its limit during skipped time"] * is_close


def test_a_loss_of_entries_that_were_not_written_is_close_without_any_condition():
    left_out = LeftOut(errors={"lost_entries": math.inf})
    assert calls_in(run_with(lost_entries=3.0), left_out) == [
        "entries were lost from a period in which some writes were skipped"
    ]
