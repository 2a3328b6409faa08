"""No view says that all is well while users have no answers, and outages name their faults."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.tools.console.catalog import RunCatalog
from cluster.tools.console.single_file import page_of
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.faults.kinds import FaultKind
from tests.browser.browser import Page, needs_chromium
from tests.support.availability.platform_estates import simulate
from tests.support.experiments.one_fault import datacenter_for, recorded_under

pytestmark = needs_chromium

CALM = ("All is well", "No outages so far", "no measurable effect", "healthy", "VMs keep running")
RELEASED = Path(__file__).parents[1] / "released" / "data" / "record-cb8f5f56"


def opened(page: Page, folder: Path, link: str, tmp_path: Path) -> None:
    file = tmp_path / "run.html"
    file.write_text(page_of(RunCatalog([folder]).open_runs()), "utf-8")
    page.open(file.as_uri(), link)


def at(run: Run, after_s: float) -> str:
    return f"at={run.began_s + after_s:.1f}"


@pytest.mark.parametrize(
    ("kind", "cause", "on_map"),
    [
        (FaultKind.ARRAY_CRASH, "Array crash: san-1", "Now: storage san-1 not responding"),
        (FaultKind.CLOSED_PORT, "Closed port: web-1", "Now: network fault affecting web-1"),
        (FaultKind.SITE_LOSS, "Site loss: paris", "Site paris has lost power"),
    ],
)
def test_an_outage_has_its_fault_and_the_duration_of_the_report(
    page: Page, tmp_path: Path, kind: FaultKind, cause: str, on_map: str
) -> None:
    run = recorded_under(kind, tmp_path)
    (shop,) = run.services
    opened(page, tmp_path / "run", f"map?{at(run, 9.0)}", tmp_path)
    page.shows(on_map, "aside")
    page.shows("Services 0/1 1 down", "header")
    page.shows("of downtime", "aside")
    page.lacks("error budget", "aside")  # the file has no objective
    for view in ("map", "failures", "alarms"):
        page.show(f"{view}?{at(run, 9.0)}")
        page.until(view, f"!!document.querySelector('.view-{view}')")
        assert [each for each in CALM if each in page.text()] == []
    page.show(f"failures?failure={run.began_s + 1.0:.0f}")
    page.shows(f"shop was down for {shop.longest_outage_s:.1f} s")
    page.shows(cause)


def test_the_map_mentions_outages_between_two_of_them(page: Page, tmp_path: Path) -> None:
    with Datacenter.simulate(datacenter_for(FaultKind.FLAPPING)) as dc:
        dc.run(2)
        before_s = dc.now
        dc.run(2)
        dc.fault("flapping", "san-1", down="4s", up="6s")
        dc.run(19)
        dc.write_run(tmp_path / "run")
        between_s = dc.now - 1.0
        lost_s = dc.services["shop"].lost_s
    assert lost_s == pytest.approx(8.0, abs=1.0)  # it is measured once a second
    opened(page, tmp_path / "run", f"map?at={between_s:.1f}", tmp_path)
    page.shows(f"shop had 2 outages in the last 10 min: {lost_s:.1f} s of downtime, last", "aside")
    page.shows("No outage at the moment", "aside")
    page.show(f"map?at={before_s:.1f}")
    page.lacks("shop had", "aside")


def test_a_takeover_is_no_restart(page: Page, tmp_path: Path) -> None:
    run = recorded_under(FaultKind.VRM_NODE_LOSS, tmp_path)
    opened(page, tmp_path / "run", f"map?{at(run, 12.0)}", tmp_path)
    page.shows("vrm-2 took over from vrm-1", "aside")
    assert [each for each in ("restarted", "are back") if each in page.text()] == []


def test_unknown_kinds_appear_in_a_record_of_a_released_version(page: Page, tmp_path: Path) -> None:
    folder = tmp_path / "run"
    folder.mkdir()
    document = json.loads((RELEASED / "picture.json").read_text("utf-8"))
    document["logs"]["events"].append([18.0, "error", "fan.broken", "", "fan 3 has stopped"])
    places = dict.fromkeys(("cluster", "host", "vm", "message", "acknowledged_by"), "")
    document["tables"].setdefault("alarms", {})["99"] = places | {
        "serial": 99,
        "name": "fan.broken",
        "level": "critical",
        "meaning": "a fan has stopped",
        "object": "fan-3",
        "raised": 18.0,
        "cleared": None,
        "acknowledged": None,
    }
    (folder / "picture.json").write_text(json.dumps(document), "utf-8")
    (folder / "picture.bin").write_bytes((RELEASED / "picture.bin").read_bytes())
    opened(page, folder, "map", tmp_path)
    page.shows("fan 3 has stopped", "aside")
    page.shows("a fan has stopped (fan-3)", "aside")
    page.lacks("All is well")


def test_the_map_names_a_lost_quorum_a_reset_and_management(page: Page, tmp_path: Path) -> None:
    with simulate("proxmox", 2) as dc:
        dc.fault("vrm_crash")
        dc.fault("host_crash", "h1")
        dc.run("80s")
        dc.write_run(tmp_path / "run")
        opened(page, tmp_path / "run", f"map?at={dc.now - 2:.0f}&host=h2", tmp_path)
    page.shows("management is down", ".parties")
    page.shows("no quorum · reset by its watchdog", "aside")


def test_nothing_looks_healthy_without_evidence(page: Page, tmp_path: Path) -> None:
    vms = {"vm-1": {"boot": "2s"}, "slow": {"boot": "20s", "initial_host": "h1"}}
    services = [{"name": name, "needs": [{"any": "vm-2"}]} for name in ("a", "b")]
    with simulate("fusioncompute", vms=vms, services=services) as dc:
        dc.run("3s")
        with dc.fault("guest_hang", "vm-2"):
            dc.run("10s")
        hung_s = dc.now - 1
        dc.vms["vm-2"].reboot(mode="force")
        dc.run("50s")
        with dc.fault("vrm_crash"):
            dc.fault("host_crash", "h1")
            dc.run("10s")
            blind_s = dc.now - 1
        dc.run("80s")  # for the platform's lease of 60 s, and the slow boot
        dc.write_run(tmp_path / "run")
    opened(page, tmp_path / "run", f"map?at={hung_s:.0f}&vm=vm-2", tmp_path)
    page.shows("VMs 3/4 1 unreachable", "header")
    page.shows("running, but unreachable", "aside .headline:first-child + section")
    page.shows("needs vm-2;", "aside")
    page.show(f"map?at={blind_s:.0f}")
    page.shows("Hosts ?/3 VMs ?/4", "header")
    page.shows("2 services are back up", "aside")
    page.show("alarms")
    page.shows("Hosts 2/3 1 dead VMs 4/4 Services 2/2", "header")
    assert re.search(r"HA restart [^:]+ Completed \S+ \d\.\d s to 2\d s", page.text(".tasks"))
