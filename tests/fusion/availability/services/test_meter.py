"""Measurement of services from single requests, when several things fail at once."""

from __future__ import annotations

import math
from dataclasses import replace

import pytest

from fusion.availability.services.clients import with_service_clients
from fusion.availability.services.history import ServiceHistory
from fusion.availability.services.meter import Checkpoint, ServiceMeter
from fusion.availability.services.outages import Outage
from fusion.availability.services.silences import ClientSilences
from fusion.availability.services.states import ServiceState, State
from fusion.availability.services.traffic import TrafficSilences
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec
from fusion.settings.traffic import RequestSpec
from fusion.spec import ClientSpec

APPS = ("app-1", "app-2")
DATA = ServiceSpec("data", (ServiceGroup(GroupKind.ANY, "db", ("db",), over="sql"),))
FRONT = ServiceSpec("front", (ServiceGroup(GroupKind.ANY, "app-*", APPS, takeover_s=3.0),))
ALWAYS = (-math.inf, math.inf)


class Bench:
    """Gives a meter requests that end at once. Each mapping has one period for some VMs.

    ``dead`` VMs neither answer nor send, ``closed`` ones refuse clients, and the database refuses
    the ``blocked`` senders.
    """

    def __init__(self, *, dead=(), closed=(), blocked=(), every_s=1.0, clients=()):
        self.dead, self.closed, self.blocked = dict(dead), dict(closed), dict(blocked)
        self.clients = with_service_clients(clients, (DATA, FRONT), ())
        self.pairs = [replace(RequestSpec("sql", app, "db", 5432), every_s=every_s) for app in APPS]
        first = {each.name: ServiceState(is_launching=True) for each in (DATA, FRONT)}
        self.shown = []  # states of the service "data" at each second
        self.start(Checkpoint(0.0, first), 0.0)
        self.meter.end_launch(2.0)

    def start(self, checkpoint, now_s):
        self.now_s = now_s
        self.meter = ServiceMeter((DATA, FRONT), self.clients, self.pairs, late_s=1.0)
        self.meter.begin(checkpoint, now_s)

    def during(self, periods, vm):
        from_s, to_s = periods.get(vm, (0.0, 0.0))
        return from_s <= self.now_s < to_s

    def run(self, until_s):
        while self.now_s < until_s:
            now_s = self.now_s = self.now_s + 0.5
            for row, each in enumerate(self.clients):
                if not now_s % each.every_s:
                    fails = self.during(self.dead, each.vm) or self.during(self.closed, each.vm)
                    self.meter.note_clients([(row, now_s, now_s, not fails)])
            for row, each in enumerate(self.pairs):
                if not now_s % each.every_s and not self.during(self.dead, each.sender):
                    fails = self.during(self.dead, "db") or self.during(self.blocked, each.sender)
                    self.meter.note_traffic([(row, now_s, now_s, not fails)] * 2)
            if now_s % 1.0:
                self.meter.advance(now_s)
                self.shown.append(self.state().state)
        return self

    def state(self, name="data"):
        return self.meter.checkpoint().states[name].at(self.now_s)


def both(period):
    return dict.fromkeys(APPS, period)


OVER_TRAFFIC = {
    "another sender is answered": ({"blocked": {"app-1": (20, 40)}}, 0),
    "all senders fail": ({"blocked": {"app-1": (20, 40), "app-2": (25, 45)}}, 15),
    "a dead sender hides nothing": ({"dead": {"app-1": (10, 60)}, "blocked": both((25, 45))}, 20),
    "a sender returns first": ({"dead": {"app-1": (10, 30), "db": (10, 70)}}, 60),
    "all senders return first": ({"dead": both((10, 30)) | {"db": (10, 70)}}, 60),
    "nobody asks, and clients are answered": ({"dead": both((10, 20))}, 0),
    "nobody asks, and clients fail": ({"dead": both((10, 50)) | {"db": (15, 30)}}, 15),
    "only clients are refused": ({"closed": {"db": (10, 50)}}, 0),
    "clients are never admitted": ({"closed": {"db": ALWAYS}, "dead": {"db": (10, 30)}}, 20),
    "senders admit no clients": ({"closed": both(ALWAYS), "blocked": both((10, 30))}, 20),
    "the senders die in the outage": ({"blocked": both((10, 60)), "dead": both((30, 50))}, 50),
    "the senders are cut off": ({"blocked": both((10, 30)), "closed": both((10, 30))}, 20),
    "between rare requests": ({"every_s": 40.0, "dead": {"db": (45, 65)}}, 20),
}


@pytest.mark.parametrize("case", OVER_TRAFFIC)
def test_a_vm_that_counts_by_the_requests_of_others(case):
    troubles, expected_s = OVER_TRAFFIC[case]
    bench = Bench(**troubles).run(100)
    assert (bench.state().lost_s, bench.state().unmeasured_s) == (expected_s, 0)
    down = [second for second, state in enumerate(bench.shown) if state is State.DOWN]
    assert down == list(range(down[0], down[-1] + 1) if expected_s else ()), "a false all-clear"


