"""An imported estate during a failure: hosts can be told apart, and none changes its place."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter
from tests.browser import recorded
from tests.browser.browser import Page, needs_chromium
from tests.browser.simulated import launched

pytestmark = [needs_chromium, pytest.mark.nightly]

#: The import of an RVTools export: 12 hosts with a domain, and HA off in the cluster of esx-11.
ESTATE = Path(__file__).parents[1] / "benchmarks/estates/rv.yaml"
HOSTS = [f"esx-{number:02d}" for number in range(1, 13)]
WITH_HA, WITHOUT_HA = "esx-07.example.org", "esx-11.example.org"

FAULTS = (
    Fault(FaultKind.HOST_CRASH, 30.0, 200.0, (WITHOUT_HA,)),
    Fault(FaultKind.HOST_CRASH, 35.0, 200.0, (WITH_HA,)),
    Fault(FaultKind.VRM_CRASH, 90.0, 10.0, ("vrm",)),
)
#: Before the faults, with silent hosts, after the failovers, and without the VRM.
INSTANTS_S = (25, 40, 85, 95)
WINDOWS = [(1440, 900), (1920, 1080), (1280, 720), (1024, 600), (390, 844)]

#: Rectangles of all hosts in the window.
PLACES = """
const canvas = document.querySelector("canvas.map"), { x, y } = canvas.getBoundingClientRect();
return canvas.plan.hosts.map((host) => [x + host.x, y + host.y, canvas.plan.slot]);
"""

#: Texts that the map draws next.
TEXTS = """
const done = arguments[0], texts = [];
const context = document.querySelector("canvas.map").getContext("2d");
context.fillText = (text) => texts.push(text);
dispatchEvent(new Event("resize"));
requestAnimationFrame(() => requestAnimationFrame(() => {
  delete context.fillText;
  done(texts);
}));
"""

#: ``names`` as the page shortens them to a width, if a run has just these.
SHORTENED = """
const [names, most, done] = arguments;
import("./names.js").then(({ learnNames, short, columnsOf }) => {
  learnNames([{ about: { hosts: [], racks: [], rack: [], vms: names } }]);
  done(names.map((name) => [short(name, most), columnsOf(short(name, most))]));
});
"""


@pytest.fixture(scope="module")
def estate() -> Datacenter:
    return load(str(ESTATE))


@pytest.fixture(scope="module")
def folder(estate: Datacenter, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return recorded.record(tmp_path_factory.mktemp("estate") / "run", estate, FAULTS, moves=False)


@pytest.fixture(scope="module")
def url(folder: Path) -> Iterator[str]:
    with recorded.served(folder) as address:
        yield address


def show_map(page: Page, at_s: int) -> None:
    page.show(f"map?at={at_s}")
    page.shows_time(f"00:{at_s // 60:02d}:{at_s % 60:02d}")
    page.settle()


def drawn_texts(page: Page) -> list[str]:
    return list(page.driver.execute_async_script(TEXTS))


@pytest.mark.parametrize(("width", "height"), WINDOWS)
def test_hosts_keep_their_names_and_places(page: Page, url: str, width: int, height: int) -> None:
    page.open(url, "map?at=20", width, height)
    before = page.run(PLACES)
    for at_s in INSTANTS_S:
        show_map(page, at_s)
        assert page.run(PLACES) == before, at_s
        assert sorted(text for text in drawn_texts(page) if "esx" in text) == HOSTS, at_s
    page.shows("The VRM is not responding")


def test_a_fault_does_not_shorten_the_name_of_a_cluster(page: Page, url: str) -> None:
    page.open(url, "map?at=40", 390, 844)
    assert {"VDI · R1", "Mgmt-Test · R2"} <= set(drawn_texts(page))


def test_hosts_keep_their_places_in_a_running_datacenter(page: Page, estate: Datacenter) -> None:
    with launched(estate, for_s=20) as live:
        page.open(live.url, "map", 1440, 900)
        page.shows("136/146", "header")
        before = page.run(PLACES)
        live.fail(FaultKind.HOST_CRASH, WITH_HA, lasts_s=600.0)
        for news in ("esx-07 lost power", "14 VMs are running again"):
            live.wait(20)
            page.shows_time(live.clock)
            page.shows(news)
            assert page.run(PLACES) == before
        page.leave()


@pytest.mark.parametrize(
    ("host", "forecast"),
    [
        (WITH_HA, "No VM would stay down."),
        (
            WITHOUT_HA,
            "9 VMs would stay down: build-01, build-03, build-05 and 6 more "
            "(HA is off in the cluster",
        ),
    ],
)
def test_the_menu_of_faults_names_the_vms_that_would_stay_down(
    page: Page, estate: Datacenter, host: str, forecast: str
) -> None:
    with launched(estate, for_s=20) as live:
        page.open(live.url, f"map?host={host}")
        page.click("Host faults…")
        page.shows(forecast, ".menu")
        assert "start on other hosts" not in page.text(".menu")
        page.leave()


def test_only_the_details_of_a_host_have_its_domain(page: Page, url: str) -> None:
    page.open(url, "map?at=85")
    views = ("map", "failures", "balance", "network", "storage", "alarms", "inventory")
    for link in (*(f"{view}?at=85" for view in views), "inventory?at=85&list=events"):
        page.show(link)
        page.until(link, f"!!document.querySelector('.view-{link.partition('?')[0]}')")
        page.settle()
        assert "esx-07" in page.text()
        assert "example.org" not in page.text(), link
    assert "epoch" not in page.text()
    page.press("/", "esx-03.ex", "\n")
    page.shows("Full name esx-03.example.org", "aside")


def test_stopped_vms_are_called_stopped(page: Page, url: str) -> None:
    page.open(url, "map?at=25")
    assert "10 VMs are stopped" in drawn_texts(page)
    page.shows("10 stopped", "header")


@pytest.mark.parametrize(
    ("vm", "cluster", "ha"),
    [("web-01", "Production", "on"), ("build-01", "Mgmt-Test", "off in cluster")],
)
def test_the_inventory_has_cluster_and_ha(
    page: Page, url: str, vm: str, cluster: str, ha: str
) -> None:
    page.open(url, f"inventory?at=25&filter={vm}")
    assert (page.text("td.of-cluster"), page.text("td.of-ha")) == (cluster, ha)


def test_the_networks_of_an_import_are_listed(page: Page, url: str) -> None:
    page.open(url, "network?at=25")
    page.shows("The VMs use 7 networks", "main")
    page.shows("vlan200-vdi 60", "main")
    assert "flat" not in page.text("main")


def test_an_older_record_loses_the_domain_too(page: Page, folder: Path, tmp_path: Path) -> None:
    older = Path(shutil.copytree(folder, tmp_path / "older"))
    document = json.loads((older / "picture.json").read_text("utf-8"))
    del document["about"]["domain"], document["about"]["ha_off"]
    (older / "picture.json").write_text(json.dumps(document | {"format": 1}), "utf-8")
    with recorded.served(older) as address:
        page.open(address, "inventory?at=25&filter=web-01")
        assert page.text("td.of-host") == "esx-01"
        page.shows("without cluster HA settings", "main")
        page.leave()


@pytest.mark.parametrize(
    "names",
    [
        [f"esx-{n:02d}.{site}.example.org" for n in (1, 2, 11) for site in ("north", "south")],
        [f"esx-{n:02d}.example.org" for n in range(1, 12)] + ["esx-12.example.net"],
        [f"production-{tier}-server-01" for tier in ("web", "app", "api")],
        ["生产环境数据库服务器-01", "生产环境数据库服务器-02", "生产环境邮件服务器-01"],
        ["𠮷𠮷𠮷𠮷𠮷𠮷𠮷-1", "𠮷𠮷𠮷𠮷𠮷𠮷𠮷-2", "डेटाबेस-उत्पादन-सर्वर-1", "डेटाबेस-परीक्षण-सर्वर-1"],
    ],
    ids=["two sites", "one other domain", "middle", "Chinese", "surrogates and marks"],
)
def test_shortened_names_stay_apart(page: Page, url: str, names: list[str]) -> None:
    page.open(url)
    for most in (10, 14):
        texts, widths = zip(*page.driver.execute_async_script(SHORTENED, names, most), strict=True)
        assert len(set(texts)) == len(names), texts
        assert max(widths) <= most
        assert set("".join(texts)) <= {*"".join(names), "…"}


def test_a_name_is_shortened_only_if_it_is_too_wide(page: Page, url: str) -> None:
    page.open(url)
    assert page.driver.execute_async_script(SHORTENED, ["数据库-01"], 9) == [["数据库-01", 9]]
    assert page.driver.execute_async_script(SHORTENED, ["数据库-01"], 8) == [["数据…01", 7]]
