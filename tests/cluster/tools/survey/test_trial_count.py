"""The number of trials that an import and a survey of a large estate state up front."""

from __future__ import annotations

import shlex
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster.cli.chaos import survey_runs
from cluster.files.datacenter import load
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.trial_count import FEW_TRIALS, cost_sentence, joined_sentence
from fusion.cells.size import LARGE_ESTATE_VMS
from fusion.spec import Datacenter
from tests.cluster.files.importers.exports import export, sheet
from tests.support.commands.cli_output import Fusion

OPTIONS = ["--cluster", "--within", "--ray-address"]
COMMAND = "fusion chaos survey estate.yaml --quick --report estate-survey"


@pytest.fixture(autouse=True)
def _in_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def export_of(vms: int = LARGE_ESTATE_VMS, clusters: int = 2, hosts: int = 12) -> str:
    """Write an export whose hosts all differ. With its rack and array, it has two more trials."""
    places = [{"Host": f"h{it}", "Cluster": f"c{it % clusters}"} for it in range(hosts)]
    host_rows = [
        place | {"Speed": 2600, "# Cores": 32, "# Memory": 262144 + 1024 * number}
        for number, place in enumerate(places)
    ]
    vm = {"Powerstate": "poweredOn", "CPUs": 1, "Memory": 1024}
    vm_rows = [{"VM": f"vm{it}"} | vm | places[it % hosts] for it in range(vms)]
    return str(export(Path("export"), vHost=sheet(host_rows), vInfo=sheet(vm_rows)))


def next_line(fusion: Fusion, source: str, *options: str) -> str:
    done = fusion("import", source, "estate.yaml", *options)
    assert done.code == 0, done.err
    return done.out.splitlines()[-1]


def mentioned(text: str) -> list[str]:
    return [option for option in OPTIONS if option in text]


def test_the_import_of_a_large_estate_states_the_cost_after_the_command(fusion: Fusion) -> None:
    source = export_of()
    assert next_line(fusion, source) == (
        f"next: {COMMAND}  # a quick survey runs 14 trials (to finish sooner, import one cluster "
        "with --cluster, set a time limit with --within, or run it on more machines with "
        "--ray-address)"
    )
    assert fusion("import", source, "estate.yaml", "--force", "--json").document["next"] == COMMAND


def test_a_smaller_estate_gets_only_the_command(fusion: Fusion) -> None:
    assert next_line(fusion, export_of(LARGE_ESTATE_VMS - 1)) == f"next: {COMMAND}"


@pytest.mark.parametrize(
    ("estate", "given", "options"),
    [
        ({"clusters": 1}, "", OPTIONS[1:]),
        ({"vms": 300, "clusters": 3, "hosts": 15}, "--cluster c0 --cluster c1", OPTIONS[1:]),
        ({}, "--cluster c0 --cluster c1", OPTIONS[1:]),
        ({"hosts": FEW_TRIALS - 1}, "", OPTIONS),
        ({"hosts": FEW_TRIALS - 2}, "", []),
    ],
)
def test_an_import_mentions_only_options_that_help(
    fusion: Fusion, estate: dict[str, int], given: str, options: list[str]
) -> None:
    line = next_line(fusion, export_of(**estate), *shlex.split(given))
    assert " trials" in line
    assert mentioned(line) == options


@pytest.mark.parametrize(
    ("vms", "given", "options"),
    [
        (LARGE_ESTATE_VMS, "--quick", OPTIONS),
        (LARGE_ESTATE_VMS, "--within 1h", ["--cluster", "--ray-address"]),
        (LARGE_ESTATE_VMS - 1, "--quick", []),
    ],
)
def test_a_survey_states_its_cost_before_the_launch(
    fusion: Fusion, monkeypatch: pytest.MonkeyPatch, vms: int, given: str, options: list[str]
) -> None:
    def interrupt(*_: Any, **__: Any) -> None:
        raise KeyboardInterrupt

    next_line(fusion, export_of(vms))
    monkeypatch.setattr(survey_runs, "trials", interrupt)
    done = fusion("chaos", "survey", "estate.yaml", "--json", *shlex.split(given))
    assert done.document["runs"] == 0
    assert ("survey runs" in done.err) == bool(options)
    assert mentioned(done.err) == options


def test_a_large_estate_is_told_what_joins_its_clusters() -> None:
    separate = handwritten()
    assert joined_sentence(separate) == ""
    assert joined_sentence(replace(separate, hosts_per_actor=len(separate.hosts))) == (
        "up to 2 clusters have to be simulated together, which takes longer; they are linked by "
        "shared processes (hosts_per_process)"
    )


def handwritten() -> Datacenter:
    """Return two clusters of equal hosts, whose VMs the launch places."""
    clusters = [{"name": name} for name in "ab"]
    host = {"count": 6, "cores": 32, "mhz": 2000, "memory": "256GiB"}
    vm = {"count": LARGE_ESTATE_VMS // 2, "vcpus": 1, "memory": "1GiB", "boot": "1s"}
    hosts = [host | {"name": f"{name}{{}}", "cluster": name} for name in "ab"]
    vms = [vm | {"name": f"vm-{name}{{}}", "cluster": name} for name in "ab"]
    tree = {"datacenter": "dc", "clusters": clusters, "hosts": hosts, "vms": vms}
    Path("dc.yaml").write_text(yaml.safe_dump(tree), encoding="utf-8")
    return load("dc.yaml")


def test_a_file_that_was_not_imported_gets_no_advice_on_imports() -> None:
    assert mentioned(cost_sentence(handwritten(), is_quick=False)) == OPTIONS[1:]
    assert mentioned(cost_sentence(handwritten(), is_quick=False, given=OPTIONS[1:])) == []


def test_the_number_is_the_one_that_the_survey_counts() -> None:
    datacenter = handwritten()
    with trials(services_of(datacenter), "dc.yaml", 1) as run:
        surveys = [Survey(run, is_quick=is_quick) for is_quick in (True, False)]
    for survey in surveys:
        assert len(survey.classes) < len(survey.failures)
        sentence = cost_sentence(datacenter, is_quick=survey.is_quick)
        assert f" runs {len(survey.classes)} trials" in sentence
