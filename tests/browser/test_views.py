"""All views, at many instants: nothing fails, and nothing is wider than the window."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.browser import recorded
from tests.browser.browser import Page, needs_chromium
from tests.browser.datacenters import halle

pytestmark = needs_chromium

VIEWS = ("map", "inventory", "failures", "moves", "balance", "network", "storage", "alarms", "runs")

#: In the middle of a failover, and while the VRM is away.
FAILOVER_S, GAP_S = recorded.CRASHED_S + 8, recorded.VRM_AWAY_S + 4

#: Texts that lie outside of the window, or of the part of the page that has them.
OVERFLOWING = """
const scrolling = [document.documentElement, document.getElementById("page")];
const beyond = Math.max(...scrolling.map((it) => it.scrollWidth)) - innerWidth, found = [];
if (beyond > 0) found.push(`the page is ${beyond} px wider than the window`);
for (const part of document.querySelectorAll("main, aside, header, .time, .note")) {
  const over = part.scrollWidth - part.clientWidth;
  if (over > 1 && !["auto", "scroll"].includes(getComputedStyle(part).overflowX))
    found.push(`${part.localName} is ${over} px too narrow for its content`);
}
return found;
"""

#: Beginnings of all names of ``halle``.
NAMES = r'(?:halle|cna|web|db|batch|san)(?=[-"])|gold|silver|bronze|production|front|\br(?=\d")'

#: A name that would run a script if it were taken for markup.
MARKUP = "<img src=x onerror=window.struck=1>&amp;<b>bold</b>-"


@pytest.fixture(scope="module")
def strange_url(run_folder: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Address of a run whose names have markup, and about 60 characters."""
    folder = tmp_path_factory.mktemp("strange")
    text = (run_folder / "picture.json").read_text("utf-8")
    text = re.sub(NAMES, lambda found: json.dumps(MARKUP)[1:-1] + found[0], text)
    (folder / "picture.json").write_text(text, "utf-8")
    (folder / "picture.bin").write_bytes((run_folder / "picture.bin").read_bytes())
    with recorded.served(folder) as url:
        yield url


@pytest.fixture(scope="module")
def lonely_url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Address of a run with one host, on which nothing happens."""
    folder = tmp_path_factory.mktemp("lonely")
    datacenter = halle(folder, "lonely", racks=1, hosts=1)
    with recorded.served(recorded.record(folder / "run", datacenter, ())) as url:
        yield url


def check_views(page: Page, url: str, width: int, *instants: int) -> None:
    """Visit all views at these instants."""
    page.open(url, width=width, height=900 if width > 500 else 844)
    found = []
    for view in VIEWS:
        for at in instants:
            link = f"{view}?at={at}"
            page.show(link)
            page.until(
                link, f"location.hash === '#{link}' && !!document.querySelector('.view-{view}')"
            )
            page.settle()
            found += [f"{link}: {what}" for what in page.run(OVERFLOWING)]
            if "cannot be shown" in page.text():
                found.append(f"{link}: {page.text('main')} {page.text('aside')}")
    assert not found, "\n".join(found)


@pytest.mark.parametrize("width", [390, 1400])
def test_all_views_of_a_run(page: Page, run_url: str, width: int) -> None:
    check_views(page, run_url, width, FAILOVER_S, GAP_S)


@pytest.mark.parametrize("width", [390, 1400])
def test_names_are_texts(page: Page, strange_url: str, width: int) -> None:
    check_views(page, strange_url, width, FAILOVER_S)
    assert page.value("window.struck") is None
    assert page.value("document.querySelectorAll('#page img, #page b b').length") == 0
    page.show("map?at=45")
    page.shows("<img src=x", "header")


def test_all_views_of_a_single_host(page: Page, lonely_url: str) -> None:
    check_views(page, lonely_url, 1400, FAILOVER_S)
