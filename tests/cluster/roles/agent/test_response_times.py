"""Response times of arrays: a single outage does not make an array slow."""

from __future__ import annotations

import pytest

from cluster.roles.agent.vms.response_times import ResponseTimes


def measured(*waits_s):
    times = ResponseTimes(["san"], renewal_s=1.0)
    for number, wait_s in enumerate(waits_s):
        times.note_request("san", 100.0 * number)
        times.note_response("san", 100.0 * number, 100.0 * number + wait_s)
    return times


@pytest.mark.parametrize(
    ("waits_s", "expected"),
    [
        ((4, 4), {}),
        ((4, 0, 4), {"san": 0}),
        ((4, 0, 2, 4), {"san": 2}),
        ((4, 4, 4, *[0] * 27), {"san": 4}),
        ((4, 4, 4, *[0] * 28), {"san": 0}),
    ],
)
def test_a_response_time_counts_once_three_recent_renewals_have_had_it(waits_s, expected):
    assert measured(*waits_s).recurring_s() == expected


def test_renewals_that_were_queued_in_an_outage_count_as_one():
    times = measured(0, 0)
    for sent_s in range(200, 210):
        times.note_request("san", sent_s)
    for sent_s in range(200, 210):
        times.note_response("san", sent_s, 210)
    assert times.recurring_s() == {"san": 0}
