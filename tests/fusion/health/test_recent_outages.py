"""Recent outages of services: what counts as one, their totals, and their lines."""

from __future__ import annotations

import math

import pytest

from fusion.availability.services.outages import OutagePeriod
from fusion.health.recent_outages import (
    MOST_LINES,
    EndedOutage,
    RecentOutages,
    describe_outages,
    ended_outages,
    totals_by_service,
)
from fusion.health.verdict import ALL_IS_WELL, Level, Observations, assess


def step(from_s: float, to_s: float, share: float = 0.0) -> OutagePeriod:
    return OutagePeriod(from_s, to_s, share, "web")


def test_steps_that_touch_are_one_outage_weighted_by_their_users() -> None:
    steps = [step(10, 14), step(14, 18, share=0.75), step(18.1, 20.1)]
    assert list(ended_outages({"shop": steps})) == [
        EndedOutage("shop", lost_s=5.0, ended_s=18),
        EndedOutage("shop", lost_s=2.0, ended_s=20.1),
    ]


@pytest.mark.parametrize(("now_s", "lost_s"), [(900, 550), (1300, 150), (1450, 25)])
def test_only_the_downtime_inside_the_period_counts(now_s: float, lost_s: float) -> None:
    (outage,) = ended_outages({"shop": [step(0, 800), step(800, 900, share=0.5)]})
    assert outage.as_of(now_s).lost_s == lost_s


def test_an_outage_that_lasts_has_not_ended_when_its_share_changes() -> None:
    assert not list(ended_outages({"shop": [step(10, 14), step(14, math.inf, share=0.5)]}))


def test_the_service_with_the_most_downtime_comes_first() -> None:
    outages = [EndedOutage("git", 4, 90), EndedOutage("shop", 2, 50), EndedOutage("shop", 3, 20)]
    assert totals_by_service(outages) == (
        RecentOutages("shop", count=2, lost_s=5, last_ended_s=50),
        RecentOutages("git", count=1, lost_s=4, last_ended_s=90),
    )


@pytest.mark.parametrize(
    ("services", "last_line"),
    [
        (MOST_LINES, ("app-2 had 1 outage in the last 10 min", 5, 2)),
        (MOST_LINES + 1, ("2 more services had 2 outages in the last 10 min", 10, 3)),
    ],
)
def test_many_services_share_the_last_line(services: int, last_line: tuple[object, ...]) -> None:
    recent = [RecentOutages(f"app-{number}", 1, 5, number) for number in range(services)]
    lines = describe_outages(recent)
    assert (len(lines), lines[-1]) == (MOST_LINES, last_line)


@pytest.mark.parametrize(
    ("state", "level", "summary"),
    [("up", Level.OK, ALL_IS_WELL), ("down", Level.OUTAGE, "shop is down")],
)
def test_they_leave_the_verdict_as_it_is(state: str, level: Level, summary: str) -> None:
    seen = Observations(services={"shop": state}, recent_outages=[EndedOutage("shop", 2, 50)])
    health = assess(seen)
    assert (health.level, health.summary) == (level, summary)
    assert health.recent_outages == (RecentOutages("shop", 1, 2, 50),)
