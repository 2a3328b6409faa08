"""Reports of experiments in a real browser."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from cluster.tools.chaos import report
from tests.support.browser import Browser, needs_chromium
from tests.support.experiments import chaos_evidence

pytestmark = needs_chromium

#: The least contrast that WCAG 2 asks of text (level AA).
ENOUGH_CONTRAST = 4.5

#: What the browser made of a colour, over the background of the page, as a ratio of luminances.
CONTRASTS = """(() => {
  const canvas = document.createElement("canvas").getContext("2d", {willReadFrequently: true});
  const known = {};
  const light = (...colours) => known[colours] ??= measured(colours);
  const measured = (colours) => {
    for (const colour of colours) { canvas.fillStyle = colour; canvas.fillRect(0, 0, 1, 1); }
    const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].slice(0, 3).map((c) =>
      (c /= 255) <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const paper = getComputedStyle(document.body).backgroundColor;
  return Object.fromEntries([...document.querySelectorAll(
      "h1, h2 small, dt, dd, .badge, .verdict p, .warnings li, .chips li, .findings p, th, td, code"
    )].map((found) => {
      const behind = found.closest(".verdict, .chips li, pre");
      const ground = [paper, behind ? getComputedStyle(behind).backgroundColor : paper];
      const [a, b] = [light(...ground), light(...ground, getComputedStyle(found).color)];
      return [`${found.tagName} ${found.textContent.slice(0, 20)}`,
        (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05)];
    }));
})()"""


CHARTS = """[...document.querySelectorAll("svg[role=img]")].map((picture) =>
  [picture.getAttribute("aria-label"), picture.getBoundingClientRect().width,
   [...picture.querySelectorAll("*")].filter((part) =>
     part.getBoundingClientRect().width > 0).length])"""

BARS = """(() => {
  const plot = document.querySelector(".plot").getBoundingClientRect();
  const fault = document.querySelector(".plot .bar.fault").getBoundingClientRect();
  return [fault.left, fault.right, plot.left, plot.right];
})()"""

WIDTHS = "[innerWidth, document.documentElement.scrollWidth - innerWidth <= 0]"

GROUND = "getComputedStyle(document.body).backgroundColor"

POINTED_AT = """(() => {
  const picture = document.querySelector(".timeline");
  const plot = picture.querySelector(".plot").getBoundingClientRect();
  const clientX = plot.left + plot.width / 4;
  picture.dispatchEvent(new PointerEvent("pointermove", {clientX}));
  return picture.dataset.at;
})()"""


@pytest.fixture(scope="module")
def pages(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    """Every report, written down."""
    folder = tmp_path_factory.mktemp("reports")
    return {name: report.write(make(), folder / name) for name, make in chaos_evidence.ALL.items()}


@pytest.mark.parametrize("name", chaos_evidence.ALL)
def test_every_report_is_understood_without_an_error(
    browser: Browser, pages: dict[str, Path], name: str
) -> None:
    browser.open(pages[name])
    assert browser.answer("document.title").endswith("when one host of eight dies?")
    assert browser.console == []


def test_a_page_that_loads_something_is_noticed(
    browser: Browser, pages: dict[str, Path], tmp_path: Path
) -> None:
    text = pages["passed"].read_text(encoding="utf-8")
    loading = tmp_path / "loading.html"
    loading.write_text(text.replace("<main>", '<main><img src="missing.png">'), encoding="utf-8")
    browser.open(loading)
    assert "Content Security Policy" in "".join(browser.console)


def test_all_charts_are_drawn(browser: Browser, pages: dict[str, Path]) -> None:
    browser.open(pages["passed"])
    drawn = browser.answer(CHARTS)
    labels = " ".join(label for label, _, _ in drawn)
    for expected in ("host crash", "cna-03 dead", "web-01: fencing", "build-02", "got no response"):
        assert expected in labels
    for expected in ("Latency of 16 clients", "VMs running", "Latency p95", "error: 1"):
        assert expected in labels
    assert all(width > 500 and parts > 0 for _, width, parts in drawn), drawn


def test_bars_lie_where_their_time_is(browser: Browser, pages: dict[str, Path]) -> None:
    browser.open(pages["passed"])
    left, right, begin, end = browser.answer(BARS)
    assert (left - begin) / (end - begin) == pytest.approx(20 / 120, abs=0.005)
    assert (right - begin) / (end - begin) == pytest.approx(60 / 120, abs=0.005)


def test_the_dark_theme_is_dark(browser: Browser, pages: dict[str, Path]) -> None:
    grounds = []
    for dark in (False, True):
        browser.open(pages["passed"], dark=dark)
        grounds.append([int(part) for part in re.findall(r"\d+", browser.answer(GROUND))])
    bright, dim = grounds
    assert min(bright) > 230  # the light grey of the console
    assert max(dim) < 40


def test_the_pointer_shows_its_instant(browser: Browser, pages: dict[str, Path]) -> None:
    browser.open(pages["passed"])
    assert browser.answer(POINTED_AT) == "30.0s"


@pytest.mark.parametrize("width", [390, 1280])
@pytest.mark.parametrize("name", ["crowded", "violated"])
def test_nothing_is_wider_than_the_window(
    browser: Browser, pages: dict[str, Path], name: str, width: int
) -> None:
    browser.open(pages[name], width=width)
    assert browser.answer(WIDTHS) == [width, True]


@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
@pytest.mark.parametrize("name", ["violated", "inconclusive", "aborted"])
def test_text_stands_out(browser: Browser, pages: dict[str, Path], name: str, dark: bool) -> None:
    browser.open(pages[name], dark=dark)
    contrasts = browser.answer(CONTRASTS)
    assert len(contrasts) > 20
    assert {text: ratio for text, ratio in contrasts.items() if ratio < ENOUGH_CONTRAST} == {}
