"""Recorded runs on the page: served, side by side, and as one file."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.simulated.runs.changes import AddedFault
from cluster.simulated.runs.provenance import Provenance
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest
from cluster.tools.console.app import build
from cluster.tools.console.catalog import RunCatalog
from cluster.tools.console.recorded import routes
from cluster.tools.console.single_file import page_of
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.browser.browser import Page, needs_chromium
from tests.browser.datacenters import halle
from tests.browser.server import Server

pytestmark = needs_chromium

RELEASED = Path(__file__).parents[1] / "released" / "data" / "record"
NAME = "<img src=x onerror=alert(1)>&amp;"


@pytest.fixture(scope="module")
def runs(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Two runs of different lengths, with names that would be markup."""
    folder = tmp_path_factory.mktemp("runs")
    datacenter = halle(folder)
    for name, for_s in (("long", 30.0), (NAME, 20.0)):
        record(RunRequest(datacenter, for_s), folder / name, Provenance("", True, {}, ()))
    return folder


@pytest.fixture
def served(runs: Path) -> Iterator[Server]:
    server = Server(lambda access: build(None, access, routes(RunCatalog([runs / "long"]))))
    yield server
    server.close()


def test_a_run_is_compared_with_another_of_its_folder(page: Page, served: Server) -> None:
    page.open(served.url, "runs?at=25")
    page.shows("Choose a run to compare with this one")
    page.click(NAME, "button b")
    page.shows("Neither run has had an outage.")
    page.shows("Both runs have the same settings and seed.")
    page.shows(f"{NAME} ended at", "main")  # it is shorter
    page.click("Swap sides")
    page.shows(f"{NAME} healthy", "main")


def test_one_file_opens_without_a_server(page: Page, runs: Path, tmp_path: Path) -> None:
    file = tmp_path / "run.html"
    file.write_text(page_of(RunCatalog([runs / "long", runs / NAME]).open_runs()), encoding="utf-8")
    page.open(file.as_uri(), "runs?at=15")
    page.shows("Neither run has had an outage.")
    page.shows(NAME, "main")
    page.show("map?at=15")
    page.shows("VMs 17/17", "header")
    page.lacks("Save this page")


def test_a_branch_begins_where_it_leaves_its_original(page: Page, tmp_path: Path) -> None:
    request = RunRequest(halle(tmp_path), 30.0)
    crash = AddedFault(Fault(FaultKind.HOST_CRASH, 12.0, 10.0, (request.datacenter.hosts[0].name,)))
    origin = Provenance("", True, {}, ())
    for name, changes in (("run", ()), (NAME, (crash,))):
        record(request.with_changes(changes), tmp_path / name, origin)
    file = tmp_path / "run.html"
    file.write_text(page_of(RunCatalog([tmp_path / "run", tmp_path / NAME]).open_runs()), "utf-8")
    page.open(file.as_uri())
    page.shows("The runs are identical until 09:00:12.")
    page.shows(f"Then {NAME}: added {crash.fault}.")
    page.shows_time("09:00:12")
    page.open(file.as_uri(), "map?at=20")
    page.shows_time("09:00:20")


def test_a_run_of_a_released_version_says_what_it_lacks(page: Page, tmp_path: Path) -> None:
    file = tmp_path / "run.html"
    file.write_text(page_of(RunCatalog([RELEASED]).open_runs()), encoding="utf-8")
    page.open(file.as_uri(), "map")
    page.shows("VMs 3/3", "header")
    page.show("moves")
    page.shows("This run has no record of migration progress")
    page.shows("fusion sim FILE --for 10m --out DIR")
    page.show("inventory")
    page.shows("This run was recorded without sizes and addresses.", "main")
    page.click_on("tbody tr")
    page.shows("running · CPU", "aside")
