"""The page in a browser follows a failover of real processes."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from cluster import Datacenter
from tests.browser import browser
from tests.browser.browser import Page, needs_chromium
from tests.support.launches.live_launch import Launched, brought_up, eventually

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


def test_every_vm_is_followed_to_its_new_host(up: Launched, page: Page, monkeypatch) -> None:
    page.open(up.state.console_url)
    page.shows("Hosts 3/3 VMs 6/6", "header")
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
    assert page.messages() == []
