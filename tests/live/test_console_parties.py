"""The page in a browser follows takeovers and the fail-over of a site, and gives their orders."""

from __future__ import annotations

import io
import json
import os
from collections.abc import Callable, Iterator
from contextlib import redirect_stdout
from typing import Any
from unittest import mock

import pytest

from cluster.cli.main import run
from cluster.live.run.run_state import running
from tests.browser import browser
from tests.browser.browser import Page, needs_chromium
from tests.support.launches import shared_ray
from tests.support.launches.live_launch import becomes

pytestmark = [pytest.mark.live, pytest.mark.both_worlds, needs_chromium]

FILE = """
datacenter: paris
vrm: {standby: true}
storage: {standby: true}
hosts_per_process: 2
hosts: [{name: "cna-{:02d}", count: 2, cores: 8, mhz: 2600, memory: 32GiB}]
vms: [{name: web, vcpus: 1, mhz: 2000, memory: 512MiB, boot: 1s}]
clients: [{vms: web, every: 500ms}]
services: [{name: front, needs: [{any: web}]}]
second_site: {name: lyon}
site_groups: [{name: shop, vms: web, every: 10s}]
"""


@pytest.fixture(scope="module")
def told(
    tmp_path_factory: pytest.TempPathFactory, launch_world: str
) -> Iterator[Callable[..., Any]]:
    """Launch both sites, and give a function that returns the document of a command."""

    def command(*words: str) -> Any:
        with redirect_stdout(io.StringIO()) as output:
            assert run([*words, "--json"]) == 0
        return json.loads(output.getvalue())

    folder = tmp_path_factory.mktemp("parties")
    (folder / "paris.yaml").write_text(FILE, encoding="utf-8")
    variables = {**shared_ray.variables(), "FUSION_HOME": str(folder / "home")}
    with mock.patch.dict(os.environ, variables):
        try:
            command("up", str(folder / "paris.yaml"), "--detach", "--world", launch_world)
            yield lambda *words: command(*words, "-d", "paris")
        finally:
            for each in running():
                command("down", each.datacenter, "--if-running")


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Page]:
    with browser.begun(tmp_path_factory.mktemp("browser")) as page:
        yield page


def choose(page: Page, told, party: str) -> None:
    page.open(told("status")["console_url"], f"map?party={party}")


def order(page: Page, label: str, answer: str) -> None:
    page.click(f"{label}…")
    page.click(label)
    page.shows(answer, ".orders")


@pytest.mark.parametrize(
    ("party", "first", "second"),
    [
        ("vrm", "vrm-1", "vrm-2"),
        ("array:san-1", "san-1-a", "san-1-b"),
    ],
)
def test_a_takeover_is_followed_and_switched_back(told, page, party, first, second):
    choose(page, told, party)
    page.shows(f"{first} active", "aside")
    page.shows(f"{second} standby", "aside")
    told("chaos", "inject", f"{party.partition(':')[0]}_node_crash", first)
    page.shows(f"{second} active", "aside")
    page.shows("unplanned", "aside")
    told("chaos", "heal")
    page.shows(f"{first} standby", "aside")
    order(page, "Switch over", f"{first} is now active")
    page.shows(f"{first} active", "aside")


def test_a_group_is_tested_taken_by_force_and_returns(told, page):
    def state() -> str:
        return told("site", "status")["groups"][0]["state"]

    becomes(state, "protected", 60.0)
    choose(page, told, "site")
    order(page, "Test", "The copies of shop have started at lyon")
    told("chaos", "inject", "site_partition", "lyon")
    order(page, "Force failover to lyon", "lyon is now serving shop")
    page.shows("Served by lyon", "aside")
    told("chaos", "heal")
    order(page, "Discard changes at paris", "Replication to paris has resumed")
    becomes(state, "protected", 60.0)
    order(page, "Fail over to paris", "paris is now serving shop")
    page.shows("Served by paris", "aside")
    page.shows("Services 1/1", "header")
