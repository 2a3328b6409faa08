"""Exit codes of surveys, and documents that do not depend on the number of processes."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cluster.cli.chaos.survey_runs import exit_code
from cluster.tools.survey.result import Verdict
from tests.cluster.tools.survey.few_failures import only_failures
from tests.cluster.tools.survey.results import result
from tests.support.commands.cli_output import CommandResult, Fusion, run_command
from tests.support.commands.single_role import result_alone
from tests.support.plugins.seeded_tests import rest_at_night

FILE = """
datacenter: shop
hosts: [{name: "a{}", count: 2, cores: 8, mhz: 2600, memory: 32GiB}]
vms: [{name: "web-{}", count: 2, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 5s}]
services: [{name: web, needs: [{any: "web-*"}]}]
"""

MET, MISSED = (result(["shop", "login"], verdict=each) for each in (Verdict.MET, Verdict.MISSED))
PARTIAL = replace(result(["shop"], verdict=Verdict.UNKNOWN), complete=False)


@pytest.mark.parametrize(
    ("results", "stopped", "code"),
    [
        ([MET], False, 0),
        ([result(["shop"], verdict=Verdict.UNCERTAIN)], False, 0),
        ([MISSED], False, 1),
        ([PARTIAL], False, 3),
        ([MISSED], True, 130),
        ([MISSED, MET], False, 1),
        ([MET, MISSED], False, 1),
        ([MET, PARTIAL], False, 3),
    ],
)
def test_exit_codes(results: list, stopped: bool, code: int) -> None:
    assert exit_code(results, stopped) == code


def survey(file: Path, failures: str, jobs: str) -> CommandResult:
    with only_failures(failures):
        return run_command("chaos", "survey", str(file), "--json", "--jobs", jobs)


@pytest.mark.parametrize("failures", rest_at_night(["(a1|san-1) dies|VM", "."]), ids=["few", "all"])
def test_the_document_does_not_depend_on_the_number_of_processes(
    tmp_path: Path, failures: str
) -> None:
    file = tmp_path / "shop.yaml"
    # One host still has pairs of failures, with the array and the VRM.
    file.write_text(FILE.replace("count: 2", "count: 1"), encoding="utf-8")
    one, three = (result_alone(survey, file, failures, jobs) for jobs in ("1", "3"))
    assert one.code == 0, one.err
    assert one.document["pairs_tried"] > 1
    assert one.out == three.out


@pytest.mark.parametrize(
    ("options", "words"),
    [
        (["--within", "0"], "--within: too short to test anything"),
        (["--within", "soon"], "--within: 'soon' is not a duration"),
        (["--report", "{file}"], "--report: {file} cannot be created"),
        (["--compare", "{file}", "--report", "{folder}"], "changed cannot be created"),
        (["--compare", "nowhere.yaml"], "nowhere.yaml cannot be read"),
        (["--compare", "{experiment}"], "is an experiment"),
    ],
)
def test_bad_input_is_refused_before_anything_is_launched(
    fusion: Fusion, tmp_path: Path, options: list[str], words: str
) -> None:
    file, experiment, folder = tmp_path / "shop.yaml", tmp_path / "rack.yaml", tmp_path / "out"
    file.write_text(FILE, encoding="utf-8")
    experiment.write_text("experiment: rack\nquestion: Is it noticed?\nscenario: demo\n")
    folder.mkdir()
    (folder / "changed").touch()
    names = {"file": str(file), "experiment": str(experiment), "folder": str(folder)}
    done = fusion("chaos", "survey", str(file), *(each.format(**names) for each in options))
    assert done.code == 2
    assert words.format(**names) in done.err
    assert not done.out


def test_vms_that_cannot_all_start_are_refused(fusion: Fusion, tmp_path: Path) -> None:
    file = tmp_path / "shop.yaml"
    batch = '{name: "batch-{}", count: 9, vcpus: 1, mhz: 2000, memory: 8GiB}'
    file.write_text(FILE.replace("boot: 5s}]", f"boot: 5s}}, {batch}]"), encoding="utf-8")
    done = fusion("chaos", "survey", str(file))
    assert done.code == 2
    assert "batch-" in done.err
    assert "will not start" in done.err
