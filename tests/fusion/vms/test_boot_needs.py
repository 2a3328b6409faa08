"""Cycles among the needs of guests."""

from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.vms.boot_needs import all_needed, boot_cycles, cycles_among, format_cycle, vms_of_need


def cycles(needs):
    vms = [SimpleNamespace(name=name, boot_needs=tuple(own)) for name, own in needs.items()]
    return cycles_among(vms, list(needs))


@pytest.mark.parametrize(
    ("needs", "sentences"),
    [
        ({"a": ["b"], "b": []}, []),
        ({"a": ["a"]}, ["a waits for itself"]),
        ({"a": ["b"], "b": ["a"], "c": ["a"]}, ["a and b wait for each other"]),
        ({"a": ["b"], "b": ["c"], "c": ["a"]}, ["a, b and c wait for each other"]),
        ({"a": ["d*"], "d1": ["a"], "d2": []}, []),
        ({"a": ["d*"], "d1": ["a"], "d2": ["a"]}, ["a, d1 and d2 wait for each other"]),
        ({"a": ["a"], "b": ["b", "a"]}, ["a waits for itself", "b waits for itself"]),
    ],
)
def test_cycles(needs, sentences):
    assert [format_cycle(cycle) for cycle in cycles(needs)] == sentences


def test_a_cycle_of_guests_hides_none_through_management():
    needs = {"a": ["b"], "b": ["a"], "vrm": ["dns"], "dns": []}
    vms = [SimpleNamespace(name=name, boot_needs=own) for name, own in needs.items()]
    manager = SimpleNamespace(needed_for_ha=True, vms=("vrm",))
    found = boot_cycles(vms, manager, with_ha=needs)
    assert [format_cycle(cycle) for cycle in found] == [
        "a and b wait for each other",
        "dns and vrm wait for each other, because HA needs management",
    ]


NAMES = ["a1", "a2", "b1", "b2", "c"]
NEEDS = st.lists(st.sampled_from([*NAMES, "a*", "b*"]), max_size=2)


@given(st.fixed_dictionaries(dict.fromkeys(NAMES, NEEDS)))
def test_there_is_a_cycle_exactly_if_some_guest_never_answers(needs):
    working = set()
    for _ in NAMES:
        working |= {vm for vm in NAMES if all(vms_of_need(need, working) for need in needs[vm])}
    in_cycles = {vm for cycle in cycles(needs) for vm in cycle.vms}
    assert bool(in_cycles) == (working != set(NAMES))
    assert not in_cycles & working


def test_a_cycle_can_be_longer_than_the_recursion_limit():
    needs = {f"vm{n}": [f"vm{(n + 1) % 3000}"] for n in range(3000)}
    [cycle] = cycles(needs)
    assert set(cycle.vms) == set(needs)


def test_a_vm_between_two_cycles_belongs_to_neither():
    needs = {"a": ["b", "m"], "b": ["a"], "m": ["y"], "y": ["z"], "z": ["y"]}
    assert [cycle.vms for cycle in cycles(needs)] == [("a", "b"), ("y", "z")]


def test_needs_of_needs_are_needed():
    needs = {"vrm": ["d*"], "d1": ["nfs"], "d2": [], "nfs": ["d1"], "web": ["vrm"]}
    assert all_needed(["vrm"], needs.get, needs) == {"d1", "d2", "nfs"}
