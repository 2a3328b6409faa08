"""The account of a finding has the outage that its figure counts, and no other."""

from dataclasses import replace

import pytest

from fusion.chaos.experiment.deciding import account_for, deciding_finding
from fusion.chaos.experiment.evidence import (
    NO_CONTROL,
    Finding,
    Judgement,
    LostVm,
    Measurement,
    ObservedFailover,
    Run,
)
from fusion.chaos.experiment.late_findings import late_account
from fusion.chaos.experiment.observations import observed_behind
from fusion.chaos.experiment.spec import Comparison, Condition, Hypothesis, When
from fusion.chaos.experiment.verdict import judge
from fusion.health.accounts.outage_account import AccountKind
from tests.support.experiments.chaos_evidence import (
    account,
    client,
    guest_outage,
    passed,
    service_result,
    with_services,
)


def twice(name, kind):
    first = account(name, 10, ("fencing", "h1", 10), ("guest-boot", name, 10), kind=kind)
    second = account(name, 50, ("pool-stall", "tank", 15), kind=kind)
    return replace(first, phases=first.phases + second.phases)


def running_at(at_s):
    return 2 - (at_s >= 10) - (10 <= at_s < 30 or 50 <= at_s < 65)


#: ``db`` is restarted and stalls later, ``wiki`` has no HA, and ``late`` fails near the end.
RUN = Run(
    looks=tuple(Measurement(at_s, {"vms_running": running_at(at_s)}) for at_s in range(101)),
    outcomes={"rto_s": 20.0},
    recoveries=(
        ObservedFailover("db", "h1", "h2", "", 10, (("detect", 4), ("boot", 16)), "running", True),
    ),
    lost_vms=(LostVm("late", 98),),
    guest_outages=(guest_outage("wiki", 10, float("inf")), guest_outage("db", 10, 30)),
    clients=(replace(client(0, missed=True), vm="db", gaps=((10, 30), (50, 65))),),
    services=(
        service_result("shop", 35, 20, 0),
        service_result("pay", 25, 25, 0, objective=0.9999),
    ),
    accounts=(
        twice("shop", AccountKind.SERVICE),
        account("pay", 10, ("takeover", "db", 25), kind=AccountKind.SERVICE),
        twice("db", AccountKind.VM),
        account("wiki", 10, ("ha-off", "wiki", 90)),
        account("late", 98, ("fencing", "h3", 2)),
    ),
)


def failure(figure, pattern=""):
    return Finding(Condition(figure, Comparison.AT_MOST, 0.0, pattern), Judgement.FAIL, "")


def decided(finding, run=RUN):
    found = account_for(finding, run)
    return found and (found.name, found.lost_s)


@pytest.mark.parametrize(
    ("figure", "pattern", "expected"),
    [
        ("service_lost_s", "", ("shop", 35)),
        ("service_lost_s", "p*", ("pay", 25)),
        ("service_longest_outage_s", "", ("pay", 25)),
        ("service_longest_outage_s", "shop", ("shop", 20)),
        ("service_error_budget_used", "", ("pay", 25)),
        ("rto_s", "", ("db", 20)),
        ("detection_s", "", ("db", 4)),
        ("given_up", "", ("late", 2)),
        ("longest_gap_s", "", ("db", 20)),
        ("errors", "", ("db", 35)),
        ("errors", "wiki", None),
        ("lost_entries", "", None),
    ],
)
def test_an_expectation_has_the_time_that_its_figure_counts(figure, pattern, expected):
    assert decided(failure(figure, pattern)) == expected


@pytest.mark.parametrize(
    ("comparison", "bound", "value", "expected"),
    [(">=", 1, 0, ("db", 20)), (">=", 2, 0, ("wiki", 90)), (">=", 0, 0, None), ("<=", 0, 1, None)],
)
def test_a_hypothesis_has_the_outage_that_broke_it(comparison, bound, value, expected):
    condition = Condition("vms_running", Comparison(comparison), bound)
    hypothesis = Hypothesis("enough", condition, When.CONTINUOUS)
    assert decided(Finding(hypothesis, Judgement.FAIL, "", value)) == expected


def test_no_earlier_outage_explains_what_happened_in_the_epilogue():
    finding = failure("rto_s")
    accounts = (late_account(finding, RUN, RUN),)
    assert decided(finding, replace(RUN, late_findings=(finding,), late_accounts=accounts)) is None


@pytest.mark.parametrize(("violations", "figure"), [((), "rto_s"), (("two instances",), None)])
def test_no_finding_decides_beside_a_violation(violations, figure):
    experiment = replace(passed().experiment, hypotheses=(), expectations=(failure("rto_s").of,))
    verdict = judge(experiment, NO_CONTROL, replace(RUN, violations=violations))
    finding = deciding_finding(replace(passed(), verdict=verdict))
    assert (finding and finding.condition.figure) == figure


@pytest.mark.parametrize(
    ("figure", "words"),
    [
        ("lost_entries", "not yet on disk were lost on web-01"),
        ("errors", "shop-01 (23)"),
        ("latency_p95_s", "slow responses from web-"),
        ("alarms", "24s: host cna-03 is dead"),
        ("hosts_faulty", "cna-03 (faulty)"),
        ("failovers", "HA restarted web-01"),
        ("migration_downtime_s", "build-02 for 210ms"),
        ("migrations_moved", "db-01 (cancelled)"),
        ("service_degraded_s", "any cache-* (for shop)"),
    ],
)
def test_a_failure_without_an_account_has_what_was_observed(figure, words):
    assert words in observed_behind(failure(figure), with_services().run)
