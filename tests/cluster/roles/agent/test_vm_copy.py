"""Tables of copies and their leases, contacts with arrays, and queued notices."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.roles.agent.host.connectivity import Connectivity
from cluster.roles.agent.host.notices import NoticeQueue
from cluster.roles.agent.vms.vm_copy import (
    NOT_FROZEN,
    CopyTable,
    FreezeCause,
    VmCopy,
    apply_renewal,
)
from fusion.spec import VolumeSpec


def copy(vm: int = 1, epoch: int = 3, host: str = "cna-01", **until_s: float) -> VmCopy:
    """Return a copy with leases on the given arrays; by default on san until 10 s."""
    return VmCopy(host, vm, "web", epoch, (), until_s=dict(until_s) or {"san": 10.0})


def test_a_lease_ends_at_its_instant_and_the_first_of_them_counts() -> None:
    two = copy(a=10.0, b=12.0)
    assert two.lease_until_s == 10.0
    assert two.leased(9.999)
    assert not two.leased(10.0)
    assert two.ended(11.0) == ["a"]
    assert two.ended(12.0) == ["a", "b"]
    assert VmCopy("cna-01", 1, "web", 3, (), until_s={}).leased(1e9)


@given(st.lists(st.floats(0, 1e6), max_size=20))
def test_a_late_answer_to_a_renewal_shortens_no_lease(until_s: list[float]) -> None:
    one = copy(san=5.0)
    for each in until_s:
        one.extend_lease("san", each)
    assert one.lease_until_s == max([5.0, *until_s])


@pytest.mark.parametrize(
    ("sent", "hosts", "barred", "void", "prolonged"),
    [
        ([("a", 1, 3)], "a", [], [], [0]),
        ([("a", 1, 3)], "a", [1], [0], []),
        # A host whose part of the message was lost is left out.
        ([("a", 1, 3)], "", [], [], []),
        ([("a", 1, 3)], "", [1], [], []),
        ([("a", 1, 3), ("b", 2, 1)], "b", [], [], [1]),
        # Of two copies of one VM, the older one is void, and the other may be.
        ([("a", 1, 3), ("b", 1, 5)], "ab", [1], [0], []),
        ([("b", 1, 5), ("a", 1, 3)], "ab", [1], [1], []),
        ([("a", 1, 3), ("b", 1, 5), ("a", 2, 1)], "ab", [1], [0], [2]),
        # The answer does not show which of the two it is about.
        ([("a", 1, 3), ("b", 1, 5)], "b", [1], [], []),
    ],
)
def test_a_renewal_extends_leases_and_voids_copies(
    sent: list[tuple[str, int, int]],
    hosts: str,
    barred: list[int],
    void: list[int],
    prolonged: list[int],
) -> None:
    copies = [copy(vm, epoch, host) for host, vm, epoch in sent]
    epochs = [copy.epoch for copy in copies]
    assert apply_renewal(copies, epochs, "san", hosts=hosts, barred=barred, until_s=20.0) == [
        copies[place] for place in void
    ]
    assert [place for place, copy in enumerate(copies) if copy.lease_until_s == 20.0] == prolonged


def test_a_copy_is_current_until_another_replaces_it() -> None:
    first, second, copies = copy(epoch=1), copy(epoch=2), CopyTable()
    copies.add(first)
    assert copies.has(first)
    copies.add(second)
    assert not copies.has(first)
    copies.drop(first)
    assert copies.get("cna-01", 1) is second
    copies.keep([("cna-02", 1)])
    assert copies.get("cna-01", 1) is None


def test_an_array_counts_as_silent_after_a_lease_for_hosts_that_were_on() -> None:
    on = {"a": 1, "b": 1, "never": 1}
    times_s = {"lease_s": 9.0, "silence_s": 3.0, "now_s": 0.0}
    connectivity = Connectivity(("x", "y"), incarnation=on.__getitem__, **times_s)
    for array in ("x", "y"):
        connectivity.expect_answers(array, {"a": 1, "b": 1}, 0.0)
        connectivity.note_answer(array, "a", 1, 8.0)
    connectivity.note_answer("x", "b", 1, 8.0)
    assert connectivity.missed_arrays(["a", "b"], 9.0) == []
    assert connectivity.missed_arrays(["a", "b"], 9.1) == [("b", "y")]
    connectivity.expect_answers("y", {"b": 1}, 9.0)
    assert connectivity.missed_arrays(["b"], 9.1) == [("b", "y")]
    on["b"] = 2
    assert connectivity.missed_arrays(["b"], 9.1) == []  # it has not renewed anything yet
    for array in ("x", "y"):
        connectivity.expect_answers(array, {"b": 2}, 8.4)
    assert connectivity.missed_arrays(["b"], 9.1) == []
    connectivity.note_answer("y", "b", 1, 99.0)  # an answer to its last incarnation
    connectivity.note_answer("y", "a", 1, 1.0)  # and a late one
    assert [host for host, _ in connectivity.missed_arrays(["a", "b"], 17.5)] == [
        "a",
        "a",
        "b",
        "b",
    ]
    assert connectivity.missed_arrays(["a"], 17.0) == []
    assert connectivity.missed_arrays(["never"], 99.0) == []
    without_arrays = Connectivity((), incarnation=on.__getitem__, **times_s)
    assert without_arrays.missed_arrays("a", 99.0) == []


def test_notices_are_repeated_until_they_are_acknowledged() -> None:
    counts: Counter[str] = Counter()
    notices = NoticeQueue(counts, kept=3)
    notices.add("vm.held", "one", host="a", vm=1)
    notices.add("vm.held", "two", host="b", vm=2)
    told, pending = notices.pending(["a"])
    assert [one.message for one in pending] == ["one"]
    notices.add("vm.held", "three", host="a", vm=1)
    notices.acknowledge(told, ["a"])
    assert [one.message for one in notices.pending(["a", "b"])[1]] == ["two", "three"]
    for k in range(3):
        notices.add("vm.held", f"later {k}", host="a")
    assert len(notices.pending(["a", "b"])[1]) == 3
    assert counts == {"vm.held": 6}


@pytest.mark.parametrize("cause", [NOT_FROZEN, *FreezeCause])
def test_a_guest_answers_only_unfrozen_and_within_its_lease(cause: FreezeCause) -> None:
    one = replace(copy(), causes=cause)
    assert (one.answers(9.9), one.answers(10.0)) == (cause is NOT_FROZEN, False)
    assert one.changes_owner == one.may_be_elsewhere(0.0) == (cause is FreezeCause.HAND_OVER)


@pytest.mark.parametrize("changing", [False, True])
def test_a_protected_vm_may_be_elsewhere_once_its_standby_may_take_over(changing: bool) -> None:
    one = replace(copy(), gate=SimpleNamespace(changing=changing, alone_until_s=5.0))
    assert (one.may_be_elsewhere(4.9), one.may_be_elsewhere(5.0)) == (False, True)
    assert one.changes_owner == changing


def test_a_vm_needs_the_leases_of_its_present_volumes() -> None:
    one = copy(a=10.0, b=12.0)
    one.set_volumes((VolumeSpec("ds-b", "b", 1), VolumeSpec("ds-c", "c", 1)), {"c": 14.0})
    assert one.lease_until_s == 12.0
    for array in "ab":
        one.extend_lease(array, 20.0)
    assert (one.until_s, one.lease_until_s) == ({"b": 20.0, "c": 14.0}, 14.0)


def test_a_refusal_spares_copies_that_changed_their_epoch_or_array_meanwhile() -> None:
    sent = [copy(1, epoch=4), copy(2, other=10.0), copy(3)]
    void = apply_renewal(sent, [3, 3, 3], "san", hosts=["cna-01"], barred=[1, 2, 3], until_s=20.0)
    assert void == [sent[2]]
    assert {one.lease_until_s for one in sent} == {10.0}
