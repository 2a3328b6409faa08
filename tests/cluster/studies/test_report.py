"""Page of a comparison: its content, and what a browser makes of it."""

import csv
from dataclasses import replace

import numpy as np
import pytest

from cluster.studies.comparison import Comparison, Request
from cluster.studies.report.page import page
from cluster.studies.report.tables import write_tables
from fusion.studies.engine import run
from fusion.studies.state import Plan, Static
from fusion.studies.variants import Variant
from fusion.units import format_duration
from tests.fusion.studies.estates import HOUR_S, estate, host, vm
from tests.support.browser import needs_chromium

VARIANTS = (Variant("even"), Variant("<b>full</b>", (("share", 0.5),)))


class Full(Static):
    """Places all VMs on the first host."""

    def place(self, state, vms):
        return vms * 0


def runner(variant, study, until_s, *, pue, utilisation):
    decisions = Static() if variant == VARIANTS[0] else Full()
    return run(study, until_s, decisions, pue=pue, utilisation=utilisation)


@pytest.fixture(scope="module")
def compared():
    study = estate([host()] * 2, [vm()] * 4, [[10, 20, 30, 40], [90, 80, 90, 80]])
    request = Request(study, 2 * HOUR_S, VARIANTS, runner, repeats=3, pictures=True)
    comparison = Comparison(request)
    assert len(list(comparison.advance(jobs=1))) == comparison.runs == 8
    return request, comparison.results()


def test_differences_are_on_the_same_vms(compared):
    even, full = compared[1]
    assert even.differences == {}
    waiting = full.differences["ready_share"]
    assert waiting.value == pytest.approx(full.measures["ready_share"].value)
    assert waiting.low < waiting.value < waiting.high


def test_tables(compared, tmp_path):
    write_tables(compared[1], tmp_path)
    with (tmp_path / "policies.csv").open(encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))
    assert [(row["policy"], row["share"]) for row in rows] == [("even", ""), ("<b>full</b>", "0.5")]
    assert float(rows[0]["energy_kwh"]) == compared[1][0].measures["energy_kwh"].value
    with (tmp_path / "course.csv").open(encoding="utf-8", newline="") as file:
        course = list(csv.DictReader(file))
    assert [float(row["demand_mhz"]) for row in course[:2]] == pytest.approx([1000.0, 3400.0])


def test_power_that_is_not_known_is_no_0_w(tmp_path):
    unmetered = estate([replace(host(), power_watts=())], [vm()], [[50]])
    comparison = Comparison(Request(unmetered, HOUR_S, VARIANTS[:1], runner))
    list(comparison.advance(jobs=1))
    write_tables(comparison.results(), tmp_path)
    with (tmp_path / "course.csv").open(encoding="utf-8", newline="") as file:
        assert [row["power_watts"] for row in csv.DictReader(file)] == [""]


class Moving(Static):
    """Moves the first VM to and fro, every ten minutes."""

    def next_plan(self, after_s):
        return (after_s // 600 + 1) * 600

    def plan(self, state):
        return Plan(vms=np.array([0]), targets=1 - state.vm_host[:1])


def test_periods_of_migrations_are_those_of_the_variant_with_most_steps():
    """The first variant has one step, as no load changes."""
    steady = estate([host()] * 2, [vm()], [[50]])

    def moved(variant, study, until_s, *, pue, utilisation):
        decisions = Static() if variant == VARIANTS[0] else Moving()
        return run(study, until_s, decisions, pue=pue, utilisation=utilisation)

    request = Request(steady, HOUR_S, VARIANTS, moved)
    comparison = Comparison(request)
    list(comparison.advance(jobs=1))
    steps = len(comparison.results()[1].course.migrations)
    assert steps > len(comparison.results()[0].course.migrations) == 1
    markup = page(request, comparison.results(), "fusion study x", {})
    assert f"per {format_duration(HOUR_S / steps)}" in markup


def test_planners_see_waiting_and_researchers_the_published_measures(compared):
    request, results = compared
    first, _, detail = page(request, results, "x", {}).rpartition("In detail")
    assert "Energy vs. CPU ready" in first
    assert "SLA violation" not in first
    assert "SLA violation (SLAV)" in detail


#: Whether two labels of the horizontal scale overlap.
OVERLAP = """
(() => {
  const labels = [...document.querySelectorAll('.tradeoff .scale text')]
    .map((label) => label.getBoundingClientRect()).sort((a, b) => a.left - b.left);
  return labels.length > 1 && labels.slice(1).some((each, at) => each.left < labels[at].right);
})()
"""


@needs_chromium
def test_the_page_in_a_browser(compared, tmp_path, browser):
    file = tmp_path / "report.html"
    file.write_text(page(*compared, "fusion study x", {"Python": "3"}), encoding="utf-8")
    browser.open(file)
    assert browser.console == []
    assert browser.answer("[...document.images].map((i) => [i.naturalWidth, i.naturalHeight])") == [
        [2, 2],
        [2, 2],
    ]
    assert browser.answer("document.querySelectorAll('.tradeoff circle').length") == 2
    assert browser.answer("document.querySelectorAll('main b').length") == 0
    for width in (1280, 500, 400):
        browser.open(file, width=width)
        assert browser.answer("document.documentElement.scrollWidth <= innerWidth")
        assert not browser.answer(OVERLAP)
        whole = "((it) => it.scrollWidth <= it.clientWidth)(document.querySelector('.results'))"
        assert browser.answer(whole)
