"""Accounts from hand-written facts: the rule for waits that overlap, and their words."""

import math
from dataclasses import replace
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage, OutageStep
from fusion.availability.services.outages import Outage
from fusion.availability.services.states import ServiceState
from fusion.availability.services.tracker import ServiceTracker
from fusion.base.periods import joined
from fusion.health.accounts.accounting import all_accounts
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.open_outages import open_outages
from fusion.health.accounts.steps import Step
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import cause_rows, format_causes, format_need
from fusion.health.faults import InjectedFault
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec
from fusion.spec import ClusterSpec, Datacenter

DB = ServiceGroup(GroupKind.ALL, "db", ("db",))
WEB = ServiceGroup(GroupKind.ANY, "web-*", ("web-1", "web-2"), takeover_s=4.0)
SERVICES = (
    ServiceSpec("shop", (WEB, DB)),
    ServiceSpec("portal", (ServiceGroup(GroupKind.SERVICE, "shop", service="shop"),)),
)
SITE = Datacenter("lab", (ClusterSpec("main"),), (), services=SERVICES)
NOW_S = 200.0


def wait(cause, from_s, to_s=math.inf, vm="db", **more):
    subject = {"fencing": "h1", "pool-stall": "tank", "pool-blocked": "tank"}.get(cause, vm)
    return Wait(vm, WaitCause(cause), subject, from_s, to_s, **more)


def facts_of(silences, *waits, **more):
    first = {it.name: ServiceState(has_answered=True) for it in SERVICES}
    asked = {(vm, ""): periods for vm, periods in silences.items()}
    states = ServiceTracker(SERVICES).changes(first, asked, 0.0, NOW_S)
    return Facts(datacenter=SITE, now_s=NOW_S, states=states, waits=waits, **{"guests": {}} | more)


def seconds(facts):
    return [(it.cause.value, round(it.lost_s, 1)) for it in all_accounts(facts)[0].phases]


@pytest.mark.parametrize(
    ("later_s", "cause"), [(0.001, "pool-stall"), (2.4, "pool-stall"), (2.6, "fencing")]
)
def test_of_open_waits_that_are_due_together_the_oldest_is_the_present_one(later_s, cause):
    stall = wait("pool-stall", 190, due_s=215)
    fencing = wait("fencing", 199, due_s=215 + later_s)
    account = all_accounts(facts_of({"db": [(190, math.inf)]}, stall, fencing))[0]
    assert account.awaited[0].cause == cause


BOOT = wait("guest-boot", 70, 100)


@pytest.mark.parametrize(
    ("waits", "expected"),
    [
        ([wait("fencing", 10, 70), wait("pool-stall", 15, 40)], [("fencing", 60)]),
        (
            [wait("fencing", 10, 40), wait("pool-stall", 15, 70)],
            [("fencing", 5), ("pool-stall", 55)],
        ),
        ([wait("fencing", 10, 68), wait("pool-stall", 15, 70)], [("fencing", 60)]),
        (
            [wait("fencing", 10, 67), wait("pool-stall", 15, 70)],
            [("fencing", 5), ("pool-stall", 55)],
        ),
        ([wait("fencing", 10, 69), wait("queue", 69, 70)], [("fencing", 59), ("queue", 1)]),
        ([wait("fencing", 10, 67.6)], [("fencing", 60)]),
        ([wait("fencing", 10, 67.4)], [("fencing", 57.4), ("no-answer", 2.6)]),
        ([wait("fencing", 12.4, 70)], [("fencing", 60)]),
        ([wait("fencing", 12.6, 70)], [("no-answer", 2.6), ("fencing", 57.4)]),
        ([], [("no-answer", 60)]),
    ],
)
def test_the_wait_that_ended_last_counts_and_gaps_stay_unexplained(waits, expected):
    assert seconds(facts_of({"db": [(10, 100)]}, *waits, BOOT)) == [*expected, ("guest-boot", 30)]


def test_a_wait_for_a_restart_that_never_came_explains_nothing():
    facts = facts_of({"db": [(10, 30)]}, wait("fencing", 10, 30))
    hang = GuestOutage("db", (OutageStep(10, DownCause.HOST_HANG, "h1"),), 30)

    assert seconds(facts) == [("no-answer", 20)]
    assert seconds(replace(facts, guests={"db": [hang]})) == [("host-down", 20)]


def test_the_late_renewals_of_a_hung_host_are_no_loss_of_storage():
    hang = GuestOutage("db", (OutageStep(10, DownCause.HOST_HANG, "h1"),), 20)
    facts = facts_of({"db": [(10, 23)]}, wait("no-storage", 9, 25), guests={"db": [hang]})

    assert "no-storage" not in dict(seconds(facts))