@pytest.mark.parametrize(("lasts_s", "expected_s"), [(1, 0), (2, 2), (20, 20)])
def test_a_long_time_limit_hides_no_failures_but_a_single_one(lasts_s, expected_s):
    clients = [ClientSpec(vm, vm, every_s=1.0, time_limit_s=30.0) for vm in APPS]
    bench = Bench(clients=clients, dead=both((10, 10 + lasts_s))).run(100)
    assert bench.state("front").lost_s == expected_s


@pytest.mark.parametrize(("waited_s", "silences"), [(4.9, []), (5.1, [(2.0, 7.1)])])
def test_a_long_time_limit_hides_no_long_wait(waited_s, silences):
    clients, traffic = ClientSilences(1.0, 30.0, 1.0), TrafficSilences("db", 1.0, 30.0)
    for request in ((1.0, 1.0, True), (2.0, 2.0 + waited_s, True)):
        clients.note(*request)
        traffic.note("web", *request)
    assert clients.read(8.0) == traffic.read({}, 8.0) == silences


def test_a_slow_client_does_not_hide_an_outage():
    bench = Bench(clients=[ClientSpec("nightly", "app-1", every_s=60.0)], dead=both((10, 30)))
    assert bench.run(100).state("front").lost_s == 20


def test_a_vm_that_is_started_later_is_not_missed_before():
    bench = Bench(dead={"app-2": (0, 50)}).run(10)
    assert bench.meter.awaited_vms() == ["app-2"]
    assert (bench.run(100).state("front").lost_s, bench.meter.awaited_vms()) == (0, [])


def test_a_service_that_never_answers_is_unmeasured_after_the_launch():
    state = Bench(dead={"db": ALWAYS}).run(100).state()
    assert (state.state, state.lost_s, state.unmeasured_s) == (State.UNKNOWN, 0, 98)


OPEN = [{"dead": {"db": (10, 1e9)}}, {"blocked": both((10, 1e9)), "dead": both((20, 1e9))}]


@pytest.mark.parametrize("troubles", OPEN, ids=["dead", "blocked"])
def test_an_open_outage_goes_on_after_a_pause_of_the_measurement(troubles):
    bench = Bench(**troubles).run(30.5)
    bench.start(bench.meter.checkpoint(), 50.0)
    state = bench.run(100).state()
    assert State.UP not in bench.shown[15:]
    assert state.unmeasured_s == pytest.approx(21, abs=0.5)
    assert state.lost_s + state.unmeasured_s == pytest.approx(90)


@pytest.mark.parametrize("troubles", [*OPEN, {"closed": {"db": ALWAYS}}, {}])
def test_a_skip_counts_as_the_time_itself(troubles):
    exact, skipping = Bench(**troubles).run(200), Bench(**troubles).run(40)
    skipping.meter.skip(40.0, 120.0)
    skipping.now_s += 120.0
    assert skipping.run(200).meter.history.states == exact.meter.history.states


@pytest.mark.parametrize("every_s", [1, 7])
def test_a_reader_has_the_totals_of_a_meter_that_restarts(every_s):
    bench, copy = Bench(dead={"db": (24, 70)}), ServiceHistory()
    for until_s in (30.5, 100.5):
        while bench.now_s + every_s < until_s:
            copy.add(bench.run(bench.now_s + every_s).meter.history.since(copy.settled_s))
        state = bench.run(until_s).state()
        bench.start(bench.meter.checkpoint(), 50.0)
    found = Outage.of(copy.states["data"], 2.0, 90.0)
    assert (found.lost_s, found.unmeasured_s) == pytest.approx((state.lost_s, state.unmeasured_s))
    assert found.lost_s + found.unmeasured_s == pytest.approx(46)


@pytest.mark.parametrize(
    ("client_s", "sender_s", "late_s", "delay_s", "warm_up_s"),
    [
        (2.0, None, 9.0, 2.0, 3.0),
        (9.0, None, 9.0, 5.0, 6.0),
        (0.5, 1.0, 1.0, 3.0, 1.5),
        (2.0, 2.0, 1.0, 5.0, 3.0),
        (2.0, 2.0, 9.0, 11.0, 3.0),
    ],
)
def test_states_settle_after_the_time_limits_of_the_requests_that_count(
    client_s, sender_s, late_s, delay_s, warm_up_s
) -> None:
    clients = [ClientSpec("own", "db", client_s, client_s), ClientSpec("other", "mail", 4.0, 4.0)]
    pairs = [RequestSpec("backup", "app-1", "db", 22, time_limit_s=30.0)]
    pairs += [RequestSpec("sql", "app-1", "db", 5432, time_limit_s=sender_s)] if sender_s else []
    meter = ServiceMeter([DATA], clients, pairs, late_s)
    assert meter.warm_up_s == warm_up_s
    meter.begin(Checkpoint(10.0, {"data": ServiceState(at_s=10.0)}), 10.0)
    assert len(meter.history.states["data"]) == 1
    meter.advance(10.5)
    assert meter.history.settled_s == pytest.approx(10.0)
    meter.advance(50.0)
    meter.advance(40.0)
    assert (meter.history.settled_s, meter.history.now_s) == (50.0 - delay_s, 50.0)


