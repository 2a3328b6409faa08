"""Measures of failovers and of clients in the outcome of a run."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from cluster.cli.sim.summary import availability_lines
from cluster.simulated.runs.availability import Availability, ReadBack, bound_s, merged
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.run import RunRequest, run
from cluster.simulated.runs.summary import campaign_document, document_of
from fusion.base.request_counts import RequestCounts
from fusion.chaos.faults.distributions import Exponential
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.plan import FaultPlan, Recurrence
from fusion.vms.guest.ledger import Ledger
from tests.simulated.bugs.replacing import replaced
from tests.support.worlds.small_worlds import small_request
from tests.support.worlds.trial import stored_datacenter

CRASHES = FaultPlan(
    {FaultKind.HOST_CRASH: Recurrence(after=Exponential(60.0), lasts=Exponential(600.0))},
    heal_s=0.0,
)


def crashing(seed: int) -> RunRequest:
    """Return a run of 90 s in which hosts die and stay dead."""
    return RunRequest(replace(stored_datacenter(), seed=seed, faults=CRASHES), 90.0)


@pytest.fixture(scope="module")
def outcome() -> RunOutcome:
    return run(crashing(seed=3))


def test_failovers_are_measured_from_the_last_sign_of_life(outcome: RunOutcome) -> None:
    measures = outcome.availability
    assert outcome.sound
    assert measures is not None
    assert len(measures.failover_s) > 0
    lease_s = stored_datacenter().lease_s
    assert min(measures.failover_s) > lease_s - stored_datacenter().renewal_s
    assert measures.percentile_s(50) <= measures.percentile_s(99) <= measures.percentile_s(100)
    assert measures.percentile_s(100) == max(measures.failover_s)
    assert measures.bound_s == bound_s(stored_datacenter())


def test_clients_are_measured_and_their_ledgers_read_back(outcome: RunOutcome) -> None:
    measures = outcome.availability
    assert measures is not None
    assert 0 < measures.counts.answered < measures.counts.requests
    assert measures.longest_gap_s > min(measures.failover_s) - 1.0
    assert measures.read_back.lost_durable == 0
    assert measures.read_back.unread < len(stored_datacenter().clients)


def test_one_seed_measures_the_same_again(outcome: RunOutcome) -> None:
    again = run(crashing(seed=3))
    assert (again.digest, again.availability) == (outcome.digest, outcome.availability)


def test_entries_that_guests_do_not_find_are_a_violation() -> None:
    def forgetful(_: object) -> object:
        return lambda ledger, client: ([], [])

    calm = replace(stored_datacenter(), faults=None)
    with replaced(Ledger, "runs", forgetful):
        outcome = run(RunRequest(calm, 30.0))
    (finding,) = outcome.violations
    assert finding.invariant == "durable entries are never lost"
    assert finding.text.endswith(" durable entries are missing from the guests' ledgers")


def test_the_documents_have_it(outcome: RunOutcome) -> None:
    measures = outcome.availability
    assert measures is not None
    figures = json.loads(json.dumps(document_of(outcome)))["availability"]
    assert figures["failovers"] == len(measures.failover_s)
    assert figures["failover_max_s"] == max(measures.failover_s)
    assert figures["lost_durable"] == 0
    both = campaign_document([outcome, outcome], 2, 1.0, False)["availability"]
    assert both["failovers"] == 2 * len(measures.failover_s)
    assert both["failover_p50_s"] == pytest.approx(figures["failover_p50_s"], rel=0.2)
    assert both["longest_gap_s"] == figures["longest_gap_s"]
    assert document_of(run(small_request(for_s=3.0)))["availability"] is None


ONE = Availability(
    failover_s=(10.0, 14.0),
    gave_up=1,
    bound_s=20.0,
    counts=RequestCounts(1100, 100),
    longest_gap_s=15.5,
    read_back=ReadBack(lost=3, lost_durable=0, unread=1),
)


def test_runs_add_up() -> None:
    other = replace(ONE, failover_s=(), longest_gap_s=16.0, read_back=ReadBack(lost=1))
    assert merged([ONE, other]) == replace(
        ONE,
        gave_up=2,
        counts=RequestCounts(2200, 200),
        longest_gap_s=16.0,
        read_back=ReadBack(lost=4, unread=1),
    )


def test_the_summary_says_it_in_plain_words(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "300")
    assert list(availability_lines(ONE)) == [
        "failovers     2 VMs recovered after a failure, median 12s, longest downtime 14s; 1 VM "
        "did not recover; failover after a single host failure takes at most 20s",
        "clients       1,100 of 1,200 requests got a response; "
        "longest gap between responses 15.5s; "
        "3 acknowledged entries lost, 0 of them from disk; "
        "data on 1 VM could not be read at the end",
    ]
    nothing = replace(ONE, failover_s=(), gave_up=0, counts=RequestCounts())
    assert list(availability_lines(nothing)) == []


def test_the_summary_counts_missed_turns(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "300")
    _, clients = availability_lines(replace(ONE, counts=RequestCounts(60, 5, 55, 7)))
    assert (
        "60 of 120 requests got a response (5 failed, 55 not sent because clients were waiting)"
        in clients
    )
    assert "7 more still pending" in clients