@pytest.mark.parametrize(
    ("fault", "cause"),
    [
        (InjectedFault("partition", ("h1",), 10, 30, ("service",)), "no-network"),
        (InjectedFault("partition", ("h1",), 10, 30, ("management",)), "no-answer"),
        (InjectedFault("partition", ("h1",), 2, 90, ("service",)), "no-answer"),
        (InjectedFault("slow_host", ("h1",), 10, 30), "no-answer"),
    ],
)
def test_only_a_fault_on_the_path_of_requests_at_that_time_is_a_cause(fault, cause):
    assert seconds(facts_of({"db": [(10, 30)]}, faults=[fault])) == [(cause, 20)]


def test_a_need_waits_for_the_vm_whose_return_meets_it():
    waits = [wait("order", 10, 150, "web-1"), wait("guest-boot", 50, 80, "web-2")]
    shop, portal = all_accounts(facts_of({"web-1": [(10, 150)], "web-2": [(50, 80)]}, *waits))

    assert format_causes(shop) == "2s takeover from web-1, 30s booting web-2"
    assert format_causes(portal) == format_causes(shop)
    assert (
        format_need(portal)
        == "portal needs shop, which needs any web-*; web-1, web-2 didn't respond"
    )
    assert len(shop.outages()) == 2


@pytest.mark.parametrize(
    ("targets", "peers", "to_s", "returns_s"),
    [
        (("h1",), ("h2", "vrm"), math.inf, math.inf),
        (("vrm",), ("h1",), math.inf, math.inf),
        (("h1",), ("vrm",), 190.0, 215.0),
        (("h1",), ("h2",), math.inf, 215.0),
        (("h2",), ("h1", "vrm"), math.inf, 215.0),
    ],
)
def test_no_return_is_promised_on_a_host_that_is_cut_off_from_the_vrm(
    targets, peers, to_s, returns_s
):
    then = (Step(WaitCause.GUEST_BOOT, "db", 5),)
    boot = Wait("db", WaitCause.HOST_BOOT, "h1", 150, due_s=210, then=then)
    fault = InjectedFault("partition", targets, 160, to_s, ("management",), peers)
    facts = facts_of({"db": [(150, math.inf)]}, boot, faults=[fault])
    assert all_accounts(facts)[0].returns_s == returns_s


def test_an_open_outage_has_an_end_unless_any_wait_lacks_a_timer():
    fencing = wait(
        "fencing",
        150,
        due_s=275,
        then=(Step(WaitCause.QUEUE, "db"), Step(WaitCause.GUEST_BOOT, "db", 60)),
    )

    def lines(*waits):
        [outage] = open_outages(all_accounts(facts_of({"db": [(150, math.inf)]}, *waits)))
        return outage.lines(NOW_S)

    assert lines(fencing) == [
        "down: shop for 50s, portal for 50s",
        "now: fencing of h1 (storage.lease), about 1m15s left",
        "then: booting db, 1m, if a host has room",
    ]
    assert lines(fencing, wait("pool-blocked", 160))[1:] == [
        "now: pool tank blocked",
        "won't recover automatically; it needs a repair or an operator",
    ]
    assert lines(wait("site-recovery", 150))[-1] == "won't be back until the recovery has finished"


VMS = st.sampled_from(["db", "web-1", "web-2"])
PERIODS = (
    st.lists(st.floats(0, 260), min_size=2, max_size=2)
    .map(sorted)
    .map(lambda it: (it[0], it[1] if it[1] < NOW_S else math.inf))
)
WAITS = st.builds(
    lambda cause, period, vm: wait(cause, *period, vm), st.sampled_from(WaitCause), PERIODS, VMS
)


@given(st.dictionaries(VMS, st.lists(PERIODS, max_size=3).map(joined)), st.lists(WAITS, max_size=8))
def test_phases_and_rows_add_up_to_the_downtime(silences, waits):
    facts = facts_of(silences, *waits)
    accounts = {account.name: account for account in all_accounts(facts)}

    for name, states in facts.states.items():
        lost_s = Outage.of(states, 0.0, NOW_S).lost_s
        if lost_s:
            account = accounts[name]
            assert account.lost_s == pytest.approx(lost_s)
            assert sum(row.seconds for row in cause_rows(account)) == pytest.approx(
                lost_s, abs=0.51
            )
            assert all(a.to_s <= b.from_s for a, b in pairwise(account.phases))
            assert account.is_open == states[-1].state.is_outage


@pytest.mark.parametrize(
    ("waits", "lag", "is_marked"),
    [
        ([], (9.5, 9.9), True),
        ([], (50.0, 55.0), False),
        ([wait("fencing", 10, 18), wait("guest-boot", 18, 20)], (9.5, 9.9), False),
        ([wait("fencing", 10, 18), wait("guest-boot", 18, 20)], (10.0, 18.0), True),
    ],
)
def test_an_outage_that_a_late_process_could_explain_is_marked(waits, lag, is_marked):
    facts = facts_of({"db": [(10, 20)]}, *waits, lags=[lag], guests=None)
    first = all_accounts(facts)[0].phases[0]
    assert ("overloaded machine" in first.wait.detail) is is_marked
