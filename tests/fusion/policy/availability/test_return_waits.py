"""Waits for hosts that return one after another."""

from __future__ import annotations

from fusion.policy.availability.return_waits import RETURN_INTERVALS, ReturnWaits

INTERVAL_S = 3.0
LIMIT_S = RETURN_INTERVALS * INTERVAL_S


def test_the_first_host_to_return_begins_the_wait_for_all() -> None:
    waits = ReturnWaits(interval_s=INTERVAL_S, hosts_return=lambda _: True)
    waits.begin("c", 100.0)
    waits.begin("c", 101.0)
    assert [*waits.ends_s()] == [100.0 + LIMIT_S]
    assert [*waits.clusters(99.0 + LIMIT_S)] == ["c"]
    assert [*waits.clusters(100.0 + LIMIT_S)] == []


def test_a_later_group_of_hosts_is_waited_for_as_well() -> None:
    waits = ReturnWaits(interval_s=INTERVAL_S, hosts_return=lambda _: True)
    waits.begin("c", 0.0)  # with no VM in the queue, nothing looks at this wait again
    waits.begin("c", 100.0)
    assert [*waits.clusters(101.0)] == ["c"]


def test_a_wait_ends_once_no_other_host_returns() -> None:
    returning = {"c", "d"}
    waits = ReturnWaits(interval_s=INTERVAL_S, hosts_return=returning.__contains__)
    waits.begin("c", 0.0)
    waits.begin("d", 0.0)
    returning.remove("c")
    assert [*waits.clusters(1.0)] == ["d"]
    returning.add("c")  # by a later failure, for which a new wait begins
    assert [*waits.clusters(1.0)] == ["d"]
