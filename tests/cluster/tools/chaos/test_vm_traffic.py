"""Figures of requests between VMs, from the totals that the VRM returns."""

from __future__ import annotations

from dataclasses import replace
from typing import Any
from unittest.mock import MagicMock

import pytest

from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.tools.chaos.observation.vm_traffic import VmTraffic, traffic_outcomes
from fusion.networks.traffic.latencies import classes_of
from fusion.settings.traffic import RequestSpec

REQUESTS = (RequestSpec("sql", "web-1", "db", 5432), RequestSpec("sql", "app-1", "db", 5432))
FAST, SLOW = (int(classes_of(latency_s)) for latency_s in (0.001, 0.5))


def pair(requests: int, fast: int, slow: int = 0, **other: Any) -> pb.ReadTrafficResponse.Pair:
    counts = {FAST: fast, SLOW: slow}
    return pb.ReadTrafficResponse.Pair(
        requests=requests,
        answered=fast + slow,
        latency_class=[each for each, count in counts.items() if count],
        latency_count=[count for count in counts.values() if count],
        **other,
    )


def traffic() -> VmTraffic:
    return VmTraffic(MagicMock(), REQUESTS, ["web-*"], 1.0)


def test_gauges_are_of_the_time_since_the_last_measurement() -> None:
    measured = traffic()
    first = dict(measured.gauges([pair(10, 10), pair(10, 10)], 1.0))
    assert first["traffic_answered_share"] == 1.0
    values = dict(measured.gauges([pair(20, 10, 5), pair(20, 20)], 2.0))
    assert values["traffic_answered_share"] == 0.75
    assert values["traffic_answered_share@web-*"] == 0.5
    assert values["traffic_latency_p95_s@web-*"] == pytest.approx(0.5, rel=0.06)


def test_between_rare_requests_the_last_gauges_stay() -> None:
    """A pair has a request every 3 s at least, and hosts report each second."""
    measured = traffic()
    values = dict(measured.gauges([pair(4, 3), pair(4, 4)], 1.0))
    for at_s in (2.0, 6.0):
        assert dict(measured.gauges([pair(4, 3), pair(4, 4)], at_s)) == values
    assert dict(measured.gauges([pair(4, 3), pair(4, 4)], 6.1)) == {}, "nobody sends any more"


def test_a_pair_whose_last_request_was_lost_stays_lost_until_the_next_one() -> None:
    measured = traffic()
    [*measured.gauges([pair(4, 4), pair(4, 4)], 1.0)]
    [*measured.gauges([pair(5, 4), pair(5, 5)], 2.0)]
    values = dict(measured.gauges([pair(5, 4), pair(6, 6)], 3.0))
    assert values["traffic_answered_share"] == 0.5
    assert values["traffic_answered_share@web-*"] == 0.0
    values = dict(measured.gauges([pair(6, 5), pair(7, 7)], 4.0))
    assert values["traffic_answered_share"] == 1.0


def test_totals_that_a_restarted_vrm_does_not_have_yet_do_not_count() -> None:
    measured = traffic()
    [*measured.gauges([pair(10, 10), pair(10, 10)], 1.0)]
    assert dict(measured.gauges([pair(0, 0), pair(4, 4)], 2.0))["traffic_answered_share"] == 1.0
    values = dict(measured.gauges([pair(12, 11), pair(12, 12)], 3.0))
    assert values["traffic_answered_share"] == 0.75


def test_a_pair_without_any_answer_has_one_gap_of_the_whole_time() -> None:
    measured = traffic()
    pairs = [pair(30, 0, longest_gap_s=0.0), pair(0, 0)]
    found = measured.results(pairs, 100.0, 60.0, {"web-1", "db"})
    assert (found[0].longest_gap_s, found[0].gaps) == (60.0, ((0.0, 60.0),))
    assert dict(traffic_outcomes(found, ""))["traffic_longest_gap_s"] == 60.0
    found = measured.results(pairs, 100.0, 60.0, {"web-1", "db", "app-1"})
    assert dict(traffic_outcomes(found, "")) == {}, "app-1 should have sent requests"
    assert dict(traffic_outcomes(found, "web-*"))["traffic_availability@web-*"] == 0.0


def test_only_gaps_within_the_run_count() -> None:
    gaps = [
        pb.ReadTrafficResponse.Gap(from_s=10.0, to_s=40.0),  # before
        pb.ReadTrafficResponse.Gap(from_s=95.0, to_s=104.0),
        pb.ReadTrafficResponse.Gap(from_s=150.0, to_s=-1.0),  # it lasts
    ]
    pairs = [pair(10, 9, unsent=2, gaps=gaps, longest_gap_s=30.0), pair(10, 10, longest_gap_s=0.3)]
    found = traffic().results(pairs, zero_s=100.0, lasts_s=60.0, existing=frozenset())
    assert [each.gaps for each in found] == [((0.0, 4.0), (50.0, 60.0)), ()]
    assert [each.longest_gap_s for each in found] == [10.0, pytest.approx(0.3)]
    outcomes = dict(traffic_outcomes(found, "web-*"))
    assert outcomes == {
        "traffic_availability@web-*": 9 / 12,  # two more were due while the failed one waited
        "traffic_errors@web-*": 1.0,
        "traffic_longest_gap_s@web-*": 10.0,
    }
    assert dict(traffic_outcomes(found, "db")) == {}


def test_a_pair_that_stopped_sending_before_the_end_has_no_availability() -> None:
    """The host of the sender died, so that nothing was lost."""
    measured = traffic()
    for at_s in range(60):
        [*measured.gauges([pair(min(at_s, 5), min(at_s, 5)), pair(at_s, at_s)], float(at_s))]
    found = measured.results([pair(5, 5), pair(60, 60)], 0.0, 60.0, {"web-1", "db", "app-1"})
    assert [each.complete for each in found] == [False, True]
    assert dict(traffic_outcomes(found, "web-*")) == {}


def test_a_slow_pair_keeps_its_latency_until_its_next_answer():
    measured = VmTraffic(MagicMock(), [replace(it, every_s=0.01) for it in REQUESTS], [], 0.25)
    found = [
        dict(measured.gauges([slow, pair(25 * k, 25 * k)], k / 4))["traffic_latency_p95_s"]
        for k, slow in enumerate([pair(1, 0, 1), pair(1, 0, 1), pair(9, 8, 1), pair(9, 8, 1)], 1)
    ]
    assert found == pytest.approx([0.5, 0.5, 0.001, 0.001], rel=0.07)
