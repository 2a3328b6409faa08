"""States of services from silences, step by step and at once."""

from __future__ import annotations

import itertools
import math
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.availability.services.outages import outages
from fusion.availability.services.states import ServiceState, State
from fusion.availability.services.tracker import ServiceTracker, state_at
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec

END_S = 100.0
VMS = ("vm-1", "vm-2", "vm-3", "vm-4")
LEAST = {GroupKind.ANY: 1, GroupKind.PRIMARY: 1, GroupKind.AT_LEAST: 2}


@st.composite
def groups(draw) -> ServiceGroup:
    kind = draw(st.sampled_from([kind for kind in GroupKind if kind is not GroupKind.SERVICE]))
    vms = tuple(draw(st.lists(st.sampled_from(VMS), min_size=2, unique=True)))
    least = {GroupKind.ALL: len(vms), GroupKind.MAJORITY: len(vms) // 2 + 1}.get(kind)
    takeover_s, over = draw(st.sampled_from([0.0, 3.0, 20.0])), draw(st.sampled_from(["", "calls"]))
    return ServiceGroup(kind, "vm-*", vms, least or LEAST[kind], takeover_s, over)


@st.composite
def estates(draw) -> list[ServiceSpec]:
    """Return services, each of which can need those before it."""
    services: list[ServiceSpec] = []
    for number in range(draw(st.integers(1, 3))):
        needs = draw(st.lists(groups(), min_size=1, max_size=3))
        if services and draw(st.booleans()):
            other = draw(st.sampled_from(services)).name
            needs.append(ServiceGroup(GroupKind.SERVICE, other, service=other))
        wants = draw(st.lists(groups(), max_size=1))
        services.append(ServiceSpec(f"s{number}", tuple(needs), tuple(wants)))
    return services[::-1]


@st.composite
def silences(draw) -> dict[tuple[str, str], list[tuple[float, float]]]:
    """Return when VMs are silent. They answer at first, and some never again."""
    found = {}
    for vm in VMS:
        for over in ("", "calls"):
            edges = draw(st.lists(st.integers(1, 99), unique=True, max_size=6))
            at_s = [*map(float, sorted(edges)), *([math.inf] if len(edges) % 2 else [])]
            found[vm, over] = list(zip(at_s[::2], at_s[1::2], strict=True))
    return found


def advanced(tracker, states, silent, from_s, to_s):
    changes = tracker.changes(states, silent, from_s, to_s)
    return {name: changes.get(name, [state])[-1].at(to_s) for name, state in states.items()}


@given(estates(), silences(), st.lists(st.floats(0.0, END_S), max_size=20), st.floats(0.0, 5.0))
def test_states_agree_with_outages(services, silent, looks, delay_s) -> None:
    """Silences are known ``delay_s`` late, and their ends only once they have ended."""
    course = ServiceTracker(services)
    states, at_s = {each.name: ServiceState() for each in services}, 0.0
    for now_s in [*sorted(looks), END_S + delay_s]:
        known = {
            key: [(a, b if b <= now_s else math.inf) for a, b in periods if a + delay_s <= now_s]
            for key, periods in silent.items()
        }
        from_s, at_s = at_s, min(max(now_s - delay_s, at_s), END_S)
        states = advanced(course, states, known, from_s, at_s)
    expected = outages(services, silent, END_S)
    for name, outage in expected.items():
        found = states[name]
        assert bool(found.reason) == bool(found.silent)
        assert found.lost_s == pytest.approx(outage.lost_s, abs=1e-6)
        last = outage.steps[-1] if outage.steps else None
        if last is not None and last.to_s == END_S:
            assert (found.share, found.reason) == (pytest.approx(last.share), last.reason)
            assert found.state is (State.PARTLY_DOWN if last.share else State.DOWN)
        else:
            assert found.state in (State.UP, State.DEGRADED)


def web(takeover_s: float = 0.0) -> ServiceGroup:
    return ServiceGroup(GroupKind.ANY, "web-*", ("web-1", "web-2"), 1, takeover_s)


def after(services: list[ServiceSpec], silent: dict[str, tuple[float, float]], *looks: float):
    """Return the state of the first service at the last of ``looks``; all VMs answer at 0."""
    course = ServiceTracker(services)
    states = {each.name: ServiceState() for each in services}
    periods = {(vm, ""): [period] for vm, period in silent.items()}
    for from_s, to_s in itertools.pairwise((0.0, *looks)):
        states = advanced(course, states, periods, from_s, to_s)
    return states[services[0].name]


def test_a_takeover_ends_an_outage_and_silence_of_all_lasts() -> None:
    shop = [ServiceSpec("shop", (web(takeover_s=5.0),))]
    found = after(shop, {"web-1": (10.0, math.inf)}, 12.0)
    assert (found.state, found.share, found.lasts) == (State.PARTLY_DOWN, 0.5, False)
    found = after(shop, {"web-1": (10.0, math.inf), "web-2": (14.0, math.inf)}, 12.0, 30.0)
    assert (found.state, found.since_s, found.lasts) == (State.DOWN, 10.0, True)
    assert (found.reason, found.silent) == ("any web-*", ("web-1", "web-2"))


def test_only_wanted_vms_degrade() -> None:
    shop = [ServiceSpec("shop", (web(),), (ServiceGroup(GroupKind.ANY, "cache", ("cache",)),))]
    found = after(shop, {"cache": (10.0, math.inf)}, 20.0)
    assert (found.state, found.since_s, found.silent) == (State.DEGRADED, 10.0, ("cache",))
    assert found.lost_s == 0.0


def test_a_service_counts_once_it_has_answered() -> None:
    shop = [ServiceSpec("shop", (ServiceGroup(GroupKind.ALL, "web-*", ("web-1", "web-2"), 2),))]
    course = ServiceTracker(shop)
    boots = {("web-2", ""): [(0.0, 20.0)], ("web-1", ""): [(0.0, 15.0), (40.0, 45.0)]}
    course.launched_s = 12.0
    states = advanced(course, {"shop": ServiceState(is_launching=True)}, boots, 0.0, 10.0)
    assert (states["shop"].state, states["shop"].silent) == (State.UNKNOWN, ("web-1", "web-2"))
    found = advanced(course, states, boots, 10.0, 50.0)["shop"]
    assert (found.state, found.since_s) == (State.UP, 45.0)
    assert (found.lost_s, found.unmeasured_s) == (5.0, 8.0)


@pytest.mark.parametrize(("boot_s", "leader"), [(29.0, "db-1"), (31.0, "db-2")])
def test_the_first_vm_leads_if_it_answers_by_the_end_of_the_launch(boot_s, leader) -> None:
    group = ServiceGroup(GroupKind.PRIMARY, "db-*", ("db-1", "db-2"), takeover_s=15.0)
    tracker = ServiceTracker([ServiceSpec("data", (group,))])
    tracker.launched_s = 30.0
    boots = {("db-1", ""): [(-math.inf, boot_s)], ("db-2", ""): [(-math.inf, 20.0)]}
    found = advanced(tracker, {"data": ServiceState(is_launching=True)}, boots, 0.0, 60.0)["data"]
    assert (found.leaders, found.lost_s, found.unmeasured_s) == ((leader,), 0.0, 0.0)


PRIMARY = ServiceGroup(GroupKind.PRIMARY, "vm-*", VMS[:2])
SINGLE = ServiceGroup(GroupKind.ANY, "vm-3", ("vm-3",))
WELL = ServiceState(state=State.UP, share=1.0, has_answered=True, leaders=("",))


def test_a_service_that_is_up_follows_one_that_it_needs() -> None:
    shop = ServiceSpec("shop", (ServiceGroup(GroupKind.SERVICE, "db", service="db"),))
    tracker = ServiceTracker([shop, ServiceSpec("db", (SINGLE,))])
    changes = tracker.changes({"shop": WELL, "db": WELL}, {("vm-3", ""): [(5.0, 9.0)]}, 0.0, 9.0)
    assert [(each.at_s, each.state) for each in changes["shop"]] == [(5.0, State.DOWN)]
    assert state_at([WELL, *changes["shop"]], -1.0) == WELL


@pytest.mark.parametrize("from_s", [0.0, 5.0])
def test_the_active_member_of_a_guest_cluster_leads_from_its_instant(from_s: float) -> None:
    service = ServiceSpec("db", (PRIMARY, SINGLE))
    tracker, before = ServiceTracker([service]), replace(WELL, leaders=("vm-1", ""))
    tracker.active_members = {vm: [(5.0, "vm-2")] for vm in PRIMARY.vms}
    (after,) = tracker.changes({"db": before}, {}, from_s, 9.0)["db"]
    assert after == replace(before, at_s=5.0, leaders=("vm-2", ""))
    assert list(after.leading(service)) == [(PRIMARY, "vm-2")]


@pytest.mark.parametrize(("booted_s", "leader"), [(4.9, "vm-1"), (5.0, "vm-2")])
def test_the_first_vm_leads_if_it_boots_within_the_launch(booted_s: float, leader: str) -> None:
    tracker = ServiceTracker([ServiceSpec("db", (PRIMARY,))])
    tracker.launched_s = 5.0
    silent = {("vm-1", ""): [(0.0, booted_s)]}
    assert advanced(tracker, {"db": ServiceState()}, silent, 0.0, 9.0)["db"].leaders == (leader,)


@pytest.mark.parametrize("launches", [False, True])
def test_the_launch_of_a_service_ends_with_its_first_answer(launches: bool) -> None:
    tracker = ServiceTracker([ServiceSpec("db", (SINGLE,))])
    tracker.launched_s, first = 20.0, {"db": ServiceState(is_launching=launches)}
    changes = tracker.changes(first, {("vm-3", ""): [(0.0, 5.0)]}, 0.0, 9.0)
    assert [each.is_launching for each in changes["db"]] == [launches, False]


def test_a_service_that_is_down_is_not_degraded_as_well() -> None:
    service = ServiceSpec("shop", (PRIMARY,), wants=(SINGLE,))
    outage = outages([service], {(vm, ""): [(5.0, 9.0)] for vm in VMS}, END_S)["shop"]
    assert (outage.lost_s, outage.degraded_s) == (4.0, 0.0)
