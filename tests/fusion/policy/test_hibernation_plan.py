"""Plans by which VMs hibernate and wake."""

from __future__ import annotations

from datetime import datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.errors import InvalidInput
from fusion.settings.hibernation import (
    WEEK_MINUTES,
    HibernationPlan,
    Turn,
    format_times,
    last_turn,
    missed_turn,
    next_turn,
    parse_times,
    plan_violations,
)

MONDAY = datetime(2024, 1, 1)  # noqa: DTZ001  # local time of the datacenter
H, DAY = 3600.0, 86_400.0

OFFICE = HibernationPlan(at=parse_times(["20:00"]), wake_at=parse_times(["mon-fri 7:00"]))


@pytest.mark.parametrize(
    ("texts", "formatted"),
    [
        (["20:00"], "20:00"),
        (["mon-fri 7:30", "SAT 09:00"], "mon-fri 7:30, sat 9:00"),
        (["sat-mon 0:00"], "mon 0:00, sat-sun 0:00"),
        (["mon 7:00", "wed 7:00", "fri 7:00", "thu 7:00"], "mon 7:00, wed-fri 7:00"),
    ],
)
def test_times_are_read_and_written(texts: list[str], formatted: str) -> None:
    assert format_times(parse_times(texts)) == formatted


@pytest.mark.parametrize(
    "text", ["", "7", "24:00", "7:60", "someday 7:00", "mon- 7:00", "7:00 mon"]
)
def test_other_texts_are_refused(text: str) -> None:
    with pytest.raises(InvalidInput, match="is not a valid time"):
        parse_times([text])


MINUTES = st.sets(st.integers(0, WEEK_MINUTES - 1), max_size=9).map(sorted).map(tuple)


@given(MINUTES)
def test_written_times_are_read_back(minutes: tuple[int, ...]) -> None:
    texts = format_times(minutes).split(", ") if minutes else []
    assert parse_times(texts) == minutes


@given(MINUTES, MINUTES, st.floats(0, 30 * DAY))
def test_no_turn_lies_between_the_last_and_the_next(
    at: tuple[int, ...], wake_at: tuple[int, ...], now_s: float
) -> None:
    plan, starts_at = HibernationPlan(at, wake_at), datetime(2026, 3, 4, 15, 45, 30)  # noqa: DTZ001
    last, coming = last_turn(plan, starts_at, now_s), next_turn(plan, starts_at, now_s)
    assert (last is None) == (coming is None) == (not plan.scheduled)
    if last is not None and coming is not None:
        assert last.at_s <= now_s < coming.at_s
        assert next_turn(plan, starts_at, last.at_s) == coming
        assert last_turn(plan, starts_at, coming.at_s) in (coming, Turn(coming.at_s, True))


@pytest.mark.parametrize(
    ("since_s", "now_s", "turn"),
    [
        (19 * H, 21 * H, Turn(20 * H, False)),
        (20 * H, 21 * H, None),  # it was followed
        (19 * H, DAY + 7.5 * H, Turn(DAY + 7 * H, True)),
        (19 * H, DAY + 21 * H, Turn(DAY + 20 * H, False)),
        (0.0, 7 * H, Turn(7 * H, True)),
    ],
)
def test_the_last_missed_turn_counts(since_s: float, now_s: float, turn: Turn | None) -> None:
    assert missed_turn(OFFICE, MONDAY, since_s, now_s) == turn


def test_without_wakes_a_hibernation_is_made_up_for_within_an_hour() -> None:
    plan = HibernationPlan(at=OFFICE.at)
    assert missed_turn(plan, MONDAY, 0.0, 20.5 * H) == Turn(20 * H, False)
    assert missed_turn(plan, MONDAY, 0.0, 22 * H) is None


def test_plans_that_cannot_work_are_refused() -> None:
    def broken(plan: HibernationPlan, gpu: bool = False) -> list[str]:
        return [violation.field for violation in plan_violations(plan, gpu=gpu)]

    assert broken(OFFICE) == []
    assert broken(OFFICE, gpu=True) == ["hibernation"]
    assert broken(HibernationPlan(wake_at=(1,)), gpu=True) == []
    assert broken(HibernationPlan((1, 2), (2, 3))) == ["hibernation.wake_at"]
    assert broken(HibernationPlan(idle_s=1.0)) == ["hibernation.idle"]
    assert broken(HibernationPlan(idle_percent=0.0)) == ["hibernation.idle_load"]
    assert broken(HibernationPlan((WEEK_MINUTES,))) == ["hibernation.at"]
