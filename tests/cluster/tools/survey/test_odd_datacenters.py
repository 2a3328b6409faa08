"""Surveys of datacenters without redundancy, or with something unusual."""

from __future__ import annotations

from pathlib import Path

import yaml

from cluster.files import datacenter as datacenter_file
from cluster.tools.survey.findings.weak_spots import explain, weak_spots
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from tests.support.commands.single_role import result_alone

HOST = {"name": "h{}", "cores": 8, "mhz": 2600, "memory": "32GiB"}
VM = {"vcpus": 1, "mhz": 2000, "memory": "4GiB", "boot": "5s"}


def surveyed(folder: Path, tree: dict[str, object], pairs: int = 6) -> dict[str, str]:
    """Return the reasons of the weak spots of ``tree``, by failure and service."""
    file = folder / "odd.yaml"
    file.write_text(yaml.safe_dump({"datacenter": "odd", **tree}), encoding="utf-8")
    return result_alone(find_reasons, file, pairs)


def find_reasons(file: Path, pairs: int) -> dict[str, str]:
    with trials(datacenter_file.load(str(file)), str(file), 1) as run:
        survey = Survey(run)
        survey.try_singles()
        assert survey.complete
        assert not any(result.problem for result in run.known.values())
        enough = len(run.known) + pairs
        survey.try_pairs(lambda: len(run.known) >= enough)
        return {
            f"{finding.result.case}: {finding.service}": explain(survey, finding)
            for finding in weak_spots(survey)
        }


def test_a_single_host(tmp_path: Path) -> None:
    tree = {
        "hosts": [{**HOST, "name": "h1"}],
        "vms": [{**VM, "name": "web"}],
        "services": [{"name": "shop", "needs": [{"all": "web"}]}],
    }
    assert (
        surveyed(tmp_path, tree)["host h1 dies: shop"]
        == "host h1 down (no other host is responding)"
    )


def test_services_that_share_vms(tmp_path: Path) -> None:
    tree = {
        "hosts": [{**HOST, "count": 2}],
        "vms": [{**VM, "name": "db", "ha": False, "initial_host": "h1"}, {**VM, "name": "web"}],
        "services": [
            {"name": "shop", "needs": [{"all": "web"}, {"all": "db"}]},
            {"name": "office", "needs": [{"all": "db"}]},
        ],
    }
    found = surveyed(tmp_path, tree, pairs=2)
    why = "no HA for db (vms.ha)"
    assert found["host h1 dies: shop"] == found["host h1 dies: office"] == why


def test_a_host_that_power_management_has_to_switch_on(tmp_path: Path) -> None:
    tree = {
        "clusters": [{"name": "default", "power_management": True}],
        "hosts": [{**HOST, "name": "h1"}, {**HOST, "name": "h2", "start": False, "boot": "30s"}],
        "vms": [{**VM, "name": "web", "initial_host": "h1"}],
        "services": [{"name": "shop", "needs": [{"all": "web"}], "objective": "99.99%"}],
    }
    found = surveyed(tmp_path, tree, pairs=0)
    assert not any("unexplained" in why for why in found.values())
