"""Events of two runs are matched by kind and subject, within the time that latencies take."""

from __future__ import annotations

import pytest

from cluster.simulated.runs.journal import JournalEntry
from cluster.tools.branches.differences import differences
from fusion.base import seeds
from tests.cluster.tools.branches.results import fault, vm_state, vrm_event

NAMES = ("web-01", "web-02", "cna-01", "cna-02", "cna-03")


def moved(time_s: float, destination: str, took: str = "0.5") -> JournalEntry:
    text = f"VM web-01 (i-00000001) moved from cna-01 to {destination} in {took} s"
    return vrm_event(time_s, "vm.migrate", text, host="cna-01", vm="i-00000001", task=f"t-{took}")


@pytest.mark.parametrize(
    ("original", "branch", "expected"),
    [
        ([], [], []),
        ([fault(20.0, "cna-01")], [fault(20.049, "cna-01")], []),
        (
            [fault(20.0, "cna-01")],
            [],
            [("only in the original", "fault host_crash on cna-01 begins", 20.0)],
        ),
        (
            [],
            [vm_state(20.0, "web-01", "cna-02")],
            [("only in the branch", "VM web-01 on cna-02 is running", 20.0)],
        ),
        (
            [vm_state(20.0, "web-01", "cna-02")],
            [vm_state(21.5, "web-01", "cna-02")],
            [("1.5s later", "VM web-01 on cna-02 is running", 20.0)],
        ),
        (
            [fault(20.0, "cna-01")],
            [fault(40.0, "cna-01")],
            [
                ("only in the original", "fault host_crash on cna-01 begins", 20.0),
                ("only in the branch", "fault host_crash on cna-01 begins", 40.0),
            ],
        ),
        ([moved(20.0, "cna-02", "0.5")], [moved(20.0, "cna-02", "0.6")], []),
        (
            [vrm_event(20.0, "service.down", "service shop lost 2 s")],
            [vrm_event(20.0, "service.down", "service mail lost 2 s")],
            [
                ("only in the original", "service shop lost 2 s", 20.0),
                ("only in the branch", "service mail lost 2 s", 20.0),
            ],
        ),
    ],
    ids=[
        "nothing",
        "latency",
        "gone",
        "new",
        "later",
        "another one",
        "figures and tasks",
        "no subject",
    ],
)
def test_differing_events(
    original: list[JournalEntry],
    branch: list[JournalEntry],
    expected: list[tuple[str, str, float]],
) -> None:
    found = differences(original, branch, NAMES)
    assert [(each.where, each.text, each.at_s) for each in found] == expected


def test_another_destination_is_a_difference_although_only_the_text_has_it() -> None:
    found = differences([moved(20.0, "cna-02")], [moved(20.0, "cna-03")], NAMES)
    assert [each.where for each in found] == ["only in the original", "only in the branch"]


def test_details_of_agents_and_failed_calls_do_not_count() -> None:
    line = JournalEntry(20.0, "cna-01", "warning", "write failed", {"vm": "i-00000001"})
    call = JournalEntry(20.0, "cna-01", "info", "cna-01<vrm /fusion.v1.Registry/Report UNAVAILABLE")
    assert differences([line, call], []) == []


def test_a_repeated_event_counts_as_often_as_it_happens() -> None:
    one = [fault(at_s, "cna-01") for at_s in (20.0, 20.01, 50.0)]
    found = differences(one, one[1:])
    assert [(each.original_s, each.branch_s) for each in found] == [(20.01, None)]


@pytest.mark.seeds(*range(20))
def test_differences_are_those_that_were_planted(seed: int) -> None:
    """Events at least 11 s apart are neither mixed up nor paired."""
    rng = seeds.generator(seed, "test")
    times_s = 11.0 * rng.permutation(60)
    events = sorted(
        (vm_state(float(at_s), f"vm-{rng.integers(5)}", "cna-01") for at_s in times_s),
        key=lambda event: event.time_s,
    )
    gone, new = ({int(row) for row in rng.choice(60, 5, replace=False)} for _ in range(2))
    original = [event for row, event in enumerate(events) if row not in new]
    branch = [event for row, event in enumerate(events) if row not in gone]
    found = differences(original, branch)
    assert {each.at_s for each in found} == {events[row].time_s for row in gone ^ new}
    assert {each.original_s for each in found if each.branch_s is None} == {
        events[row].time_s for row in gone - new
    }
