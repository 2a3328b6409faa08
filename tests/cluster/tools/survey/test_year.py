"""Downtime of a year, calculated from measured outages."""

from __future__ import annotations

import textwrap
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cluster.files.datacenter import load
from cluster.tools.survey.analysis.failures import failures_of
from cluster.tools.survey.analysis.harm import FIRST_S, Harm
from cluster.tools.survey.costs.rates import DEFAULTS, THE_FILE, YEAR_S
from cluster.tools.survey.survey import MeasuredCost
from cluster.tools.survey.yearly.causes import DowntimeCause, causes_of
from cluster.tools.survey.yearly.year import Year, difference, lost_within, year_of
from fusion.availability.services.outages import OutagePeriod
from fusion.chaos.faults.distributions import Duration, Exponential, Fixed, LogNormal
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.plan import FaultPlan, Recurrence
from tests.support.worlds.small_worlds import small_datacenter


def measured(harm: Harm, words: str, equal: int = 1) -> MeasuredCost:
    failure = next(each for each in failures_of(small_datacenter(), ()) if each.words == words)
    return MeasuredCost((failure,), equal, {"shop": harm})


def expected_s(harm: Harm, equal: int = 1) -> float:
    causes = causes_of(small_datacenter(), [measured(harm, "dies", equal)])
    return year_of("shop", causes).expected_s


def test_a_service_that_returns_by_itself_loses_the_same_each_time() -> None:
    often = sum(rate.a_year for rate in DEFAULTS[FaultKind.HOST_CRASH])
    assert expected_s(Harm(10.0)) == pytest.approx(10.0 * often)
    assert expected_s(Harm(10.0), equal=3) == pytest.approx(30.0 * often)


def test_a_service_that_waits_for_the_repair_loses_much_more() -> None:
    assert expected_s(Harm(65.0, stuck=1.0, lasted_s=65.0)) > 5 * expected_s(Harm(65.0))


def test_the_interval_contains_the_expected_value() -> None:
    found = year_of("shop", causes_of(small_datacenter(), [measured(Harm(10.0), "dies")]))
    assert 0.0 < found.low_s < found.expected_s < found.high_s < YEAR_S


def test_without_causes_nothing_is_lost() -> None:
    assert year_of("shop", []).high_s == 0.0
    assert lost_within("shop", [], YEAR_S) == (0.0, 0.0)


def deaths(harm: Harm, equal: int = 1) -> list[DowntimeCause]:
    return causes_of(small_datacenter(), [measured(harm, "dies", equal)])


def test_a_rare_failure_costs_nothing_in_most_years_and_much_in_a_bad_one() -> None:
    found = year_of("shop", deaths(Harm(10.0)))
    assert found.expected_s < 5.0
    assert found.bad_s >= 10.0
    assert lost_within("shop", deaths(Harm(10.0)), YEAR_S)[0] == 0.0


@pytest.mark.parametrize("years", [0.5, 5.0, 5_000.0])
def test_nine_of_ten_periods_are_within_their_bounds(years: float) -> None:
    rng, rates = np.random.default_rng(1), DEFAULTS[FaultKind.HOST_CRASH]
    lost_s = np.zeros(1_000)
    for rate in rates:
        wrong = rate.factor ** (rng.standard_normal(len(lost_s)) / 1.645)
        lost_s += 40 * 10.0 * rng.poisson(rate.a_year * years * wrong)
    low_s, high_s = lost_within("shop", deaths(Harm(400.0)), years * YEAR_S)
    assert np.mean((lost_s >= low_s) & (lost_s <= high_s)) >= 0.87


def test_two_designs_share_their_unknown_rates() -> None:
    before, after = deaths(Harm(100.0)), deaths(Harm(90.0))
    found, old, new = difference("shop", before, after), *map(of_shop, (before, after))
    assert found.expected_s == pytest.approx(new.expected_s - old.expected_s)
    assert old.low_s < new.high_s  # both intervals overlap,
    assert found.high_s < 0.0  # and yet the second design is better for sure


