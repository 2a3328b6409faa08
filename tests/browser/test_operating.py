"""Double clicks, and what the page shows after an order."""

from __future__ import annotations

from selenium.webdriver import Keys

from cluster.files.datacenter.loader import NO_FILE, load
from tests.browser.browser import Page, needs_chromium
from tests.browser.simulated import LiveDatacenter, launched
from tests.browser.test_actions import Operator
from tests.browser.test_daily_work import choose, texts

pytestmark = needs_chromium

#: Notes the kind of each request that changes something.
SPY = """const send = window.fetch;
window.sent = [];
window.fetch = (address, options) => {
  const wanted = options?.body && JSON.parse(options.body);
  if (wanted?.request) window.sent.push(wanted.do);
  return send(address, options);
};"""
#: Clicks twice before the page is drawn again.
TWICE = """const found = [...document.querySelectorAll("button")].find((button) =>
  button.textContent.startsWith(arguments[0]));
found.click();
found.click();"""


def test_no_button_sends_its_request_twice(page: Page, live: LiveDatacenter) -> None:
    operator = Operator(page, live)
    page.run(SPY)
    page.show("balance")
    page.double_click("Run DRS now")
    operator.passes(4)
    count = len(texts(page, ".why .link"))
    page.double_click("Apply", ".why .link")
    operator.passes(2)
    assert 0 < len(texts(page, ".why .link")) < count
    page.shows("Planned at 09:00:15, applied at 09:00:19", "aside")
    page.run(TWICE, "Apply all")
    operator.passes(20)
    assert operator.does("vm:web-01", "Protect…", "Protect").endswith("Done")
    operator.opens("vm:web-01")
    page.shows("Switch over", ".menu")
    page.run(TWICE, "Switch over")
    operator.passes(5)
    operator.opens("host:cna-05")
    page.click("Patch the cluster…", ".menu button b")
    page.shows("Start patching", ".menu")
    page.run(TWICE, "Start patching")
    operator.passes(1)
    assert page.value("window.sent") == [
        *("drs.run", "drs.apply", "drs.apply"),
        *("vm.protect", "vm.switch", "host.roll-maintenance"),
    ]


def test_a_new_vm_gets_an_address_until_it_is_deleted(page: Page, live: LiveDatacenter) -> None:
    operator = Operator(page, live)
    page.click("New VM")
    page.shows("Port group", ".menu")
    page.press("new", Keys.ENTER)
    page.shows("Create VM new", ".orders")
    operator.passes(12)
    assert texts(page, ".events p").count("new was created") == 1
    page.show("map?vm=new")
    page.shows("10.0.10.", "aside")
    for group, address in (("default", "no address"), ("data", "10.0.30.")):
        page.click("VM actions…")
        page.click("Change port group…", ".menu button b")
        page.shows("Port group", ".menu")
        choose(page, "[name=port_group]", group)
        (page.shows if group == "default" else page.lacks)("gets no IP address", ".menu")
        page.click("Change")
        operator.passes(6)
        page.shows(address, "aside")
    for action in ("Power off", "Delete"):
        assert operator.does("vm:new", f"{action}…", action).endswith("Done")
    operator.passes(1)
    page.show("map?vm=new")
    page.shows("new deleted", "aside")
    page.lacks("VM actions", "aside")
    page.lacks("VM faults", "aside")


def test_a_vm_without_room_is_created_and_alarms_return(page: Page) -> None:
    file = {
        "hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "32GiB"}],
        "vms": [{"name": "db-{}", "count": 2, "vcpus": 2, "memory": "20GiB", "boot": "2s"}],
    }
    with launched(load(NO_FILE, replaced=file), for_s=6) as live:
        operator = Operator(page, live)
        page.show("map?tasks=open")
        page.click("New VM")
        page.shows("Memory (GiB)", ".menu")
        page.press("big", Keys.TAB, Keys.TAB, "20", Keys.ENTER)
        page.shows("Create VM big", ".orders")
        operator.passes(3)
        page.shows("Created, not started", ".order.warns")
        page.shows("Create VM big Created, not started", ".tasks")
        page.lacks("failed", ".tasks .bar")

        live.crash("h1")
        operator.passes(22)
        page.show("alarms")
        page.click("Acknowledge")
        operator.passes(1)
        page.click("Clear")
        operator.passes(1)
        page.lacks("h1 is dead", ".alarms")
        page.shows("h1 was dead critical · raised with “host h1 is dead", "table.past")
        operator.passes(15)
        page.shows("h1 is dead", ".alarms")
        page.leave()
