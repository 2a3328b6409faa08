"""The map of an estate whose racks run across its clusters."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from cluster.files.datacenter import load
from fusion.chaos.faults.kinds import FaultKind
from tests.browser.browser import Page, needs_chromium
from tests.browser.simulated import LiveDatacenter, launched

pytestmark = needs_chromium

CLUSTERS = [f"cl{number}" for number in range(1, 9)]
RACKS = [f"r{number}" for number in range(1, 7)]

PLAN = "document.querySelector('canvas.map')?.plan"

#: The middle of the last host, as shares of the map's width and height.
LAST_HOST = """
const { plan, clientWidth, clientHeight } = document.querySelector("canvas.map");
const { x, y } = plan.hosts.at(-1);
return [(x + plan.slot.w / 2) / clientWidth, (y + plan.slot.h / 2) / clientHeight];
"""


@pytest.fixture
def estate(page: Page, tmp_path: Path) -> Iterator[LiveDatacenter]:
    size = {"cores": 8, "memory": "32GiB"}
    hosts = [
        {"name": f"{cluster}-{rack}", "cluster": cluster, "rack": rack, **size}
        for cluster in CLUSTERS
        for rack in RACKS
    ]
    clusters = [{"name": name} for name in CLUSTERS]
    file = tmp_path / "estate.yaml"
    file.write_text(yaml.safe_dump({"clusters": clusters, "hosts": hosts}), "utf-8")
    with launched(load(str(file)), for_s=5) as live:
        yield live
        page.leave()


def tile_names(page: Page) -> list[str]:
    return list(page.until("the map", f"{PLAN}?.boxes.map((box) => box.name)"))


def test_racks_have_tiles_only_if_they_fit(page: Page, estate: LiveDatacenter) -> None:
    page.open(estate.url, "map", 1920, 1080)
    assert tile_names(page) == [f"{cluster} · {rack}" for cluster in CLUSTERS for rack in RACKS]
    page.open(estate.url, "map", 1400, 850)
    assert tile_names(page) == CLUSTERS
    scrolled = page.value("document.querySelector('.racks')")
    assert scrolled.get_property("scrollHeight") == scrolled.get_property("clientHeight")


def test_a_failed_host_keeps_its_place_in_its_cluster(page: Page, estate: LiveDatacenter) -> None:
    page.open(estate.url, "map", 1400, 850)
    assert tile_names(page) == CLUSTERS
    places = page.value(f"{PLAN}.hosts")
    estate.fail(FaultKind.HOST_CRASH, "cl8-r6", lasts_s=600.0)
    estate.wait(10)
    page.shows_time(estate.clock)
    page.shows("47/48", "header")
    assert page.value(f"{PLAN}.hosts") == places
    page.click_on("canvas.map", *page.run(LAST_HOST))
    page.shows("rack r6 · cl8", "aside")
