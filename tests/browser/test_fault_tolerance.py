"""Fault tolerance on the map, in the panels and in the list of failures."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter
from tests.browser import recorded
from tests.browser.browser import Page, needs_chromium
from tests.browser.simulated import launched
from tests.support.availability.protected_datacenter import protected_datacenter

pytestmark = needs_chromium

OLDER = Path(__file__).parents[1] / "released" / "data" / "record-with-a-takeover"
TILES = "document.querySelector('canvas.map').shown.length"


def datacenter() -> Datacenter:
    """Return ``db-01`` on cna-00, which gets its standby on cna-02."""
    protected = protected_datacenter()
    return replace(protected, clients=(replace(protected.clients[0], every_s=1.0),))


def test_a_standby_and_its_takeover_show_live(page: Page) -> None:
    with launched(datacenter()) as live:
        page.open(live.url, "map?vm=db-01&host=cna-02")
        page.shows("standby on cna-02")
        page.shows("takeover after 500 ms without a heartbeat")
        page.shows("primary on cna-00")
        page.until("a tile for the VM and one for its standby", f"{TILES} === 2")

        live.fail(FaultKind.HOST_CRASH, "cna-00")
        live.wait(8)
        page.shows("cna-00 → cna-02 failed over to its standby: its host stopped responding")
        page.lacks("standby on cna-02")
        page.show("failures")
        page.shows("FT takeovers")
        page.shows(f"down for {page.text('.lanes button.row em')}", "aside")
        page.leave()


def test_a_record_has_the_standby_of_each_second(page: Page, tmp_path: Path) -> None:
    crash = Fault(FaultKind.HOST_CRASH, 30.0, 200.0, ("cna-00",))
    with recorded.served(
        recorded.record(tmp_path / "run", datacenter(), (crash,), moves=False)
    ) as url:
        page.open(url, "map?vm=db-01&at=20")
        page.shows("standby on cna-02")
        page.lacks("failed over")
        page.show("map?vm=db-01&at=60")
        page.shows("cna-00 → cna-02 failed over")
        page.lacks("standby on cna-02")
        page.leave()


def test_an_older_record_shows_its_takeover(page: Page) -> None:
    with recorded.served(OLDER) as url:
        page.open(url, "map?vm=pay&at=19")
        page.shows("h1 → h2 failed over to its standby")
        page.leave()
