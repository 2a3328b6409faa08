"""Services of a datacenter on the page, live and recorded."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.telemetry.state_history.health.tables import error_budgets
from fusion.availability.services.error_budget import error_budget, format_budget
from fusion.chaos.faults.kinds import FaultKind
from fusion.spec import Datacenter
from tests.browser import recorded
from tests.browser.browser import Page, needs_chromium
from tests.browser.datacenters import halle
from tests.browser.simulated import LiveDatacenter, launched

pytestmark = needs_chromium

#: Needs each of its VMs; those of all others can replace each other.
PAIR = '  - {name: pair, needs: [{all: "web-*"}]}\n'


def with_services(folder: Path, count: int) -> Datacenter:
    """Return ``halle`` with ``count`` services."""
    halle(folder)
    file = folder / "halle.yaml"
    others = [f'  - {{name: "shop-{k:02d}", needs: [{{any: "web-*"}}]}}\n' for k in range(1, count)]
    with file.open("a", encoding="utf-8") as text:
        text.write("services:\n" + PAIR + "".join(others))
    return load(str(file))


@pytest.fixture
def shop(page: Page, tmp_path: Path) -> Iterator[LiveDatacenter]:
    with launched(with_services(tmp_path, 50), for_s=20) as live:
        yield live
        page.leave()


def test_a_service_that_is_down_is_named_with_its_cause(page: Page, shop: LiveDatacenter) -> None:
    page.open(shop.url)
    page.shows("Services 50/50", "header")
    page.shows("All 50 services are up", "aside")
    shop.fail(FaultKind.HOST_CRASH, "cna-03", lasts_s=60.0)
    shop.wait(4)
    page.shows("Services 49/50", "header")
    page.shows("1 of 50 services is down", "aside")
    page.shows("needs all web-*; no response from web-", "aside")
    page.shows("on cna-03", "aside")
    page.lacks("shop-01", "aside")
    page.click("Show all 50")
    page.shows("shop-49", "aside")
    page.resize(390, 844)
    page.settle()
    assert page.value("document.documentElement.scrollWidth") <= 390
    shop.wait(20)
    page.shows("All 50 services are up", "aside")
    page.show("alarms")
    page.shows("pair was down critical", "table.past")


def test_a_recorded_run_has_the_services_of_each_second(page: Page, tmp_path: Path) -> None:
    folder = recorded.record(tmp_path / "run", with_services(tmp_path, 2))
    with recorded.served(folder) as url:
        page.open(url, f"map?at={recorded.CRASHED_S - 2}")
        page.shows("Services 2/2", "header")
        page.show(f"map?at={recorded.CRASHED_S + 5}")
        page.shows("Services 1/2", "header")
        page.shows("1 of 2 services is down", "aside")


def test_the_leader_and_unmeasured_time_are_shown(page: Page, tmp_path: Path) -> None:
    halle(tmp_path)
    with (file := tmp_path / "halle.yaml").open("a", encoding="utf-8") as text:
        needs = '[{primary: "web-*", takeover: 3s}]'
        text.write(f"services: [{{name: data, objective: 99.9%, needs: {needs}}}]\n")
    datacenter = load(str(file))
    first, second, *_ = datacenter.services[0].vms
    with launched(datacenter, for_s=20) as live:
        page.open(live.url)
        page.shows(f"leader: {first}", "aside")
        live.fail(FaultKind.GUEST_HANG, first, lasts_s=0.0)
        live.wait(8)
        page.shows(f"leader: {second}", "aside")
        page.shows("of downtime", "aside")
        page.shows("% of its 30-day error budget", "aside")
        live.fail(FaultKind.GATEWAY_CRASH, "gateway", lasts_s=60.0)
        live.wait(8)
        page.shows("not measured", "aside")
        page.lacks("leader", "aside")
        page.leave()


def test_error_budgets_are_those_of_the_other_views(page: Page, tmp_path: Path) -> None:
    cases = [*product((0.9, 0.99999), (0.2, 21.0, 9e4), (0, 3), (1e5, 2_592_000, 4e6))]
    script = """
        const [cases, done] = arguments;
        import("./health.js").then((health) => done(cases.map(([lost, unmeasured, about]) =>
          health.againstObjective({ about }, "a", { lost, unmeasured }))),
          (error) => done([`${error}`]));
    """
    given = []
    for objective, lost_s, unmeasured_s, at_s in cases:
        about = {"service_specs": [{"name": "a", "objective": objective, "has_objective": True}]}
        given.append((lost_s, unmeasured_s, about | {"error_budgets": error_budgets(about, at_s)}))
    with launched(with_services(tmp_path, 2), for_s=5) as live:
        page.open(live.url)
        texts = page.driver.execute_async_script(script, given)
        page.leave()
    for (objective, lost_s, unmeasured_s, at_s), text in zip(cases, texts, strict=True):
        budget = error_budget(objective, lost_s, at_s)
        used, period_s = budget["error_budget_used"], budget["error_budget_period_s"]
        expected = format_budget(used, period_s, at_least=unmeasured_s > 0)
        assert f"({expected})" in text.replace("\xa0", " ")