def of_shop(causes: list[DowntimeCause]) -> Year:
    return year_of("shop", causes)


#: A service that is without answers for 20 s after a failure, and then runs elsewhere.
RESTARTED = Harm(
    20.0, steps=(OutagePeriod(FIRST_S, FIRST_S + 20.0, 0.0, "any web"),), lasted_s=60.0
)


def cost_s(words: str, kind: str, lasts: Duration | None, harm: Harm = RESTARTED) -> float:
    """Return what a failure costs that lasts so long by the file."""
    rates = FaultPlan({FaultKind(kind): Recurrence(after=Fixed(YEAR_S), lasts=lasts)})
    datacenter = replace(small_datacenter(), failure_rates=rates)
    causes = causes_of(datacenter, [measured(harm, words)])
    return sum(cause.seconds for cause in causes if cause.rates[0].source == THE_FILE)


@pytest.mark.parametrize(
    ("words", "kind", "lasts_s", "lost_s"),
    [
        ("hangs", "host_hang", 2.0, 2.0),  # it wakes before anybody misses it
        ("hangs", "host_hang", 15.0, 20.0),  # its VMs run elsewhere
        ("dies", "host_crash", 2.0, 20.0),  # they have to boot in any case
    ],
)
def test_a_short_failure_costs_less_if_its_end_helps(
    words: str, kind: str, lasts_s: float, lost_s: float
) -> None:
    assert cost_s(words, kind, Fixed(lasts_s)) == pytest.approx(lost_s, rel=0.01)


def test_a_service_that_waits_loses_the_time_until_the_repair() -> None:
    waits = Harm(50.0, stuck=1.0, after_s=10.0, lasted_s=60.0)  # it had answers for 10 s
    assert cost_s("dies", "host_crash", Fixed(600.0), waits) == pytest.approx(600.0, rel=0.01)
    assert cost_s("dies", "host_crash", Fixed(5.0), waits) == 0.0


def test_the_only_rack_can_lose_power_too(tmp_path: Path) -> None:
    text = """
        datacenter: d
        hosts: [{name: "a{}", count: 4, rack: r1, cores: 8, mhz: 2600, memory: 64GiB}]
        vms: [{name: web, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 10s}]
        services: [{name: site, needs: [{any: web}]}]
        failure_rates: {host_crash: {after: 99d, lasts: 1d, rack_share: 0.5}}
    """
    path = tmp_path / "d.yaml"
    path.write_text(textwrap.dedent(text), encoding="utf-8")
    datacenter = load(str(path))
    [rack] = (each for each in failures_of(datacenter, ()) if each.part.role == "rack")
    waits = Harm(60.0, stuck=1.0, after_s=10.0, lasted_s=60.0)
    [cause] = causes_of(datacenter, [MeasuredCost((rack,), 1, {"site": waits})])
    assert (cause.service, cause.text) == ("site", "rack r1 loses power")
    assert cause.a_year == pytest.approx(2 * 3.6525)
    assert cause.each_s.mean() == pytest.approx(86_410.0)


durations = st.one_of(
    st.builds(Fixed, st.floats(0.001, 1e9)),
    st.builds(Exponential, st.floats(0.001, 1e9)),
    st.builds(LogNormal, st.floats(0.001, 1e9), st.floats(0.0, 10.0)),
)


@settings(max_examples=40, deadline=None)
@given(after=durations, lasts=durations, stuck=st.sampled_from([0.0, 0.5, 1.0]))
def test_no_year_is_longer_than_a_year(after: Duration, lasts: Duration, stuck: float) -> None:
    rates = FaultPlan({FaultKind.HOST_CRASH: Recurrence(after=after, lasts=lasts)})
    datacenter = replace(small_datacenter(), failure_rates=rates)
    harm = Harm(20.0, stuck, lasted_s=60.0)
    found = of_shop(causes_of(datacenter, [measured(harm, "dies", equal=9)]))
    assert 0.0 <= found.low_s <= found.high_s <= YEAR_S
    assert 0.0 <= found.expected_s <= YEAR_S
    assert 0.0 <= found.bad_s <= YEAR_S
