"""Results of requests between VMs: gaps, sessions and moves of senders."""

from __future__ import annotations

import math

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.networks.traffic.latencies import classes_of, percentiles_s
from fusion.networks.traffic.results import MOST_GAPS, Gap, RequestResults
from fusion.networks.traffic.totals import TrafficTotals
from fusion.settings.traffic import RequestSpec, Traffic, TrafficIndex, TransferSpec

REQUESTS = tuple(RequestSpec("sql", f"web-{k}", "db", 80) for k in range(3))  # gaps: above 3 s
LOST = math.inf


def ended(results: RequestResults, *rows: tuple[int, float, float]) -> None:
    """Note requests, each given by its pair, the instant of its end and its latency."""
    for pair, ended_s, latency_s in rows:
        row = np.array([results.row(pair)])
        results.note(row, np.array([ended_s]), np.array([latency_s]))


def started(*pairs: int, epoch: int = 1) -> RequestResults:
    results = RequestResults(REQUESTS)
    for pair in pairs:
        results.begin(results.row(pair), epoch)
    return results


def totals_of(*several: tuple[RequestResults, float]) -> TrafficTotals:
    """Return the totals after reports of processes, each at an instant."""
    totals = TrafficTotals(REQUESTS)
    for results, now_s in several:
        totals.apply(results.read(results.rows_of(range(3)), now_s))
    return totals


@given(st.lists(st.floats(1e-5, 99.0), min_size=1, max_size=50))
def test_percentiles_are_those_of_the_latencies_within_a_class(latencies_s: list[float]) -> None:
    counts = np.bincount(classes_of(np.array(latencies_s)), minlength=140)
    found = percentiles_s(counts, [50, 99])
    exact = np.percentile(latencies_s, [50, 99], method="inverted_cdf")
    assert found == pytest.approx(exact.tolist(), rel=0.13)


def test_without_answers_latencies_are_zero() -> None:
    assert percentiles_s(np.zeros(140, np.int64), [50]) == [0.0]


def test_a_gap_lies_between_two_answers() -> None:
    results = started(0, 1)
    ended(results, (0, 1.0, 0.1), (0, 4.0, LOST), (0, 6.0, 0.1), (1, 1.0, 0.1), (1, 3.0, 0.2))
    totals = totals_of((results, 7.0))
    first, other = totals.read(0), totals.read(1)
    assert (first.requests, first.answered, first.longest_gap_s) == (3, 2, 5.0)
    assert first.gaps == [Gap(1.0, 6.0)]
    assert (other.longest_gap_s, other.gaps) == (4.0, [Gap(3.0, math.inf)])  # it lasts at 7 s


def test_the_first_gap_begins_with_the_first_request() -> None:
    results = started(0, 1)
    ended(results, (0, 5.0, LOST), (0, 9.0, 0.1), (1, 5.0, LOST))  # sent 2 s earlier
    totals = totals_of((results, 9.5))
    found, never = totals.read(0), totals.read(1)
    assert (found.requests, found.answered, found.longest_gap_s) == (2, 1, 6.0)
    assert found.gaps == [Gap(3.0, 9.0)]
    assert (never.requests, never.answered, never.longest_gap_s) == (1, 0, 6.5)
    assert never.gaps == [Gap(3.0, math.inf)]


def test_time_in_which_a_sender_could_not_send_is_no_gap() -> None:
    results = started(0)
    ended(results, (0, 1.0, 0.1))
    results.resume(results.rows_of([0]), 100.0)
    ended(results, (0, 101.0, 0.1))
    assert totals_of((results, 101.0)).read(0).longest_gap_s == 1.0


def test_results_go_on_after_a_migration() -> None:
    """The clocks of the two hosts differ by 1,000 s."""
    source = started(0)
    ended(source, (0, 10.0, 0.1), (0, 11.0, 0.1))
    moved = source.read(source.rows_of([0]), 11.5)
    there = RequestResults(REQUESTS)
    there.restore(moved, 2, 1011.6)
    there.resume(there.rows_of([0]), 1012.0)
    ended(there, (0, 1016.1, 0.1))
    found = totals_of((there, 1017.0), (source, 20.0)).read(0)  # the source reports once more
    assert (found.requests, found.answered) == (3, 3)
    assert found.longest_gap_s == pytest.approx(5.0)
    assert [gap.to_s for gap in found.gaps] == [1016.1]


def test_results_of_earlier_sessions_add_up() -> None:
    before, after = started(0, epoch=1), started(0, epoch=4)
    ended(before, (0, 1.0, 0.1), (0, 8.0, 0.1))
    ended(after, (0, 51.0, 0.1), (0, 52.0, LOST))
    totals = totals_of((before, 8.0), (before, 8.0), (after, 52.0), (after, 52.0), (before, 60.0))
    found = totals.read(0)
    assert (found.requests, found.answered, found.longest_gap_s) == (4, 3, 7.0)
    assert found.gaps == [Gap(1.0, 8.0)]


def test_only_changed_rows_are_reported_until_that_succeeds() -> None:
    results = started(0, 1)
    ended(results, (1, 1.0, 0.1))
    changed = results.take_changed()
    assert results.pair[changed].tolist() == [1]
    assert not len(results.take_changed())
    results.put_back(changed)
    assert results.pair[results.take_changed()].tolist() == [1]


def test_the_last_gaps_are_kept() -> None:
    results = started(0)
    ended(results, *((0, 10.0 * k, 0.1) for k in range(MOST_GAPS + 5)))
    gaps = totals_of((results, 0.0)).read(0).gaps
    assert [len(gaps), gaps[0].from_s] == [MOST_GAPS, 40.0]


def test_the_index_has_both_ends_of_all_traffic() -> None:
    traffic = Traffic(REQUESTS[:2], (TransferSpec("backup", "db", "nas", 873),))
    index = TrafficIndex.of(traffic)
    assert index.requests_of == {"web-0": [0], "web-1": [1]}
    assert index.partners["db"] == ("web-0", "web-1", "nas")
    assert index.partners["nas"] == ("db",)
