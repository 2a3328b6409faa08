"""Tables, details and the search; VRM, arrays and the other site on the map."""

from __future__ import annotations

from selenium.webdriver import Keys

from cluster.telemetry.state_history.sections.section import Patch
from fusion.chaos.faults.kinds import FaultKind
from tests.browser.browser import Page, needs_chromium
from tests.browser.feeder import feeding
from tests.browser.simulated import launched
from tests.support.sites.paired_sites import small_shop

pytestmark = needs_chromium

FIRST = "tbody tr"


def test_a_vm_is_found_by_its_address(page: Page, run_url: str) -> None:
    page.open(run_url, "inventory?at=30&filter=db-02")
    page.shows("1 of 17 VMs", "main")
    address = page.text("td.of-address")
    assert address.startswith("10.0.30.")
    page.press("/", address, Keys.ENTER)
    for fact in ("4 vCPUs", "4.0 GiB", address, "100 GiB on gold", "priority high", "8 cores"):
        page.shows(fact, "aside")
    page.press("/", "fron")
    page.shows("front port group", ".found")
    page.press(Keys.ESCAPE, "/", "san-2", Keys.ENTER)
    page.shows("Storage array · responding", "aside")
    page.shows("bronze", "aside")


def many(vms: int) -> Patch:
    """Return a configuration and an event for each VM of a ``Feeder``."""
    patch = Patch(tables={"vm_specs": {}}, logs={"events": []})
    for vm in range(vms):
        name, place = f"vm-{vm:05d}", vm * 7919 % vms
        card = ["front", f"mac-{vm}", [f"10.0.{place // 250}.{place % 250}"], []]
        row = {"began": 0, "ended": None, "name": name, "id": f"i-{vm + 1:08d}", "cards": [card]}
        row |= {"cluster": "production", "vcpus": 2, "mhz": 2000, "memory": (1 + vm % 16) << 30}
        patch.tables["vm_specs"][str(vm)] = row
        patch.logs["events"].append([0, "info", "vm.start", name, f"{name} has started"])
    return patch


def test_ten_thousand_rows_sort_and_filter(page: Page) -> None:
    with feeding(1000, 10_000, first=many(10_000)) as feeder:
        page.open(feeder.url, "inventory")
        page.shows("10,000 VMs", "main")
        assert page.value(f"document.querySelectorAll('{FIRST}').length") == 100
        page.click("Address")
        page.shows("10.0.0.2 ", "tbody tr:nth-child(3)")  # not 10.0.0.10
        page.click("Memory")
        page.shows("16 GiB", FIRST)
        page.click_on("#filter")
        page.press("HOST-0500 vm-0499")
        page.shows("10 of 10,000 VMs", "main")
        page.click("Events")
        page.shows("vm-09999 has started", FIRST)
        page.click("›")
        page.shows("vm-09899 has started", FIRST)
        page.click("Hosts")
        page.shows("1,000 hosts", "main")
        page.leave()


def test_a_switchover_and_the_fail_over_of_a_site(page: Page) -> None:
    with launched(small_shop(vrm={"standby": True}), for_s=45) as live:
        page.open(live.url, "map?party=vrm")
        page.shows("vrm-1 active · vrm-2 standby", ".parties")
        page.shows("shop: copy", ".parties")
        page.click("Switch over…")
        page.click("Switch over")
        page.shows("vrm-2 is now active", ".orders")
        live.wait(8)
        page.shows("vrm-1 standby · vrm-2 active", ".parties")

        live.fail(FaultKind.SITE_LOSS, "paris", lasts_s=600.0)
        live.wait(8)
        page.shows("VRM powered off", ".parties")
        page.click("lyon", ".party b")
        page.click("Force failover to lyon…")
        page.click("Force failover to lyon")
        page.shows("lyon is now serving shop", ".orders")
        live.wait(1)
        page.shows("shop: served by lyon", ".parties")
        page.leave()
