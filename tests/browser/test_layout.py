"""The view gets most of a laptop's screen, and its controls stay in sight."""

from __future__ import annotations

from pathlib import Path

from fusion.chaos.faults.kinds import FaultKind
from tests.browser import recorded
from tests.browser.browser import Page, needs_chromium
from tests.browser.simulated import LiveDatacenter

pytestmark = needs_chromium

VIEWS = ("map", "inventory", "failures", "moves", "balance", "network", "storage", "alarms", "runs")
FITS = "(it => it.scrollWidth <= it.clientWidth && it.scrollHeight <= it.clientHeight)"


def fits(page: Page, selector: str) -> bool:
    return bool(page.value(f"{FITS}(document.querySelector('{selector}'))"))


def test_faults_and_notes_take_no_height_from_a_view(page: Page, live: LiveDatacenter) -> None:
    for host in ("cna-02", "cna-03", "cna-04", "cna-05"):
        live.fail(FaultKind.UPLINK_DOWN, f"{host}.eth0")
    live.fail(FaultKind.VRM_CRASH, "vrm")
    live.wait(4)
    page.open(live.url, width=1280, height=800)
    for view in VIEWS:
        page.show(f"{view}?faults=all")
        page.until(view, f"document.querySelector('.view-{view}') !== null")
        page.shows("The VRM is not responding", ".notes")
        assert page.value("document.querySelectorAll('.notes .fault').length") == 5
        assert page.value("document.querySelector('main').offsetHeight") >= 800 * 2 / 3, view


def test_two_runs_open_on_their_comparison_and_each_view_has_room(
    page: Page, run_folder: Path, tmp_path: Path
) -> None:
    other = tmp_path / "other"
    run_folder.copy(other)
    with recorded.served(run_folder, other) as url:
        page.open(url, width=1280, height=800)
        page.shows("Side by side")
        assert fits(page, ".transport .choice")
        for view in VIEWS:
            page.show(f"{view}?at={recorded.CRASHED_S + 3}")
            page.until(view, f"document.querySelector('.view-{view}') !== null")
            assert page.value("document.querySelector('main').offsetHeight") >= 800 * 2 / 3, view
        page.resize(390, 800)
        page.settle()
        assert fits(page, ".say")
        assert fits(page, "main")
        page.leave()
