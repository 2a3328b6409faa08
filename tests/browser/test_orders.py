"""What people change on the page: VMs, hosts, and failures that they start."""

from __future__ import annotations

import json
from pathlib import Path

from selenium.webdriver import Keys

from cluster.files.datacenter import load
from cluster.runtime.parties import VRM
from fusion.chaos.faults.kinds import FaultKind
from tests.browser.browser import Page, eventually, needs_chromium
from tests.browser.simulated import LiveDatacenter, launched

pytestmark = needs_chromium


def choose(page: Page, label: str) -> None:
    """Click on the entry of the menu that begins with ``label``."""
    script = """
    const found = [...document.querySelectorAll(".menu .faults button")].find((button) =>
      button.querySelector("b").textContent === arguments[0]);
    found?.click();
    return Boolean(found);"""
    eventually(f"{label!r} in the menu", lambda: page.run(script, label), page.text)


def enter(page: Page, selector: str, value: str, event: str = "change") -> None:
    """Set the value of a field of the menu."""
    script = """
    const field = document.querySelector(`.menu ${arguments[0]}`);
    field.value = arguments[1];
    field.dispatchEvent(new Event(arguments[2]));"""
    page.run(script, selector, value, event)


def test_a_vm_moves_to_the_chosen_host(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "map?menu=vm:web-02&form=vm.migrate")
    page.shows("will migrate to", ".menu")
    enter(page, "select", "cna-06")
    page.shows("web-02 will migrate to cna-06", ".menu")
    page.click("Migrate")
    live.wait(10)
    page.shows("Migrate web-02 to cna-06 Done", ".orders")


def test_a_vm_is_deleted_after_a_question(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "map?menu=vm:web-03&form=vm.force-stop")
    page.click("Power off")
    live.wait(5)
    page.show("map")
    page.show("map?menu=vm:web-03")
    choose(page, "Delete…")
    page.shows("This cannot be undone", ".menu")
    page.click("Delete")
    live.wait(2)
    page.expected.append("/orders")
    page.show("map")
    page.show("map?menu=vm:web-03")  # as somebody else sees it, who has it open
    page.shows("VM 'web-03' not found", ".menu")


def test_a_refusal_has_its_reason(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "map?menu=vm:web-04&form=vm.force-stop")
    page.shows("Power off", ".menu")
    page.expected.append("/orders")
    live.simulate(live.world.vrm_process.kill)  # no picture is taken, so the page does not know
    page.click("Power off")
    page.shows("is not responding", ".orders")
    live.simulate(lambda: live.world.run(live.world.start_vrm()))
    live.wait(15)
    page.click("Try again")
    live.wait(5)
    page.shows("Power off: web-04 Done", ".orders")


def test_a_failure_is_started_at_its_host_and_ended_everywhere(
    page: Page, live: LiveDatacenter
) -> None:
    page.open(live.url, "map?host=cna-03")
    page.click("Host faults…")
    page.shows("cna-03 loses power. This affects", ".menu")
    page.click("until healed")
    page.click("Inject fault")
    live.wait(8)
    page.shows("cna-03 lost power until healed", ".active")
    page.shows("Hosts 5/6", "header")
    for view in ("failures", "network", "alarms"):
        page.show(view)
        page.shows("cna-03 lost power", ".active")
    page.click("Heal")
    live.wait(15)
    page.shows("Hosts 6/6", "header")
    assert page.value('document.querySelector(".active")') is None


def test_every_failure_of_a_link_has_its_parameters(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "map?menu=host:cna-04&form=fault&fault=slow_link")
    page.shows("latency", ".menu")
    enter(page, ".values input", "long", "input")
    page.expected.append("/orders")
    page.shows("Latency: 'long'", ".menu")
    page.lacks("Inject fault", ".menu")
    page.press(Keys.ESCAPE)
    page.until("the menu is closed", '!document.querySelector(".menu")')


def test_a_move_between_clusters_and_both_network_mistakes(page: Page, tmp_path: Path) -> None:
    host = {"cores": 8, "memory": "16GiB", "rack": "r1", "nics": [{"name": "eth0"}]}
    keys = {
        "clusters": [{"name": "old"}, {"name": "new"}],
        "hosts": [{"name": "h1", "cluster": "old"} | host, {"name": "h2", "cluster": "new"} | host],
        "networks": {"physical_switches": [{"name": "sw-a", "racks": ["r1"]}]},
        "vms": [{"name": "db", "cluster": "old", "vcpus": 1, "memory": "1GiB", "boot": "1s"}],
    }
    (file := tmp_path / "two.yaml").write_text(json.dumps(keys), "utf-8")
    with launched(load(str(file))) as live:
        page.open(live.url, "map?menu=vm:db&form=vm.migrate")
        page.shows("h2 in cluster new", ".menu")
        enter(page, "select", "h2")
        page.shows("db will migrate to h2", ".menu")
        page.click("Migrate")
        live.wait(10)
        page.shows("Migrate db to h2 Done", ".orders")

        page.show("map?host=h1")
        page.click("Host faults…")
        page.click_on(".menu button.more")
        choose(page, "Has an MTU mismatch")
        page.shows("h1 has an MTU mismatch.", ".menu")
        enter(page, ".values label:nth-child(2) select", "migration")
        page.click("Inject fault")
        live.wait(2)
        page.shows("h1", ".active")

        page.click("Host faults…")
        page.shows("Other target", ".menu")
        enter(page, "select.other", "physical_switch:sw-a")
        page.shows("delay", ".menu")
        enter(page, ".values input", "20s", "input")
        page.shows("sw-a fails.", ".menu")
        page.click("Inject fault")
        live.wait(2)
        page.shows("sw-a", ".active")

        mismatch, switch = (span.fault for span in live.world.faults)
        assert (mismatch.kind, mismatch.parameters.planes) == ("mtu_mismatch", ("migration",))
        assert (switch.kind, switch.lasts_s, switch.parameters.delay_s) == ("switch_down", 60, 20)
        page.leave()


def test_failures_can_be_started_and_ended_without_the_manager(
    page: Page, live: LiveDatacenter
) -> None:
    live.fail(FaultKind.VRM_CRASH, VRM, lasts_s=600.0)
    live.wait(2)
    page.open(live.url, "map?host=cna-02")
    page.shows("the VRM crashed", ".active")
    page.lacks("Host actions…", "aside")
    page.click("Host faults…")
    page.click("Inject fault")
    live.wait(2)
    page.shows("cna-02 lost power", ".active")
