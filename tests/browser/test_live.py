"""A running datacenter on the page."""

from __future__ import annotations

import pytest

from cluster.runtime.parties import VRM
from fusion.chaos.faults.kinds import FaultKind
from tests.browser.browser import Page, needs_chromium
from tests.browser.simulated import LiveDatacenter

pytestmark = [needs_chromium, pytest.mark.sample]


def test_the_page_follows_a_failover(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url)
    page.shows("Hosts 6/6 VMs 17/17", "header")
    live.fail(FaultKind.HOST_CRASH, "cna-03")
    live.wait(3)
    page.shows("Hosts 5/6", "header")
    page.shows("VMs 15/17 2 not responding", "header")
    page.shows("cna-03 lost power", "aside")
    live.wait(20)
    page.shows("Hosts 5/6 1 dead VMs 17/17", "header")
    page.shows("were down for up to", "aside")


def test_a_restart_of_the_vrm_needs_no_new_page(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url)
    page.run("window.same = true")
    live.fail(FaultKind.VRM_CRASH, VRM, lasts_s=5.0)
    live.wait(3)
    page.shows("The VRM is not responding.")
    page.shows("Hosts ?/6 VMs ?/17", "header")
    live.wait(10)
    page.lacks("The VRM is not responding")
    page.shows("VRM responding")
    page.shows_time("09:00:28")
    page.shows("Hosts 6/6 VMs 17/17", "header")
    assert page.value("window.same")


def test_a_page_waits_for_a_server_that_is_away(page: Page, live: LiveDatacenter) -> None:
    page.expected += ["ERR_CONNECTION_REFUSED", "ERR_INCOMPLETE_CHUNKED"]
    page.open(live.url)
    live.server.stop()
    page.shows("No connection to the server.")
    page.shows("Showing the datacenter as of 09:00:15")
    page.shows("VMs 17/17", "header")
    live.server.start()
    page.lacks("No connection to the server.")
    live.wait(1)
    page.shows_time("09:00:16")


def test_a_page_can_go_back_in_a_running_datacenter(page: Page, live: LiveDatacenter) -> None:
    live.fail(FaultKind.HOST_CRASH, "cna-03", lasts_s=20.0)
    live.wait(45)
    page.open(live.url, "map?at=18")
    page.shows_time("09:00:18")
    page.shows("Now: fencing of cna-03", "aside")
    live.wait(1)
    page.shows_time("09:00:18")
    page.click("Now")
    page.shows_time("09:01:01")
    page.lacks("20×", ".transport")
    page.shows("Hosts 6/6 VMs 17/17", "header")
