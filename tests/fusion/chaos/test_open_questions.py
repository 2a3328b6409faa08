"""Verdicts on experiments without conditions."""

import math
from dataclasses import replace

import pytest

from fusion.chaos.experiment.evidence import Measurement, ObservedFault, OperatorRequest, Run
from fusion.chaos.experiment.spec import Experiment
from fusion.chaos.experiment.verdict import judge
from fusion.health.vm_fates.downtime import VmDowntime

EXPERIMENT = Experiment("open", "What happens?", "demo", 60.0, ())
QUIET = Run((Measurement(0.0, {}), Measurement(60.0, {})), {})
FAULT = ObservedFault("crash", "host_crash", ("h1",), (), 5.0, 60.0, observed=True)
DOWN = replace(QUIET, downtimes=(VmDowntime("db", stalls=((20.0, math.inf),)),))
PAUSED = replace(QUIET, downtimes=(VmDowntime("db", pauses=((20.0, 20.1),)),))


def ordered(at_s):
    return replace(DOWN, orders=(OperatorRequest(at_s, "vm reboot", "db"),))


#: The control, the run, and the verdict.
CASES = {
    "nothing": (QUIET, QUIET, "observed"),
    "unfinished outage": (QUIET, DOWN, "observed"),
    "fault not healed": (QUIET, replace(QUIET, faults=(replace(FAULT, unhealed="x"),)), "observed"),
    "violation": (QUIET, replace(QUIET, violations=("db runs twice",)), "fail"),
    "no effect": (QUIET, replace(QUIET, faults=(replace(FAULT, observed=False),)), "inconclusive"),
    "outage in the control": (DOWN, DOWN, "inconclusive"),
    "outage before an order": (ordered(30.0), DOWN, "inconclusive"),
    "outage by an order": (ordered(20.0), DOWN, "observed"),
    "migration in the control": (PAUSED, DOWN, "observed"),
    "violation in the control": (replace(QUIET, violations=("x",)), DOWN, "inconclusive"),
    "abort": (QUIET, replace(QUIET, aborted="The run was interrupted."), "aborted"),
}


@pytest.mark.parametrize("name", CASES)
def test_only_a_violation_fails_and_only_missing_effects_or_a_bad_control_leave_doubt(name):
    control, run, expected = CASES[name]
    assert judge(EXPERIMENT, control, run).judgement == expected


def test_an_incomplete_record_is_not_told_as_no_harm():
    verdict = judge(EXPERIMENT, QUIET, replace(QUIET, unrecorded="a journal is damaged"))
    assert verdict.why == "The VMs' final state is unknown because a journal is damaged."
