"""Results of trials, from the evidence of their runs."""

import math

import pytest

from cluster.tools.survey.analysis.failures import Failure, Part
from cluster.tools.survey.analysis.harm import Case, TrialResult
from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage, OutageStep
from fusion.chaos.experiment.evidence import (
    UNDER_WAY,
    Measurement,
    ObservedFailover,
    Run,
    TrafficResult,
)
from fusion.chaos.experiment.spec import Selector
from fusion.chaos.faults.kinds import FaultKind

WAITED = (("detect", 5.0), ("fence", 2.0), ("queue", 1.0))
WAITING = ("", WAITED, UNDER_WAY)


@pytest.mark.parametrize(
    ("read", "is_kept"),
    [
        (("h2", (*WAITED, ("place", 20.0), ("boot", 9.0)), "running"), True),
        (("h2", (*WAITED, ("place", 20.0)), UNDER_WAY), True),
        (("", WAITED, "gave up: no attempt is left"), True),
        (("h2", (*WAITED, ("place", 20.1), ("boot", 0.0)), "running"), False),
        (("h2", (*WAITED, ("place", 20.1)), UNDER_WAY), False),
        (("h2", WAITED, UNDER_WAY), False),
    ],
)
def test_a_host_that_takes_a_vm_after_the_end_does_not_count(read, is_kept):
    host, phases, outcome = read
    failover = ObservedFailover("web", "h1", host, "host", 2.0, phases, outcome)
    run = Run((Measurement(30.0, {}),), {}, recoveries=(failover,))
    case = Case.of(Failure(Part("host", "h1"), "dies", FaultKind.HOST_CRASH, Selector()), 60.0)
    [found] = TrialResult.of(case, run).recoveries
    assert (found.to_host, found.phases, found.outcome) == (read if is_kept else WAITING)


@pytest.mark.parametrize(("began_s", "count"), [(30.0, 1), (30.1, 0)])
def test_a_failover_that_begins_after_the_end_does_not_count(began_s, count):
    failover = ObservedFailover("web", "h1", "", "halted", began_s, WAITED, UNDER_WAY)
    run = Run((Measurement(30.0, {}),), {}, recoveries=(failover,))
    case = Case.of(Failure(Part("host", "h1"), "dies", FaultKind.HOST_CRASH, Selector()), 60.0)
    assert len(TrialResult.of(case, run).recoveries) == count


@pytest.mark.parametrize(("frozen", "silent"), [("web", set()), ("other", {"db"})])
def test_the_gap_of_a_frozen_sender_does_not_make_its_receiver_silent(frozen, silent):
    pair = TrafficResult("sql", "web", "db", 9, 9, 80.0, ((10.0, math.inf),))
    outage = GuestOutage(frozen, (OutageStep(10.0, DownCause.LEASE_ENDED, "h1"),))
    run = Run((Measurement(90.0, {}),), {}, traffic=(pair,), guest_outages=(outage,))
    case = Case.of(Failure(Part("host", "h1"), "dies", FaultKind.HOST_CRASH, Selector()), 60.0)
    assert TrialResult.of(case, run).silent == silent
