"""Everything that people can do on the page: it shows the task at once, and then its end."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from selenium.webdriver import Keys

from cluster.files.datacenter.loader import NO_FILE, load
from fusion.chaos.faults.kinds import FaultKind
from tests.browser.browser import Page, needs_chromium
from tests.browser.datacenters import halle
from tests.browser.simulated import LiveDatacenter, launched

pytestmark = needs_chromium

#: Emulated seconds for a task.
PATIENCE_S = 90

#: Number of the last order in sight. The page counts them from 1.
NEWEST_ORDER = "(document.querySelector('.order:last-child')?.key ?? 0)"


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LiveDatacenter]:
    """A datacenter for all tests here; each has VMs or hosts of its own."""
    with launched(halle(tmp_path_factory.mktemp("site"), vms=len(LIVES))) as live:
        yield live


class Operator:
    """Somebody in front of the page."""

    def __init__(self, page: Page, site: LiveDatacenter) -> None:
        self.page, self.site = page, site
        page.open(site.url)

    def opens(self, thing: str) -> None:
        """Open the menu of a thing such as ``vm:web-01``."""
        self.page.show("map")  # closes another menu
        self.page.show(f"map?menu={thing}")
        self.page.shows(thing.partition(":")[2], ".menu")

    def does(self, thing: str, *choices: str) -> str:
        """Click on these choices one after another, and return the outcome of the order."""
        self.opens(thing)
        before = self.page.value(NEWEST_ORDER)  # it stays in sight for a while
        for choice in choices:
            self.page.click(choice, ".menu button, .menu button b")
        self.page.until("the order in sight", f"{NEWEST_ORDER} > {before}")
        for _ in range(PATIENCE_S):
            state = self.page.value("document.querySelector('.order:last-child')?.className ?? ''")
            if "done" in state or "failed" in state:
                break
            self.passes(1)
        outcome = self.page.text(".order:last-child")
        self.page.run("document.querySelector('.order:last-child button')?.click()")
        return outcome

    def passes(self, duration_s: int) -> None:
        """Let time pass, once the server has answered to all orders."""
        self.page.settle()
        self.page.until("answers to all orders", "!document.querySelector('.order.sent')")
        self.site.wait(duration_s)
        self.page.shows_time(self.site.clock)


@pytest.fixture
def operator(page: Page, site: LiveDatacenter) -> Iterator[Operator]:
    yield Operator(page, site)
    page.leave()


LIVES = {
    "stop": ["Shut down", "Start"],
    "pause": ["Pause", "Resume"],
    "hibernate": ["Hibernate", "Wake up"],
    "reboot": ["Reboot"],
    "reset": ["Reset…/Reset"],
    "delete": ["Power off…/Power off", "Delete…/Delete"],
    "snapshot": ["Take a snapshot…/Take snapshot", "Shut down", "Restore/Restore", "Delete/Delete"],
    "protect": [
        "Protect…/Protect",
        "Switch over",
        "Unprotect…/Unprotect",
    ],
    "migrate": ["Migrate…/Migrate"],
    "clone": ["Clone…/Clone"],
}


@pytest.mark.parametrize(("vm", "name"), [*enumerate(LIVES, 1)], ids=list(LIVES))
def test_actions_of_a_vm(operator: Operator, vm: int, name: str) -> None:
    for clicks in LIVES[name]:
        outcome = operator.does(f"vm:web-{vm:02d}", *clicks.split("/"))
        assert outcome.endswith("Done"), clicks


def test_actions_of_a_host(operator: Operator) -> None:
    for clicks in (
        "Enter maintenance…/Enter maintenance",
        "Exit maintenance",
        "Reboot…/Reboot",
        "Power off…/Power off",
        "Power on",
    ):
        assert operator.does("host:cna-05", *clicks.split("/")).endswith("Done"), clicks


def test_a_host_is_added_and_removed(operator: Operator) -> None:
    page = operator.page
    operator.opens("host:cna-05")
    page.click("Add a host…", ".menu button, .menu button b")
    page.click_on(".menu input")
    page.press("spare")
    page.click("Add host", ".menu button")
    for _ in range(PATIENCE_S):
        operator.passes(1)
        if page.text(".order:last-child").endswith("Done"):
            break
    for clicks in ("Enter maintenance…/Enter maintenance", "Remove…/Remove"):
        assert operator.does("host:spare", *clicks.split("/")).endswith("Done"), clicks


def test_somebody_takes_care_of_an_alarm(operator: Operator) -> None:
    operator.site.fail(FaultKind.UPLINK_DOWN, "cna-06.eth0")
    operator.passes(5)
    operator.page.show("alarms")
    operator.page.click("Acknowledge")
    operator.passes(1)
    operator.page.shows("acknowledged by admin", "main")


def test_proposed_moves_are_made(page: Page, live: LiveDatacenter) -> None:
    """One host has more load than it can carry, and its cluster asks before it moves VMs."""
    operator = Operator(page, live)
    page.show("balance")
    page.click("Run DRS now")
    operator.passes(4)
    page.shows("are waiting for your approval", "main")
    page.click("Apply all")
    page.shows("recommendations for production", ".orders")
    operator.passes(30)
    page.shows("No hosts are overloaded any more.", "main")


@pytest.mark.parametrize("status", ["succeeded", "failed", "cancelled"])
def test_a_cluster_is_patched(page: Page, live: LiveDatacenter, status: str) -> None:
    operator = Operator(page, live)
    operator.opens("host:cna-05")
    page.click("Patch the cluster…", ".menu button b")
    page.shows("Patching 6 hosts in production will take about", ".menu")
    page.click("Start patching")
    operator.passes(10)
    page.shows("running", ".roll h3")
    if status == "failed":
        live.fail(FaultKind.HOST_CRASH, "cna-06")
    elif status == "cancelled":
        page.click("Cancel", ".roll button")
    operator.passes(PATIENCE_S if status == "succeeded" else 25)
    page.shows(status, ".roll h3")
    page.lacks("Cancel", ".roll")
    (page.lacks if status == "succeeded" else page.shows)("interrupted", ".roll")
    assert page.value("document.querySelectorAll('.order.failed').length") == (status == "failed")
    page.show("alarms")
    (page.shows if status == "failed" else page.lacks)("did not finish as planned", "main")


def test_the_forecast_of_a_migration_has_the_used_memory(operator: Operator) -> None:
    operator.opens("vm:db-01")
    operator.page.click("Migrate…", ".menu button b")
    operator.page.shows("of its 4", ".menu")


def test_a_vm_on_local_disks_migrates_and_is_resized(page: Page) -> None:
    volumes = [{"size": "1GiB", "datastore": "ssd"}]
    file = {
        "hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "32GiB"}],
        "storage": {"local": [{"name": "ssd", "hosts": "h*", "capacity": "1TiB"}]},
        "vms": [{"name": "db", "vcpus": 2, "memory": "2GiB", "boot": "2s", "volumes": volumes}],
    }
    with launched(load(NO_FILE, replaced=file), for_s=6) as live:
        operator = Operator(page, live)
        page.expected.append("orders")  # the browser logs the refusal
        assert operator.does("vm:db", "Migrate…", "Migrate").endswith("Done")
        operator.opens("vm:db")
        page.click("Resize…", ".menu button b")
        page.shows("It has 2 vCPUs and 2.0 GiB.", ".menu")
        page.click_on("[name=memory]")
        page.press(Keys.BACKSPACE, "1", Keys.ENTER)
        page.shows("or choose “At the next restart”", ".menu")
        page.click_on("[name=at_restart]")  # the form has kept its input
        page.click("Resize", ".menu button")
        operator.passes(2)
        page.shows("new memory will take effect at the next restart", ".order:last-child")
        page.show("map?vm=db")
        page.shows("After restart 1.0 GiB", "aside")
        page.leave()
