"""Crashed hosts, alarm counts, recent tasks, new VMs, the DRS switch, and the legend of loads."""

from __future__ import annotations

import pytest
from selenium.webdriver import Keys

from cluster.files.datacenter.loader import NO_FILE, load
from fusion.chaos.faults.kinds import FaultKind
from tests.browser import recorded
from tests.browser.browser import Page, needs_chromium
from tests.browser.server import VIEWER
from tests.browser.simulated import LiveDatacenter, launched
from tests.browser.test_views import FAILOVER_S, OVERFLOWING, VIEWS

pytestmark = needs_chromium


def texts(page: Page, selector: str) -> list[str]:
    script = "return [...document.querySelectorAll(arguments[0])].map((it) => it.textContent)"
    return page.run(script, selector)


def choose(page: Page, selector: str, value: str) -> None:
    script = """const list = document.querySelector(arguments[0]);
    list.value = arguments[1];
    list.dispatchEvent(new Event("change"));"""
    page.run(script, selector, value)


def test_a_crashed_host_is_healed(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "map")
    live.crash("cna-03")
    live.wait(8)
    crashed_s = live.world.loop.now_s
    page.shows("cna-03 lost power", ".active")
    page.click("Heal")
    page.shows("Done", ".orders")
    live.wait(15)
    page.shows("Hosts 6/6", "header")
    assert texts(page, ".active") == []
    page.show(f"map?at={crashed_s - 2:.0f}")
    page.shows("cna-03 lost power", ".active")
    page.lacks("Heal", ".active")


def test_alarm_counts_agree_with_the_list(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "alarms")
    live.crash("cna-03")
    live.fail(FaultKind.UPLINK_DOWN, "cna-06.eth0")
    live.wait(25)
    page.shows_time(live.clock)
    page.shows("2 active alarms.", ".say")
    assert (len(texts(page, ".alarm")), texts(page, "nav em")) == (2, ["2"])
    page.lacks("another host", "main")  # all its VMs are running again
    page.click("Acknowledge")
    page.shows("Done", ".orders")
    live.wait(1)
    page.shows("2 active alarms, 1 unacknowledged.", ".say")
    assert texts(page, "nav em") == ["1"]
    page.click("Clear")
    page.shows("Clear: cna-03 is dead Done", ".orders")
    live.wait(1)
    page.shows("1 active alarm.", ".say")  # the hidden alarm of its silence went with it
    page.click("Map")
    page.shows("Most urgent alarm", "aside")
    page.lacks("active alarm", "aside")


def test_a_dead_host_counts_its_vms_without_a_host(page: Page) -> None:
    file = {
        "hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "32GiB"}],
        "vms": [{"name": "db-{}", "count": 2, "vcpus": 2, "memory": "20GiB", "boot": "2s"}],
    }
    with launched(load(NO_FILE, replaced=file), for_s=6) as live:
        live.crash("h1")
        live.wait(15)
        page.open(live.url, "alarms")
        page.shows("h1 is dead; 1 VM needs another host", ".alarms")
        page.leave()


@pytest.mark.parametrize("width", [420, 800, 1400])
def test_every_view_has_the_tasks_of_its_second(page: Page, run_url: str, width: int) -> None:
    page.open(run_url, width=width)
    pane = "document.querySelector('.tasks .scroll')"
    for view in VIEWS:
        page.show(f"{view}?tasks=open&at={FAILOVER_S}")
        page.until(view, f"!!document.querySelector('.view-{view}')")
        page.shows("HA restart", ".tasks .running")
        assert page.run(OVERFLOWING) == []
        assert page.value(f"{pane}.scrollWidth <= {pane}.clientWidth")
    page.show(f"map?tasks=open&at={recorded.CRASHED_S - 2}")
    page.lacks("HA restart", ".tasks")
    page.run("document.querySelector('.tasks').scrollIntoView()")  # phones have it below the view
    page.click("Recent tasks", ".tasks b")
    page.lacks("Deploy VMs", ".tasks")


def test_a_vm_is_created_after_a_refusal(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "inventory")
    page.click("New VM")
    page.shows("Memory (GiB)", ".menu")
    page.expected.append("/orders")
    choose(page, "[name=port_group]", "data")
    page.press("db-01", Keys.ENTER)
    page.shows("choose another name", ".menu")
    page.press("b", Keys.ENTER)
    page.shows("Create VM db-01b", ".orders")
    page.lacks("New VM", ".menu")
    live.wait(15)
    page.shows("Create VM db-01b Completed", ".tasks")
    page.show("inventory?filter=db-01b")
    page.shows("10.0.30.", ".listing")


def test_a_failed_task_has_its_reason(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "map?menu=vm:db-01&form=vm.migrate")
    page.shows("will migrate to", ".menu")
    choose(page, ".menu select", "cna-06")
    page.shows("will migrate to cna-06", ".menu")
    page.click("Migrate")
    page.shows("Migrate db-01", ".orders")
    live.crash("cna-06")
    live.wait(20)
    page.shows("1 failed", ".tasks .bar")
    page.shows("cna-06", ".tasks .failed .reasons")


def test_drs_is_switched(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "balance")
    page.shows("Manual", ".drs .on")
    for level in ("Off", "Automatic"):
        page.click(level)
        page.shows(f"to {level.lower()} Done", ".orders")
        live.wait(1)
        page.shows(level, ".drs .on")


def test_a_viewer_gets_the_command_instead_of_the_switch(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "balance")
    page.click("Off")
    page.shows("Done", ".orders")
    live.crash("cna-03")
    live.wait(1)
    page.forget()
    page.driver.execute_cdp_cmd("Network.setCookie", live.server.cookie | VIEWER)
    page.open(live.url.partition("?")[0], "balance")
    page.shows("You have read-only access.")
    page.shows("fusion drs set production --automation automatic", ".drs")
    assert texts(page, ".drs button:enabled, .new-vm, .active button") == []


@pytest.mark.parametrize(("hosts", "lines"), [(4, 4), (16, 16), (17, 3)])
def test_every_load_line_has_a_name(page: Page, hosts: int, lines: int) -> None:
    file = {"hosts": [{"name": "h{}", "count": hosts, "cores": 8, "memory": "32GiB"}]}
    pens = """[...document.querySelectorAll(".legend i")].map((it) =>
      getComputedStyle(it).borderTop)"""
    with launched(load(NO_FILE, replaced=file), for_s=3) as live:
        for theme in ("light", "dark"):
            page.open(live.url, f"balance?theme={theme}")
            assert len(set(page.value(pens))) == len(page.value(pens)) == lines
        if lines == hosts:
            page.click("h2", ".legend button")
        else:
            choose(page, ".legend select", "h2")
        page.shows("h2", ".legend [aria-pressed=true]")
        page.leave()
