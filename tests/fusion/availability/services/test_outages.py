"""Outages of services, as tables of silent VMs."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.availability.services.outages import Outage, OutagePeriod, outages
from fusion.availability.services.states import ServiceState, State
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec

KINDS = {
    "any": (GroupKind.ANY, 1),
    "all": (GroupKind.ALL, 3),
    "two": (GroupKind.AT_LEAST, 2),
    "majority": (GroupKind.MAJORITY, 2),
    "primary": (GroupKind.PRIMARY, 1),
}


def group(kind: str, takeover_s: float = 0.0) -> ServiceGroup:
    name, least = KINDS[kind]
    return ServiceGroup(name, "vm-*", ("vm-1", "vm-2", "vm-3"), least, takeover_s)


def lost_s(needed: ServiceGroup, **silent: tuple[float, float]) -> float:
    periods = {(name.replace("_", "-"), ""): [period] for name, period in silent.items()}
    return outages([ServiceSpec("shop", (needed,))], periods, 100.0)["shop"].lost_s


@pytest.mark.parametrize(
    ("kind", "takeover_s", "expected_s"),
    [
        ("any", 0.0, 0.0),
        ("any", 3.0, 1.0),  # a balancer sends a third of the requests to the dead VM for 3 s
        ("all", 0.0, 10.0),
        ("two", 0.0, 0.0),
        ("majority", 0.0, 0.0),
        ("majority", 3.0, 3.0),  # another one has to lead
        ("primary", 3.0, 3.0),
        ("primary", 30.0, 10.0),  # it is back before another one leads
    ],
)
def test_one_of_three_is_silent_for_ten_seconds(
    kind: str, takeover_s: float, expected_s: float
) -> None:
    assert lost_s(group(kind, takeover_s), vm_1=(20.0, 30.0)) == pytest.approx(expected_s)


@pytest.mark.parametrize(
    ("kind", "expected_s"), [("any", 0.0), ("two", 5.0), ("majority", 5.0), ("all", 15.0)]
)
def test_a_second_one_falls_silent_meanwhile(kind: str, expected_s: float) -> None:
    silent = {"vm_1": (20.0, 30.0), "vm_2": (25.0, 35.0)}
    assert lost_s(group(kind), **silent) == pytest.approx(expected_s)


def test_the_leader_that_returns_does_not_lead_again() -> None:
    needed = group("primary", 2.0)
    silent = {("vm-1", ""): [(10.0, 20.0)], ("vm-2", ""): [(40.0, 50.0)]}
    assert outages([ServiceSpec("db", (needed,))], silent, 100.0)["db"].lost_s == pytest.approx(4.0)


def test_services_need_others_in_any_order() -> None:
    shop = ServiceSpec("shop", (ServiceGroup(GroupKind.SERVICE, "db", service="db"),))
    found = outages([shop, ServiceSpec("db", (group("all"),))], {("vm-1", ""): [(5.0, 9.0)]}, 50.0)
    assert found["shop"].lost_s == found["db"].lost_s == 4.0


def test_what_is_only_wanted_degrades() -> None:
    shop = ServiceSpec("shop", (), (group("all"),))
    outage = outages([shop], {("vm-1", ""): [(5.0, 9.0)]}, 50.0)["shop"]
    assert (outage.lost_s, outage.degraded_s) == (0.0, 4.0)


periods = st.tuples(st.floats(0, 90), st.floats(0.1, 9)).map(lambda p: (p[0], p[0] + p[1]))


@given(
    st.sampled_from(sorted(KINDS)),
    st.sampled_from([0.0, 2.0, 20.0]),
    st.dictionaries(st.sampled_from(["vm-1", "vm-2", "vm-3"]), periods),
)
def test_an_outage_is_never_longer_than_the_silence(
    kind: str, takeover_s: float, silent: dict[str, tuple[float, float]]
) -> None:
    found = outages(
        [ServiceSpec("s", (group(kind, takeover_s),))],
        {(vm, ""): [period] for vm, period in silent.items()},
        100.0,
    )["s"]
    most = sum(to_s - from_s for from_s, to_s in silent.values()) + takeover_s * len(silent)
    assert 0.0 <= found.lost_s <= most + 1e-9
    assert found.lost_s == pytest.approx(found.within(0.0, 100.0))


def test_figures_of_an_outage_weigh_its_steps() -> None:
    steps = (
        OutagePeriod(10, 14, 0.5, "web"),
        OutagePeriod(14, 17, 0.0, "db"),
        OutagePeriod(30, 32, 0.0, "web"),
    )
    outage = Outage(steps)
    assert (outage.lost_s, outage.longest_s, outage.reason) == (7.0, 7.0, "web")
    assert outage.within(12.0, 15.0) == 2.0


def test_time_before_the_first_state_is_unmeasured() -> None:
    states = [ServiceState(at_s=12.0, state=State.UP), ServiceState(at_s=15.0, state=State.DOWN)]
    assert Outage.of(states, 10.0, 5.0) == Outage(unmeasured=(OutagePeriod(0.0, 2.0, 0.0, ""),))


def test_a_silence_from_the_start_is_an_outage() -> None:
    assert lost_s(group("all"), vm_1=(0.0, 4.0)) == 4.0
