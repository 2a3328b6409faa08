"""Reports say when services were down or degraded, and because of which group."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.cli.chaos.summary import lines_of
from cluster.tools.chaos.report.page import page
from cluster.tools.chaos.report.service_lanes import periods
from fusion.availability.services.outages import Step
from tests.support.chaos_evidence import EMPTY, passed, with_services

WHEN = (
    "from 23s to 26s for 25 % of the users (it needs any <b>web</b>-*), "
    "from 26s to 41s (it needs any <b>web</b>-*); "
    "degraded from 1m to 1m10s (it wants any cache-*)"
)


def test_the_periods_name_the_group_that_was_missing() -> None:
    shop, login, _ = with_services().run.services
    assert periods(shop) == WHEN
    assert periods(login) == ""


def test_a_short_period_has_its_duration_and_a_single_vm_only_its_name() -> None:
    brief = replace(with_services().run.services[1], outages=(Step(110.0, 110.3, 0.0, "any db"),))
    assert periods(brief) == "at 1m50s for 300ms (it needs db)"


@pytest.mark.parametrize(
    ("lengths_s", "said"),
    [
        (
            (2, 4, 3, 50),
            [
                "from 1m to 1m4s",
                "from 2m to 2m3s",
                "from 3m to 3m50s",
                "and 1 more period",
                "none longer",
            ],
        ),
        ((50, 0.04), ["from 0s to 50s"]),
        ((50, 0.06), ["from 0s to 50s", "at 1m for 60ms"]),
    ],
)
def test_the_longest_periods_are_named(lengths_s, said) -> None:
    steps = [Step(60 * at, 60 * at + it, 0.0, "any db") for at, it in enumerate(lengths_s)]
    text = periods(replace(with_services().run.services[1], outages=tuple(steps)))
    assert text.replace(" (it needs db)", "").split(", ") == said


def test_an_outage_stays_one_period_while_its_cause_changes() -> None:
    steps = (Step(10, 12, 0, "any db"), Step(12, 30, 0, "any app"), Step(30, 50, 0, "any db"))
    text = periods(replace(with_services().run.services[1], outages=steps))
    assert text == "from 10s to 50s (it needs db and app)"


def test_a_page_shows_services_and_names_stay_text() -> None:
    markup = page(with_services())
    assert "1 other answered all the time" in markup
    assert "any &lt;b&gt;web&lt;/b&gt;-*" in markup
    assert "0.61 % of its 30-day error budget (43m12s at 99.9 %)" in markup
    assert "84.25 %" in markup
    assert "<b>" not in markup
    assert "for a time, probe sent no requests" in markup
    assert "Services" not in page(passed())


def test_a_terminal_shows_those_that_were_down_or_are_unknown() -> None:
    words = " ".join(" ".join(lines_of(with_services(), EMPTY)).split())
    lost = (
        "15.8s (0.61 % of its 30-day error budget at 99.9 %), with partial outages counted in part"
    )
    assert f"shop: down for {lost}, {WHEN}" in words
    assert "search: for a time, probe sent no requests" in words
    assert "login" not in words