def test_the_launch_ends_once() -> None:
    bench = Bench(dead={"db": ALWAYS})
    bench.meter.end_launch(8.0)
    assert bench.run(10.5).state().unmeasured_s == 8.5


def test_a_checkpoint_has_only_silences_that_last() -> None:
    bench = Bench(closed={"app-1": (5.0, 10.5), "app-2": (6.0, 20.0)}).run(10.5)
    assert bench.meter.checkpoint().silent_s == {("app-2", ""): 6.0}
    assert bench.meter.awaited_vms() == []


def test_senders_are_awaited_until_their_first_request() -> None:
    assert Bench(every_s=10.0).run(5.5).meter.awaited_vms() == list(APPS)


def test_states_are_steady_unless_a_takeover_is_under_way() -> None:
    bench = Bench(dead={"app-1": (5.0, 99.0), "app-2": (10.0, 99.0)})
    steady = [bench.run(until_s).meter.is_steady for until_s in (4.5, 6.5, 9.5, 20.5)]
    assert steady == [True, False, True, True]


def test_a_measurement_that_continues_does_not_wait_for_rare_senders() -> None:
    bench = Bench(every_s=20.0).run(21.5)
    bench.start(bench.meter.checkpoint(), 22.0)
    assert bench.run(26.5).state().state is State.UP


def test_clients_end_an_outage_that_they_saw_before_the_measurement_paused() -> None:
    bench = Bench(dead={"db": (5.0, 12.0), **dict.fromkeys(APPS, (8.0, 99.0))}).run(10.5)
    bench.start(bench.meter.checkpoint(), 11.0)
    assert bench.run(20.5).state().state is State.UP


def test_the_member_that_answers_for_a_guest_cluster_leads() -> None:
    service = ServiceSpec("app", (ServiceGroup(GroupKind.PRIMARY, "app-*", APPS),))
    meter = ServiceMeter([service], [ClientSpec(vm, vm, 1.0, 3.0) for vm in APPS], [], 0.0)
    meter.begin(Checkpoint(0.0, {"app": ServiceState()}), 0.0)
    for now_s, member in enumerate("1111212222221111"):
        meter.note_clients([(row, now_s, now_s, True) for row in range(2)])
        meter.note_active(APPS, f"app-{member}", now_s)
        meter.advance(now_s + 0.5)
    leaders = {each.at_s: each.leaders[0] for each in meter.history.states["app"][1:]}
    assert leaders == {2: "app-1", 4: "app-2", 5: "app-1", 6: "app-2", 12: "app-1"}


def test_the_member_that_is_active_before_the_first_state_leads_from_then_on() -> None:
    service = ServiceSpec("app", (ServiceGroup(GroupKind.PRIMARY, "app-*", APPS),))
    meter = ServiceMeter([service], [ClientSpec(vm, vm, 1.0, 3.0) for vm in APPS], [], 0.0)
    meter.begin(Checkpoint(0.0, {"app": ServiceState()}), 0.0)
    for now_s in range(8):
        meter.note_clients([(row, now_s, now_s, True) for row in range(2)])
        meter.note_active(APPS, "app-2", now_s)
        meter.advance(now_s + 0.5)
    assert {each.at_s: each.leaders[0] for each in meter.history.states["app"][1:]} == {2: "app-2"}


def test_a_new_active_member_does_not_change_who_led_before() -> None:
    service = ServiceSpec("app", (ServiceGroup(GroupKind.PRIMARY, "app-*", APPS),))
    meter = ServiceMeter([service], [ClientSpec(vm, vm, 1.0, 3.0) for vm in APPS], [], 0.0)
    meter.begin(Checkpoint(0.0, {"app": ServiceState()}), 0.0)
    for now_s in range(16):
        meter.note_clients([(0, now_s, now_s, True), (1, now_s, now_s, not 5 <= now_s < 10)])
        if now_s >= 3:
            meter.note_active(APPS, "app-2" if now_s < 11 else "app-1", now_s)
        meter.advance(now_s + 0.5)
    leaders = {each.at_s: each.leaders[0] for each in meter.history.states["app"][1:]}
    assert leaders == {2: "app-1", 3: "app-2", 5: "app-1", 10: "app-2", 11: "app-1"}
