"""The way through time on the page of a recorded run."""

from __future__ import annotations

from selenium.webdriver import Keys

from tests.browser.browser import Page, needs_chromium

pytestmark = needs_chromium


def test_a_link_shows_its_second(page: Page, run_url: str) -> None:
    page.open(run_url, "map?at=45&host=cna-03")
    page.shows_time("09:00:45")
    page.shows("Hosts 4/6", "header")
    page.shows("cna-03 rack r2", "aside")
    page.show("map?at=30")
    page.shows_time("09:00:30")
    page.shows("Hosts 6/6 VMs 17/17", "header")


def test_the_address_follows_the_page(page: Page, run_url: str) -> None:
    page.open(run_url, "map?at=45")
    page.click("Alarms")
    page.press(Keys.ARROW_RIGHT)
    page.until("a new address", "location.hash === '#alarms?at=46'")
    address = page.address
    assert "token" not in address
    page.open(address)
    page.shows_time("09:00:46")
    page.shows("alarm", "main .say")


def test_keys_move_in_time(page: Page, run_url: str) -> None:
    page.open(run_url, "map?at=45")
    page.press(Keys.ARROW_LEFT, Keys.ARROW_LEFT)
    page.shows_time("09:00:43")
    page.press_with_shift(Keys.ARROW_RIGHT)
    page.shows_time("09:00:53")
    page.press(Keys.HOME)
    page.shows_time("09:00:01")
    page.press(Keys.END)
    page.shows_time("09:01:49")


def test_a_click_on_the_timeline_moves_the_playhead(page: Page, run_url: str) -> None:
    page.open(run_url, "map")
    page.click_on(".strip canvas", 0.5)
    page.until("a second in the middle", "/at=[56]\\d/.test(location.hash)")
    page.click("End")
    page.shows_time("09:01:49")


def test_a_run_plays_until_its_end(page: Page, run_url: str) -> None:
    page.open(run_url, "map?at=95")
    page.press(Keys.SPACE)
    page.click("20×")
    page.shows_time("09:01:49")
    page.until("the end of playing", "document.querySelector('.play').title.startsWith('Play')")
