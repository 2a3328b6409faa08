"""Surveys and forecasts with a quorum, with delays, and with a VRM in VMs."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster import Datacenter
from cluster.cli.chaos.survey_runs import Design, Options
from cluster.files.datacenter import load
from cluster.files.datacenter.resolved import resolved_text
from cluster.tools.survey.analysis.equality import Equality
from cluster.tools.survey.analysis.failures import failures_of
from cluster.tools.survey.analysis.harm import Harm
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.analysis.side_effects import stranded
from cluster.tools.survey.costs.rates import rates_of
from cluster.tools.survey.findings.weak_spots import weak_spots
from cluster.tools.survey.result import SurveyResult, surveyed
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import MeasuredCost, Survey
from cluster.tools.survey.yearly.causes import costs_of
from tests.support.commands.single_role import result_alone
from tests.support.experiments.forecasts import forecast_of

QUORUM = {"quorum": {"watchdog": "5s"}}
NETWORK = "management network is down"


def design(folder: Path, hosts: int, cluster: dict[str, Any], **more: Any) -> Path:
    """Write a file with an HA VM on each host, and one with autostart on the second."""
    size = {"vcpus": 1, "mhz": 500, "memory": "1GiB", "boot": "1s"}
    vms = [{"name": f"vm{n}", "initial_host": f"h{n}", **size} for n in range(1, hosts + 1)]
    tree = {
        "clusters": [{"name": "c", **cluster}],
        "hosts": [{"name": "h{}", "count": hosts, "cores": 8, "mhz": 2600, "memory": "16GiB"}],
        "vms": [
            *vms,
            {"name": "own", "initial_host": "h2", "ha": False, "autostart": True, **size},
        ],
    }
    file = folder / "design.yaml"
    file.write_text(yaml.safe_dump(tree | more))
    return file


def survey_one(file: Path, failure: str) -> SurveyResult:
    with trials(services_of(load(file)), str(file), 1) as run:
        survey = Survey(run)
        survey.classes = [[each] for each in survey.failures if str(each) == failure]
        survey.try_singles()
        return surveyed(survey, weak_spots(survey, lambda: True)).result


@pytest.mark.parametrize(
    ("hosts", "cluster", "vrm", "failure", "sort", "waiting"),
    [
        (2, QUORUM, {}, "host h1 dies", "no quorum", {"vm1", "vm2", "own"}),
        (3, QUORUM, {}, "host h2 is isolated", "watchdog", {"own"}),
        (2, QUORUM, {}, NETWORK, "management network", {"vm1", "vm2", "own"}),
        (2, {}, {"vms": ["vm1"], "takeover": "1s"}, "host h1 dies", "management", {"vm1"}),
    ],
)
def test_a_weak_spot_has_its_cause(
    tmp_path: Path,
    *,
    hosts: int,
    cluster: Any,
    vrm: Any,
    failure: str,
    sort: str,
    waiting: set[str],
) -> None:
    [spot] = result_alone(survey_one, design(tmp_path, hosts, cluster, vrm=vrm), failure).weak_spots
    assert {each.name for each in spot.services if each.until_repair} == waiting
    assert {(each.sort, each.after_repair) for each in spot.services} == {(sort, False)}


@pytest.mark.parametrize(
    ("cluster", "vrm", "failure"),
    [
        ({"isolation_response": "stop", "isolation_delay": "50s"}, {}, "host h1 is isolated"),
        ({"storage_fault": "restart", "storage_fault_delay": "50s"}, {}, "host h1 loses storage"),
        ({}, {"vms": ["vm1", "vm2"], "takeover": "50s"}, "host h1 dies"),
    ],
)
def test_a_trial_outlasts_a_delay(tmp_path: Path, cluster: Any, vrm: Any, failure: str) -> None:
    [single] = result_alone(survey_one, design(tmp_path, 2, cluster, vrm=vrm), failure).singles
    [effect] = single.effects
    assert not effect.until_repair
    assert 50 < effect.lost_s < 65


@pytest.mark.parametrize(("repair_s", "lost_s"), [(59, 0), (61, 130), (180, 130), (600, 550)])
def test_a_reset_costs_the_boot_of_hosts(tmp_path: Path, repair_s: float, lost_s: float) -> None:
    datacenter = load(design(tmp_path, 3, {}, platform="proxmox"))
    [failure] = (each for each in failures_of(datacenter, ()) if str(each) == NETWORK)
    measured = MeasuredCost((failure,), 1, {"vm1": Harm(200, 1, 10, lasted_s=260, resets=True)})
    [rate] = rates_of(datacenter, failure)
    assert costs_of(ImpactModel(datacenter), measured, {}, rate, repair_s)["vm1"].mean() == lost_s


@pytest.mark.parametrize(
    ("cluster", "vrm", "classes"), [({}, {}, 1), (QUORUM, {}, 2), ({}, {"vms": ["vm1"]}, 2)]
)
def test_duties_set_hosts_apart(tmp_path: Path, cluster: Any, vrm: Any, classes: int) -> None:
    datacenter = load(design(tmp_path, 2, cluster, vrm=vrm))
    equality = Equality(ImpactModel(datacenter), {"vm1": "h1"})
    assert len(equality.classes([*failures_of(datacenter, ())][:2])) == classes


def test_a_vm_outside_services_sets_its_host_apart_if_it_stays_down(tmp_path: Path) -> None:
    datacenter = load(design(tmp_path, 2, {}))
    equality = Equality(ImpactModel(datacenter), {"vm1": "h1", "own": "h2"})
    assert len(equality.classes([*failures_of(datacenter, ())][:2])) == 2


@pytest.mark.parametrize(("tolerant", "hosts"), [(True, {"h1", "h2"}), (False, {"h1"})])
def test_a_standby_may_arm_a_host(tmp_path: Path, tolerant: bool, hosts: set[str]) -> None:
    vm = {"name": "db", "vcpus": 1, "memory": "1GiB", "fault_tolerance": tolerant}
    assert stranded(load(design(tmp_path, 2, QUORUM, vms=[vm])), {"db": "h1"}, ["h1"]) == hosts


def test_no_remedy_is_a_response_that_the_cluster_has(tmp_path: Path) -> None:
    cluster = {"isolation_response": "stop", "isolation_delay": "10s"}
    file = design(tmp_path, 1, cluster, vms=[{"name": "db", "vcpus": 1, "memory": "1GiB"}])
    [spot] = result_alone(survey_one, file, "host h1 is isolated").weak_spots
    assert {each.sort for each in spot.services} == {"none left"}


@pytest.mark.parametrize("platform", ["none", "vsphere"])
def test_the_option_reaches_failures_and_experiments(tmp_path: Path, platform: str) -> None:
    file = design(tmp_path, 3, {}, platform="proxmox")
    found = Design.of(str(file), None, Options(platform=platform))
    assert found.origin.tree(tmp_path, ())["platform"] == platform
    assert (NETWORK in map(str, failures_of(found.datacenter, ()))) == (platform != "none")


def test_a_forecast_names_the_lost_quorum(tmp_path: Path) -> None:
    with Datacenter.simulate(design(tmp_path, 2, QUORUM)) as dc:
        found = forecast_of(dc, "host_crash", "h1")
    assert [vm.restarts_on for vm in found.vms] == [None] * 3
    assert found.causes[0].startswith("h2 loses quorum and resets; add a vote")


def test_a_forecast_follows_autostart(tmp_path: Path) -> None:
    with Datacenter.simulate(design(tmp_path, 3, QUORUM)) as dc:
        found = forecast_of(dc, "host_hang", "h2")
    assert [(vm.restarts_on, vm.why_down) for vm in found.vms if vm.vm == "own"] == [("h2", None)]


@pytest.mark.parametrize("boot", ["1s", "40s"])  # the longer trial ends early
@pytest.mark.parametrize(("response", "verdict"), [("leave", "uncertain"), ("restart", "met")])
def test_no_objective_is_met_that_needs_an_operator(
    tmp_path: Path, response: str, verdict: str, boot: str
) -> None:
    vms = [{"name": "vm", "vcpus": 1, "memory": "1GiB", "boot": boot, "on_guest_fault": response}]
    services = [{"name": "app", "needs": [{"all": "vm"}], "objective": "90%"}]
    file = design(tmp_path, 1, {}, vms=vms, services=services)
    result = result_alone(survey_one, file, "VM vm hangs")
    assert result.services[0].verdict == verdict
    assert any("An operator" in each for each in result.assumptions) == (response == "leave")


@pytest.mark.parametrize("autostart", [False, True])
def test_the_wait_for_an_operator_counts(tmp_path: Path, autostart: bool) -> None:
    vms = [{"name": "vm", "vcpus": 1, "memory": "1GiB", "ha": False, "autostart": autostart}]
    rates = {"host_crash": {"after": "365d", "lasts": "10m"}}
    file = design(tmp_path, 1, {}, vms=vms, failure_rates=rates)
    result = result_alone(survey_one, file, "host h1 dies")
    [cause] = result.services[0].causes
    assert cause.seconds / cause.a_year == pytest.approx(600 + 1800 * (not autostart), abs=60)
    assert ("autostart" in result.weak_spots[0].services[0].remedy) == (not autostart)


@pytest.mark.parametrize(("memory", "is_safe"), [("4GiB", True), ("8GiB", False)])
def test_failovers_can_take_the_room_of_autostart(
    tmp_path: Path, memory: str, is_safe: bool
) -> None:
    vms = [
        {"name": "vm", "initial_host": "h1", "memory": memory, "vcpus": 1},
        {"name": "own", "initial_host": "h2", "memory": "8GiB", "vcpus": 1},
    ]
    vms[1] |= {"ha": False, "autostart": True}
    hosts = [{"name": "h{}", "count": 2, "cores": 8, "memory": "14GiB", "dom0": "none"}]
    file = design(tmp_path, 2, {}, vms=vms)
    file.write_text(yaml.safe_dump(yaml.safe_load(file.read_text()) | {"hosts": hosts}))
    [own] = (
        it for it in result_alone(survey_one, file, "host h2 dies").services if it.name == "own"
    )
    assert ("use up the capacity" not in own.at_least) == is_safe
    with Datacenter.simulate(file) as dc:
        crash = dc.fault("host_crash", "h2")
        dc.fault("host_crash", "h1")
        dc.run(20)
        crash.heal()
        dc.run(30)
        assert (dc.vms["own"].state == "running") == is_safe


@pytest.mark.parametrize(
    ("cluster", "failure", "sort", "needs_ha"),
    [
        ({}, "host h2 loses storage", "storage fault", True),
        ({"storage_fault": "restart"}, "host h2 loses storage", "ha", False),
        ({}, "host h2 is isolated", "isolation", True),
        (QUORUM, "host h2 dies", "no quorum", True),
        (QUORUM, "host h1 dies", "no quorum", False),
    ],
)
def test_a_remedy_names_all_that_a_vm_without_ha_lacks(
    tmp_path: Path, cluster: Any, failure: str, sort: str, needs_ha: bool
) -> None:
    result = result_alone(survey_one, design(tmp_path, 2, cluster), failure)
    [own] = (it for spot in result.weak_spots for it in spot.services if it.name == "own")
    assert (own.sort, "also need HA" in own.remedy) == (sort, needs_ha)


def test_a_vm_waits_for_a_host_on_standby(tmp_path: Path) -> None:
    vms = [{"name": "vm", "vcpus": 1, "memory": "1GiB", "boot": "1s"}]
    datacenter = load(design(tmp_path, 2, {"drs": True, "power_management": True}, vms=vms))
    on, off = datacenter.hosts
    hosts = on, replace(off, start=False, standby=True, boot_s=20.0)
    file = tmp_path / "now.json"
    file.write_text(resolved_text(replace(datacenter, hosts=hosts)))
    result = result_alone(survey_one, file, "host h1 dies")
    [effect] = result.weak_spots[0].services
    assert "booting host h2" in effect.why
    assert "least_hosts" in effect.remedy
    assert not result.services[0].at_least  # no further host can go off


@pytest.mark.parametrize(
    ("failure", "words"),
    [("host h1 loses storage", "not responding"), ("VM vm hangs", "booting vm")],
)
def test_a_protected_vm_boots_only_if_its_guest_fails(
    tmp_path: Path, failure: str, words: str
) -> None:
    vm = {"name": "vm", "vcpus": 1, "memory": "1GiB", "boot": "1s", "initial_host": "h1"}
    vm["fault_tolerance"] = {"interval": "200ms", "timeout": "1s"}
    [spot] = result_alone(survey_one, design(tmp_path, 2, {}, vms=[vm]), failure).weak_spots
    assert words in spot.services[0].why
