"""Reports of experiments under many seeds."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from cluster.files.reports.charts.axis import ValueAxis
from cluster.files.reports.charts.histograms import Spread, spread_picture, varies
from cluster.tools.chaos import report
from cluster.tools.chaos.report.many import many_json, many_page
from fusion.chaos.experiment.formatting import FigureKey
from fusion.chaos.experiment.statistics import Distribution, Interval
from tests.cluster.tools.chaos.test_report import read
from tests.support.browser import Browser, needs_chromium
from tests.support.experiments import chaos_trials

HISTOGRAMS = """[...document.querySelectorAll(".picture svg[role=img]")].map((picture) =>
  [...picture.querySelectorAll("rect.bar title")].reduce((sum, title) =>
    sum + parseInt(title.textContent.split(": ")[1]), 0)).filter((sum) => sum)"""


class TestThePage:
    def test_of_one_experiment_asks_its_question_and_names_seeds_to_look_at(self) -> None:
        words = read(many_page(chaos_trials.alone()))
        assert "What happens to my services when one host of eight dies?" in words
        assert "196 pass" in words
        assert "1 inconclusive" in words
        assert re.search("Did not pass with seeds (\\d+, ){3}\\d+\\.", words)
        assert "Differences" not in words

    def test_of_two_compares_them(self) -> None:
        campaign = chaos_trials.compared()
        words = read(many_page(campaign))
        assert "Comparison: fixed-detector vs phi-detector" in words
        assert "phi-detector minus fixed-detector" in words
        assert campaign.command in words
        for difference in campaign.differences:
            shown = FigureKey.parsed(difference.key).shown_difference
            assert shown(difference.mean) in words
            assert f"{shown(difference.interval.low)} to {shown(difference.interval.high)}" in words

    def test_starts_with_one_table_of_means_and_ranges(self) -> None:
        campaign = chaos_trials.compared()
        (first, *_) = re.findall("<table.*?</table>", many_page(campaign))
        words = read(first)
        for trials in campaign.trials:
            assert trials.name in words
            for found in trials.distributions:
                key = FigureKey.parsed(found.key)
                if any(found.values) and not key.pattern:
                    assert key.shown(found.mean) in words
                    least, most = key.shown(min(found.values)), key.shown(max(found.values))
                    assert f"{least} to {most}" in words
        assert "+1.9s" in words
        assert "web-*" not in words

    def test_draws_what_varies_on_demand_and_lists_the_rest(self) -> None:
        markup = many_page(chaos_trials.alone())
        charts = re.findall(r'<details( open="")? class="spread"><summary>([^<]*)', markup)
        titles = ["RTO", "Availability", "By VM class", "Longest gap of web-*"]
        assert charts == [("", title) for title in titles]
        assert "Always 0: Lost durable entries." in read(markup)

    @pytest.mark.parametrize("ended", [0, 12])
    def test_of_an_interrupted_run_says_how_far_it_came(self, ended: int) -> None:
        campaign = chaos_trials.alone()
        (trials,) = campaign.trials
        judged = dict(list(trials.judgements.items())[:ended])
        found = trials.distributions if ended else ()
        some = replace(trials, judgements=judged, distributions=found)
        words = read(many_page(replace(campaign, trials=(some,), wanted_seeds=200)))
        assert f"with {ended} of 200 seeds, interrupted" in words
        assert f"Interrupted after {ended} of 200 seeds." in words
        assert "nterrupted" not in read(many_page(replace(campaign, wanted_seeds=200)))

    def test_is_the_same_for_the_same_outcomes(self) -> None:
        assert many_page(chaos_trials.compared()) == many_page(chaos_trials.compared())

    def test_of_seeds_of_which_nothing_is_known(self) -> None:
        campaign = chaos_trials.alone()
        empty = replace(campaign, trials=(replace(campaign.trials[0], distributions=()),))
        assert "196 pass" in read(many_page(empty))

    def test_escapes_the_names_of_experiments(self) -> None:
        campaign = chaos_trials.alone()
        harmful = "<img src=x>"
        named = replace(campaign, trials=(replace(campaign.trials[0], name=harmful),))
        assert "<img" not in many_page(named)
        assert harmful in read(many_page(named))


class TestTheJson:
    def test_is_strict_and_whole(self, tmp_path: Path) -> None:
        campaign = chaos_trials.compared()
        path = report.write_many(campaign, tmp_path)
        document = json.loads(path.with_name("report.json").read_text(encoding="utf-8"))
        assert document == json.loads(json.dumps(many_json(campaign), allow_nan=False))
        assert document["trials"][0]["judgements"]["17"] == "inconclusive"
        rto = document["trials"][1]["distributions"][0]
        assert rto["key"] == "rto_s"
        assert len(rto["values"]) == 200
        assert document["differences"][0]["interval"]["low"] > 1.0


@needs_chromium
def test_every_seed_is_in_every_histogram_in_any_window(browser: Browser, tmp_path: Path) -> None:
    path = report.write_many(chaos_trials.compared(), tmp_path)
    for width in (390, 1280):
        browser.open(path, width=width)
        assert browser.console == []
        assert browser.answer(HISTOGRAMS) == [200] * (3 * 2)
        assert browser.answer("document.documentElement.scrollWidth - innerWidth") <= 0


class TestValues:
    @pytest.mark.parametrize(("low", "high"), [(0.0, 1.0), (-0.3, 4.7), (12.2, 12.3), (0.0, 9e6)])
    def test_ticks_are_round_and_within(self, low: float, high: float) -> None:
        ticks = [value for value, _ in ValueAxis(low, high, str).ticks()]
        assert 2 <= len(ticks) <= 7
        assert low <= ticks[0] < ticks[-1] <= high
        assert all(len(f"{value:.12g}".replace(".", "").strip("-0")) <= 4 for value in ticks)

    def test_differences_have_a_sign_and_shares_differ_by_points(self) -> None:
        assert FigureKey("rto_s").shown_difference(2.0) == "+2s"
        assert FigureKey("rto_s").shown_difference(-0.25) == "−250ms"
        assert FigureKey("availability").shown_difference(-0.002) == "−0.2 points"
        assert FigureKey("errors").shown_difference(0.0) == "0 requests"


@given(
    st.lists(st.floats(0, 1e9), min_size=2, max_size=60),
    st.sampled_from(["rto_s", "availability", "errors"]),
)
@example([0.0, 3e-224], "rto_s")
def test_every_value_is_in_a_bar_whatever_they_are(values: list[float], figure: str) -> None:
    if figure == "availability":
        values = [value / 1e9 for value in values]
    if figure == "errors":
        values = [float(round(value)) for value in values]
    found = Distribution(
        figure, tuple(range(len(values))), tuple(values), values[0], Interval(values[0], values[0])
    )
    spread = Spread("one", found)
    if varies([spread]):
        markup = spread_picture(FigureKey(figure), [spread])
        counts = re.findall(r": ([\d,]+) seeds?</title>", markup)
        assert sum(int(count) for count in counts) == len(values)
        assert len(counts) <= 80
