"""The page in a browser operates VMs and follows a failover, and agrees with the terminal."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from selenium.webdriver import Keys

from cluster import Datacenter
from tests.browser import browser
from tests.browser.browser import Page, needs_chromium
from tests.support.launches.live_launch import Launched, becomes, brought_up, eventually

pytestmark = [pytest.mark.live, pytest.mark.gate, pytest.mark.both_worlds, needs_chromium]

FILE = """
datacenter: seen
heartbeat: {interval: 1s, misses: 5}
tick: 500ms
storage: {lease: 6s, renewal: 2s}
hosts:
  - {name: "cna-{:02d}", count: 3, sockets: 2, cores: 4, mhz: 2600, memory: 64GiB}
vms:
  - {name: "web-{:02d}", count: 6, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 2s}
"""


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Launched]:
    folder = tmp_path_factory.mktemp("seen")
    file = folder / "seen.yaml"
    file.write_text(FILE, encoding="utf-8")
    with brought_up(folder, str(file)) as up:
        eventually("the VMs run", lambda: set(up.vm_states()) == {"running"})
        yield up


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory, up: Launched) -> Iterator[Page]:
    with browser.begun(tmp_path_factory.mktemp("browser")) as page:
        yield page


def listed(page: Page, *columns: str) -> list[list[str]]:
    """Return these columns of the page's inventory."""
    script = """return [...document.querySelectorAll(".listing tbody tr")].map((row) =>
      arguments[0].map((column) => row.querySelector(`.of-${column}`)?.textContent ?? ""))"""
    return sorted(page.run(script, columns))


def vms_told(up: Launched) -> list[list[str]]:
    return sorted(
        [vm["name"], vm["state"], vm["host"] or "", str(vm["vcpus"]), vm["id"]]
        for vm in up.told("vm", "list")["vms"]
    )


def shows_vms(page: Page, vms: list[list[str]], at: str = "") -> None:
    """Wait until the inventory has ``vms``, and the header their number."""
    page.show(f"inventory{at}")
    becomes(lambda: listed(page, "name", "state", "host", "vcpus", "id"), vms)
    page.shows(f"VMs {sum(vm[1] == 'running' for vm in vms)}/", "header")


def test_vms_are_operated(up: Launched, page: Page) -> None:
    earlier = len(up.told("task", "list")["tasks"])

    def tasks() -> list[tuple[str, str]]:
        rows = sorted(up.told("task", "list")["tasks"], key=lambda task: task["id"])
        return [(task["kind"], task["status"]) for task in rows[earlier:]]

    done: list[tuple[str, str]] = []

    def agrees_after(kind: str) -> dict[str, list[str]]:
        done.append((kind, "succeeded"))
        becomes(tasks, done)  # exactly one task for each double click
        shows_vms(page, vms := vms_told(up))
        return {name: rest for name, *rest in vms}

    def choose(action: str) -> None:
        page.show("inventory?menu=vm:new")
        page.click(action, ".menu button b")

    page.open(up.state.console_url, "inventory", 1280, 800)
    page.click("New VM")
    page.shows("Memory (GiB)", ".menu")
    page.press("new", Keys.ENTER, Keys.ENTER)
    state, first_host, *_ = agrees_after("vm.create")["new"]
    assert state == "running"

    choose("Migrate…")
    page.double_click("Migrate", ".menu .main")
    assert agrees_after("vm.migrate")["new"][1] not in ("", first_host)

    choose("Power off…")
    page.double_click("Power off", ".menu .acts button")
    assert agrees_after("vm.stop")["new"][:2] == ["stopped", ""]

    choose("Resize…")
    page.shows("It has 1 vCPU", ".menu")
    page.click_on("[name=vcpus]")
    page.press(Keys.BACKSPACE, "2", Keys.ENTER)
    assert agrees_after("vm.reconfigure")["new"][2] == "2"

    choose("Delete…")
    page.double_click("Delete", ".menu .acts button")
    assert "new" not in agrees_after("vm.delete")
    assert page.messages() == []


def test_every_vm_is_followed_to_its_new_host(up: Launched, page: Page, monkeypatch) -> None:
    page.open(up.state.console_url)
    page.shows("Hosts 3/3 VMs 6/6", "header")
    before, before_s = vms_told(up), up.told("status")["time"]["now_s"]
    becomes(lambda: up.told("status")["time"]["now_s"] > before_s + 3, True)  # for the history
    assert up.fusion("host", "crash", "cna-02").returncode == 0
    page.shows("Hosts 2/3", "header")
    page.shows("VMs 4/6 2 ", "header")
    page.shows("VMs 6/6", "header")
    page.show("failures")
    page.shows("were down for up to", "main")
    rows = re.findall(r"(web-\d+) ([\d.]+) s (\S+) → (\S+)", page.text("main"))
    failovers = up.told("failover", "list")["failovers"]
    assert {(vm, old, new) for vm, _, old, new in rows} == {
        (each["vm_name"], each["from_host"], each["to_host"]) for each in failovers
    }
    # The times of a failover begin at the last heartbeat, those of an account at the crash.
    monkeypatch.setenv("FUSION_HOME", str(up.home))
    with Datacenter.connect("seen") as dc:
        gaps = {account.name: account.lost_s for account in dc.outages()}
    assert {vm: float(gap) for vm, gap, *_ in rows} == pytest.approx(gaps, abs=0.1)

    after = vms_told(up)
    shows_vms(page, after)
    shows_vms(page, before, f"?at={before_s + 2:.0f}")
    page.shows("Hosts 3/3", "header")
    # One second after the detection, no VM of that host can have booted.
    during_s = max(each["detected_s"] for each in failovers) + 1
    assert during_s < min(each["running_s"] for each in failovers)
    page.show(f"inventory?at={during_s:.2f}")
    page.shows(f"VMs {len(before) - len(failovers)}/{len(before)}", "header")
    down = {name for name, state in listed(page, "name", "state") if state != "running"}
    assert down == {each["vm_name"] for each in failovers}
    shows_vms(page, after)

    page.show("alarms")
    (dead,) = up.told("alarm", "list", "--name", "host.dead")["alarms"]
    page.shows(f"{dead['host']} is dead {dead['level']}", ".alarms")
    page.double_click("Acknowledge")
    page.click("Clear")
    becomes(lambda: up.told("alarm", "list", "--all", "--name", "host.dead")["total"], 2)
    page.shows(f"{dead['host']} was dead {dead['level']}", "table.past")
    page.shows(f"{dead['host']} is dead", ".alarms")
    assert page.messages() == []
