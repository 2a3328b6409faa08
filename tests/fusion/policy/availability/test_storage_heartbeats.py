"""Findings from the ages of lease renewals."""

import math

import numpy as np

from fusion.policy.availability.storage_heartbeats import LONG_AGO_S, HeartbeatReading

ARRAYS = ("san-1", "san-2", "san-3")
AGE_S = [
    [1.0, 9.0, 1.0, LONG_AGO_S],
    [7.0, 9.0, 2.0, 1.0],
    [math.inf] * 4,  # this array does not answer
]
READING = HeartbeatReading(
    ARRAYS,
    np.array(AGE_S),
    np.array([[True] * 4, [True, False, True, True], [False] * 4]),
    np.array([False, True, False, False]),
)


def test_an_array_that_answers_for_no_host_is_silent() -> None:
    assert READING.silent == ("san-3",)


def test_ages_count_only_renewals_on_record() -> None:
    assert [READING.youngest_s(row) for row in range(4)] == [1.0, 9.0, 1.0, 1.0]
    assert READING.oldest_s(0, ARRAYS[:2]) == 7.0
    assert READING.oldest_s(3, ARRAYS[:2]) == 1.0
    assert READING.oldest_s(3, ARRAYS[:1]) == 0.0


def test_hosts_are_late_where_their_renewals_are_too_old() -> None:
    assert [READING.late(row, 5.0) for row in range(4)] == [
        ("san-2",),
        ("san-1", "san-2"),
        (),
        (),
    ]


def test_another_host_renews_longer_only_by_more_than_an_interval() -> None:
    def longer(other: int, row: int, by_s: float) -> bool:
        return READING.renews_longer(other, row, ARRAYS[:2], limit_s=5.0, by_s=by_s)

    assert longer(2, 0, by_s=4.0)
    assert not longer(2, 0, by_s=5.0)
    assert not longer(1, 0, by_s=1.0)
    assert longer(1, 2, by_s=1.0), "nothing is late there"


def test_evidence_names_each_array_that_answers() -> None:
    assert READING.evidence(1, 5.0) == [
        "storage san-1 has had no heartbeat for 9.0 s",
        "storage san-2 has had no heartbeat for 9.0 s",
        "the host reports that it is isolated",
    ]
    assert READING.evidence(3, 5.0) == [
        "storage san-1 has only had heartbeats since the host restarted",
        "storage san-2 had a heartbeat 1.0 s ago",
    ]
