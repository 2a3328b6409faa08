"""A survey says what its forecast leaves out, and lists everything that it counts."""

from __future__ import annotations

from html import unescape
from pathlib import Path

import pytest

from cluster.tools.survey.costs.rates import YEAR_S
from cluster.tools.survey.report.page import page
from cluster.tools.survey.result import SurveyResult, Verdict
from cluster.tools.survey.terminal.text import lines
from tests.cluster.tools.survey.designs import Design, Service
from tests.cluster.tools.survey.short_surveys import deaths
from tests.support.commands.cli_output import Fusion

HOSTS = """Host,Cluster,Speed,# CPU,# Cores,# Memory
esx1,prod,2500,2,16,131072
esx2,prod,2500,2,16,131072
"""
VMS = """VM,Powerstate,CPUs,Memory,Cluster,Host
desk1,poweredOn,8,16384,prod,esx1
desk2,poweredOn,4,8192,prod,esx1
desk3,poweredOff,8,16384,prod,esx2
"""


def outputs(result: SurveyResult) -> tuple[str, str]:
    """Return the text for a terminal, and the page."""
    text = "\n".join(label + line for label, line in lines(result, ""))
    return text, page(result, "design.yaml", "fusion", {})


def with_defaults(racks: str, *services: Service) -> dict:
    hosts = {f"h{number + 1}": rack for number, rack in enumerate(racks)}
    return {**Design(hosts, services).tree(), "failure_rates": {}}


@pytest.mark.parametrize("vms", [1, 3])
def test_no_objective_is_met_by_vms_that_stay_off(tmp_path: Path, vms: int) -> None:
    hosts = tuple((f"h{number + 1}",) for number in range(vms))
    tree = with_defaults("aaa", Service("app", hosts, ha=False), Service("web", (("h1",),)))
    tree["services"].append({"name": "shop", "needs": [{"service": "app"}]})
    result = deaths(tmp_path, tree, roles=("host",), pairs=False)
    assert {each.name: (each.verdict, bool(each.at_least)) for each in result.services} == {
        "app": (Verdict.UNCERTAIN, True),
        "shop": (Verdict.UNCERTAIN, True),
        "web": (Verdict.MET, False),
    }
    for output in outputs(result):
        assert "at least " in output
        assert "nothing restarts app-1" in output


def test_a_host_that_boots_slowly_leaves_nothing_down(tmp_path: Path) -> None:
    tree = with_defaults("a", Service("app", (("h1",),)))
    tree["hosts"][0]["boot"] = "60s"
    [app] = deaths(tmp_path, tree, roles=("host",)).services
    assert (app.verdict, app.at_least) == (Verdict.MET, "")


def test_no_objective_is_met_that_untried_pairs_could_break(tmp_path: Path) -> None:
    tree = Design({"h1": "a", "h2": "a"}, (Service("db", (("h1",), ("h2",))),)).tree()
    [db] = tree["services"]
    tree["services"] = [db | {"objective": "99.99%"}, db | {"name": "lax", "objective": "99%"}]
    strict, lax = deaths(tmp_path, tree, roles=("host",), pairs=False).services
    assert (strict.verdict, lax.verdict) == (Verdict.UNCERTAIN, Verdict.MET)
    assert "untested pairs" in strict.at_least


def test_the_only_rack_is_in_every_list(tmp_path: Path) -> None:
    result = deaths(tmp_path, with_defaults("aa", Service("web", (("h1", "h2"),) * 2)), pairs=False)
    largest = result.services[0].causes[0].failure
    assert largest == "rack a loses power"
    assert largest == result.weak_spots[0].failure == result.singles[0].failure
    assert "rack loses power" in [rate.failure for rate in result.rates]
    assert result.to_json()["period_s"] == YEAR_S
    for output in outputs(result):
        assert "all hosts in cluster main are in rack a" in output
        assert "move some hosts to a second rack" in output
        assert "an average year" in output
        assert all(sentence in unescape(output) for sentence in result.assumptions)


def test_a_replica_that_finds_no_host_is_not_blamed(tmp_path: Path) -> None:
    tree = with_defaults("aab", Service("db", (("h1", "h2", "h3"),) * 2))
    tree["clusters"][0]["rules"] = [{"name": "apart", "kind": "keep-apart", "vms": "db-*"}]
    [spot] = deaths(tmp_path, tree, roles=("rack",), pairs=False).weak_spots
    assert (
        spot.services[0].why == "all VMs in db-* are in rack a; 7s fencing of h2, 2s booting db-2"
    )


def test_an_import_is_summed_up_by_failure(fusion: Fusion, tmp_path: Path) -> None:
    export, file = tmp_path / "export", tmp_path / "estate.yaml"
    export.mkdir()
    (export / "RVTools_tabvHost.csv").write_text(HOSTS, encoding="utf-8")
    (export / "RVTools_tabvInfo.csv").write_text(VMS, encoding="utf-8")
    assert fusion("import", str(export), str(file)).code == 0
    assert fusion("chaos", "survey", str(file), "--within", "1ms", "--jobs", "1").code == 3
    pinned = file.read_text(encoding="utf-8").replace("desk2, initial_host", "desk2, pinned_to")
    file.write_text(pinned, encoding="utf-8")
    result = deaths(tmp_path, file, pairs=False)
    assert [service.name for service in result.services] == ["desk2", "desk1"]
    for output in outputs(result):
        assert "1 VM recovered within 1m2" in output
        assert "desk2 (host down, until repaired)" in output
        assert "each running VM counts as one" in output
        assert "assumed to be in one rack" in output
        assert "assumed to be on one array" in output


@pytest.mark.parametrize(
    ("power", "is_met"),
    [({"least_hosts": 1}, False), ({"least_hosts": 2}, True), ({"automation": "manual"}, True)],
)
def test_no_objective_is_met_while_hosts_can_go_on_standby(
    tmp_path: Path, power: dict, is_met: bool
) -> None:
    tree = with_defaults("aa", Service("web", (("h1", "h2"),) * 2))
    tree["clusters"][0] |= {"drs": True, "power_management": power}
    result = deaths(tmp_path, tree, roles=("host",), pairs=False)
    [web] = result.services
    assert (web.verdict is Verdict.MET, "--now" in web.at_least) == (is_met, not is_met)
    assert not any("An operator" in each for each in result.assumptions)
    assert any("on standby" in each for each in result.assumptions) == (not is_met)
