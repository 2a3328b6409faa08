"""Thresholds of alarms: levels, hysteresis, and confirmation by a second scan."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.availability.alarm_rules.thresholds import NONE, Threshold, check, confirmed, levels_of
from fusion.availability.alarms import ALARMS, Level
from fusion.errors import InvalidInput

LIMITS = Threshold(critical=95.0, major=80.0, minor=70.0, offset=10.0)


def level(percent: float, before: int = NONE, threshold: Threshold = LIMITS) -> int:
    return int(levels_of(threshold, np.array([percent]), np.array([before], dtype=np.int8))[0])


@pytest.mark.parametrize(
    ("percent", "before", "then"),
    [
        (70.0, NONE, NONE),
        (70.1, NONE, Level.MINOR),
        (80.1, NONE, Level.MAJOR),
        (99.0, Level.MINOR, Level.CRITICAL),
        (72.1, Level.MAJOR, Level.MAJOR),  # major ends at 80 × 0.9
        (72.0, Level.MAJOR, Level.MINOR),
        (63.1, Level.MAJOR, Level.MINOR),
        (63.0, Level.MINOR, NONE),
        (63.1, NONE, NONE),
    ],
)
def test_a_level_lasts_until_its_lower_end(percent: float, before: int, then: int) -> None:
    assert level(percent, before) == then


def test_an_alarm_without_limits_ends() -> None:
    assert level(100.0, Level.MAJOR, Threshold()) == NONE


@pytest.mark.parametrize(
    ("last", "now", "before", "then"),
    [
        (NONE, 2, NONE, NONE),  # a peak
        (2, 2, NONE, 2),
        (1, 3, NONE, 3),
        (2, NONE, 2, 2),  # a gap
        (NONE, NONE, 2, NONE),
    ],
)
def test_two_scans_have_to_agree(last: int, now: int, before: int, then: int) -> None:
    columns = [np.array([each], dtype=np.int8) for each in (now, last, before)]
    assert confirmed(*columns).tolist() == [then]


@given(
    percent=st.lists(st.floats(0, 120), min_size=1, max_size=20),
    before=st.integers(0, 4),
    offset=st.floats(0, 10),
)
def test_hysteresis_never_weakens_an_alarm(
    percent: list[float], before: int, offset: float
) -> None:
    threshold = Threshold(critical=90.0, minor=50.0, warning=20.0, offset=offset)
    values = np.array(percent)
    fresh = levels_of(threshold, values, np.zeros(len(values), dtype=np.int8))
    kept = levels_of(threshold, values, np.full(len(values), before, dtype=np.int8))
    urgency = [np.where(each == NONE, 5, each) for each in (fresh, kept)]
    assert (urgency[1] <= urgency[0]).all()


@pytest.mark.parametrize(
    ("threshold", "fault"),
    [
        (Threshold(major=0.0), "major: must be above 0 and at most 100 percent, not 0"),
        (Threshold(minor=float("nan")), "minor: must be above 0 and at most 100 percent, not nan"),
        (Threshold(major=70.0, warning=70.0), "warning: 70 % must be below the major threshold of"),
        (Threshold(major=70.0, offset=10.5), "offset: 10.5 is not between 0 and 10"),
    ],
)
def test_thresholds_that_contradict_themselves_are_refused(
    threshold: Threshold, fault: str
) -> None:
    with pytest.raises(InvalidInput, match=fault):
        check(threshold)


def test_each_alarm_has_a_number_of_its_own() -> None:
    """If two derived numbers collide, give one of the alarms a number."""
    numbers = [alarm.number for alarm in ALARMS.values()]
    assert len(set(numbers)) == len(numbers)
    assert ALARMS["cluster.cpu-usage"].number == "15.1000025"
    assert ALARMS["host.dead"].number == "15.1961049"
