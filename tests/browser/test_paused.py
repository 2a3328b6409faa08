"""The page of a datacenter whose time is paused, or advanced in jumps."""

from __future__ import annotations

from pathlib import Path

from fusion.chaos.faults.kinds import FaultKind
from tests.browser.browser import Page, needs_chromium
from tests.browser.simulated import LiveDatacenter, launched
from tests.browser.test_services import with_services

pytestmark = needs_chromium


def jump(live: LiveDatacenter, to_s: float) -> None:
    live.simulate(lambda: live.world.run_until(to_s))
    live.look()


def test_the_page_shows_the_end_of_a_jump_and_marks_the_rest(page: Page, tmp_path: Path) -> None:
    with launched(with_services(tmp_path, 2)) as live:
        page.open(live.url)
        page.shows_time(live.clock)
        live.fail(FaultKind.HOST_HANG, *(it.name for it in live.datacenter.hosts), lasts_s=8.0)
        jump(live, 21.0)
        page.shows("down for", "aside")
        jump(live, 200.0506)  # rows of this instant are rounded up
        page.shows_time(live.clock)
        assert "All is well" in page.text("aside")  # at once, and not after a reconnection
        page.lacks("wasn't observed")
        page.show("map?at=100")
        page.shows("This time wasn't observed")
        page.shows("VMs ?/", "header")
        page.shows("Health is unknown", "aside")
        page.leave()
