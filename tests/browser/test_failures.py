"""Every VM can be followed from a failed host to its new one, with the figures of the tables."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.browser import recorded
from tests.browser.browser import Page, needs_chromium
from tests.browser.datacenters import halle

pytestmark = needs_chromium

FIRST_S, SECOND_S = 40, 47


@pytest.fixture(scope="module")
def twice(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Folder of a run in which a host fails before the VMs of another one run again."""
    folder = tmp_path_factory.mktemp("twice")
    faults = (
        Fault(FaultKind.HOST_CRASH, FIRST_S + 0.3, 60.0, ("cna-01",)),
        Fault(FaultKind.HOST_CRASH, SECOND_S + 0.3, 60.0, ("cna-05",)),
    )
    return recorded.record(folder / "run", halle(folder, "halle"), faults)


@pytest.fixture(scope="module")
def twice_url(twice: Path) -> Iterator[str]:
    with recorded.served(twice) as url:
        yield url


def tables(folder: Path) -> dict[str, dict[str, Any]]:
    found: dict[str, dict[str, Any]] = json.loads((folder / "picture.json").read_text())["tables"]
    return found


def test_each_vm_has_its_way_and_its_time(page: Page, twice: Path, twice_url: str) -> None:
    found = tables(twice)
    for host, key in (("cna-01", FIRST_S), ("cna-05", SECOND_S)):
        page.open(twice_url, f"failures?at=105&failure={key}")
        page.shows(f"{host} lost power.")
        rows = [row for row in found["failovers"].values() if row["from"] == host]
        assert rows
        for row in rows:
            (took_s,) = (
                account["ended"] - account["began"]
                for account in found["accounts"].values()
                if account["name"] == row["vm"]
                and account["began"] <= row["detected"] <= account["ended"]
            )
            way = f"{row['from']} → {row['to']}"
            page.shows(f"{row['vm']} {took_s:.1f} s {way}", ".lanes")


def test_the_map_has_both_failures(page: Page, twice_url: str) -> None:
    page.open(twice_url, f"map?at={SECOND_S + 3}")
    page.shows("Recent failures", "aside")
    page.shows("cna-01 lost power", "aside")
    page.shows("cna-05 lost power", "aside")


def test_a_chosen_vm_tells_where_it_was(page: Page, twice: Path, twice_url: str) -> None:
    row = next(row for row in tables(twice)["failovers"].values() if row["from"] == "cna-01")
    page.open(twice_url, f"map?at=105&vm={row['vm']}")
    page.shows(f"{row['from']} → {row['to']}", "aside")
