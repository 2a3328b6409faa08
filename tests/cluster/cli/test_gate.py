"""Commands as a gate in CI: several files, and reports that are never out of date."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from cluster.cli.chaos import many_seeds, single_run
from cluster.cli.chaos.survey_junit import survey_suite
from cluster.cli.chaos.survey_phases import Phases
from cluster.cli.chaos.survey_runs import exit_code
from cluster.cli.terminal import interrupts
from cluster.tools.survey.result import Verdict as Objective
from cluster.tools.survey.yearly.verification import Verification
from tests.cluster.tools.survey.results import result
from tests.support.commands.cli_output import Fusion
from tests.support.experiments.chaos_evidence import passed_seed

DATACENTER = """
hosts: [{name: "h{}", count: 2, cores: 4, mhz: 2000, memory: 16GiB}]
vms: [{name: web, vcpus: 1, mhz: 1000, memory: 1GiB, boot: 1s}]
"""
CHANGES: dict[str, dict[str, Any]] = {
    "pass": {},
    "fail": {
        "faults": [{"kind": "host_crash", "targets": "h2", "at": "1s", "lasts": "8s"}],
        "hypotheses": [{"that": "hosts_normal >= 2", "when": "continuous"}],
    },
    "inconclusive": {"hypotheses": ["hosts_faulty >= 1"]},
    "aborted": {"aborts": ["hosts_normal <= 2"]},
    "refused": {"duration": "soon"},
}
JUNIT = ("--junit", "j.xml")


@pytest.fixture(autouse=True)
def workspace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Begin with a datacenter, and the green report of an earlier build."""
    monkeypatch.chdir(tmp_path)
    write("ci/dc.yaml", DATACENTER)
    write("j.xml", '<testsuites><testsuite><testcase name="verdict"/></testsuite></testsuites>')


def write(name: str, text: str) -> str:
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text, encoding="utf-8")
    return name


def experiment(name: str, **changes: Any) -> str:
    tree = {"question": "Up?", "datacenter": str(Path("ci/dc.yaml").absolute()), "settle": "1s"}
    fault = {"kind": "vrm_crash", "at": "1s", "lasts": "2s"}
    more = {"duration": "10s", "faults": [fault], "hypotheses": ["hosts_normal >= 2"]}
    return write(name, json.dumps(tree | more | changes))


def verdicts() -> list[str]:
    cases = ElementTree.parse("j.xml").iterfind(".//testcase[@name='verdict']")
    return [case[0].get("type", "pass") if len(case) else "pass" for case in cases]


@pytest.mark.parametrize(
    ("kinds", "code"),
    [
        (["pass", "pass"], 0),
        (["pass", "inconclusive"], 3),
        (["inconclusive", "fail"], 1),
        (["aborted", "fail"], 4),
        (["refused", "aborted", "pass"], 2),
    ],
)
def test_all_files_run_and_the_worst_decides(fusion: Fusion, kinds: list[str], code: int) -> None:
    for number, kind in enumerate(kinds):
        experiment(f"ci/e{number}.yaml", **CHANGES[kind])
    done = fusion("chaos", "run", "ci", "--json", *JUNIT)
    assert [each["verdict"] for each in done.document["files"]] == verdicts() == kinds
    assert done.code == done.document["exit_code"] == code


def test_options_apply_to_each_file_as_if_it_ran_alone(fusion: Fusion) -> None:
    files = experiment("a.yaml"), experiment("b.yaml")
    command = "chaos", "run", "--seed", "7", "--drs", "manual", "--json"
    together = [each["result"] for each in fusion(*command, *files).document["files"]]
    assert [each["seed"] for each in together] == [7, 7]
    assert together == [fusion(*command, file).document for file in files]


def test_a_folder_is_searched_and_what_is_skipped_is_named(fusion: Fusion) -> None:
    for name in ("a.yaml", "sub/b.YML", ".hidden.yaml", ".git/c.yaml", "out/finding-1.yaml"):
        experiment(f"ci/{name}")
    write("ci/out/survey.json", "{}")
    write("ci/compose.yaml", "services: {web: {image: x}}")
    write("ci/pods.yaml", "kind: Pod\n---\nkind: !Ref Pod")
    write("ci/play.yaml", "- hosts: all")
    Path("ci/sub/back").symlink_to("..")
    done = fusion("validate", "ci", "./ci/a.yaml", "demo", "--json", *JUNIT)
    files, skipped = ([it["file"] for it in done.document[key]] for key in ("files", "skipped"))
    assert files == ["ci/a.yaml", "ci/dc.yaml", "ci/sub/b.YML", "demo"]
    assert skipped == ["ci/compose.yaml", "ci/out/finding-1.yaml", "ci/play.yaml", "ci/pods.yaml"]
    assert (done.code, done.document["valid"], verdicts()) == (0, True, ["pass"] * 4)
    assert fusion("validate", "ci", "ci/compose.yaml").code == 2
    planned = fusion("chaos", "run", "ci", "--dry-run", *JUNIT)
    assert planned.out.endswith("2 files: 2 planned; 5 more skipped\n")
    assert (planned.code, verdicts()) == (0, ["planned"] * 2)


def test_a_file_with_a_base_is_a_datacenter_unless_it_is_of_another_tool(fusion: Fusion) -> None:
    experiment("ci/a.yaml")
    write("ci/mine.yaml", "base: dc.yaml\nservices: [{name: s, needs: {any: web}}]")
    write("ci/snap.yaml", "name: tool\nbase: core22")
    write("ci/tool.yaml", "steps: []\nbase: snap.yaml")
    write("ci/turn.yaml", "steps: []\nbase: turn.yaml")
    done = fusion("validate", "ci", "--json")
    skipped = [it["file"] for it in done.document["skipped"]]
    assert (done.code, skipped) == (0, ["ci/snap.yaml", "ci/tool.yaml", "ci/turn.yaml"])
    assert fusion("chaos", "run", "ci", "--dry-run").code == 0
    assert "is a datacenter file" in fusion("chaos", "run", "ci/mine.yaml").err
    write("ci/mine.yaml", "base: dc.yaml\nservice: []")
    assert fusion("validate", "ci").code == 2


@pytest.mark.parametrize("text", ["", "question: [", "- question: Up?", "datacenter: x", "\x07"])
def test_a_broken_file_is_never_skipped(fusion: Fusion, text: str) -> None:
    write("ci/机房\x1b<&.yaml", text)
    done = fusion("validate", "ci", *JUNIT)
    assert (done.code, verdicts()) == (2, ["pass", "refused"])
    assert "\x1b" not in done.out
    assert "机房" in Path("j.xml").read_text(encoding="utf-8")


def test_equal_names_stay_apart_and_old_reports_go(fusion: Fusion) -> None:
    experiment("ci/a/x.yaml")
    experiment("ci/b/x.yaml")
    write("out/notes.txt", "mine")
    assert fusion("chaos", "run", "ci", "--report", "out", *JUNIT).code == 0
    assert len({it.get("classname") for it in ElementTree.parse("j.xml").iter("testcase")}) == 2
    for page in ("x/report.html", "x-2/report.html"):
        assert Path("out", page).is_file()
        assert f'href="{page}"' in Path("out/report.html").read_text()
    assert fusion("chaos", "run", "gone.yaml", "--report", "out").code == 2
    assert {it.name for it in Path("out").rglob("[!.]*.*")} == {
        "notes.txt",
        "run.html",
        "repetition.json",
    }


@pytest.mark.parametrize("command", ["study", "chaos compare", "chaos random"])
def test_other_refused_commands_remove_only_a_report_of_ours(fusion: Fusion, command: str) -> None:
    earlier = ("study", "ci/dc.yaml", "--lose", "host:any")
    fusion(
        *earlier if command == "study" else ("chaos", "run", experiment("x.yaml")), "--report=out"
    )
    assert Path("out/report.html").exists()
    write("own/report.html", "<!doctype html>mine")
    for folder in ("out", "own"):
        assert fusion(*command.split(), "gone.yaml", "--report", folder).code == 2
    assert [*Path().glob("*/report.html")] == [Path("own/report.html")]


@pytest.mark.parametrize(
    "command",
    [
        "chaos run gone.yaml",
        "chaos run ci",
        "chaos run ci/dc.yaml ci/dc.yaml",
        "chaos run",
        "chaos run a.yaml --seed many",
        "chaos run a.yaml b.yaml --jobs 2",
        "chaos walk",
        "chaos survey gone.yaml",
        "validate empty",
        "validate demo --unknown",
    ],
)
def test_a_refusal_is_red(fusion: Fusion, command: str) -> None:
    Path("empty").mkdir()
    assert (fusion(*command.split(), "--junit=j.xml").code, verdicts()) == (2, ["refused"])


def test_help_changes_no_report(fusion: Fusion) -> None:
    assert (fusion("validate", *JUNIT, "--help").code, verdicts()) == (0, ["pass"])


@pytest.mark.parametrize("file", ["a.yaml", "ci/dc.yaml", "link.xml", "trace"])
def test_no_input_is_overwritten(fusion: Fusion, file: str) -> None:
    Path("link.xml").symlink_to(experiment("a.yaml"))
    write("trace", "10\n")
    before = Path(file).read_text()
    assert fusion("chaos", "run", "a.yaml", "--junit", file).code == 2
    assert fusion("validate", "--junit", file).code == 2
    assert Path(file).read_text() == before


def test_a_crash_is_red_and_spares_the_others(fusion: Fusion, monkeypatch) -> None:
    monkeypatch.setattr(single_run, "run_one", lambda *_, **__: 1 / 0)
    for files in ([experiment("a.yaml")], ["a.yaml", experiment("b.yaml")]):
        assert fusion("chaos", "run", *files, *JUNIT).code == 4
        assert verdicts() == ["error"] * len(files)


def test_a_report_that_cannot_be_written_is_red(fusion: Fusion) -> None:
    Path("out/report.html").mkdir(parents=True)
    assert fusion("chaos", "run", experiment("a.yaml"), "--report", "out", *JUNIT).code == 5
    assert verdicts() == ["pass", "unwritten"]


def test_seeds_that_have_passed_do_not_hide_sigterm(fusion: Fusion, monkeypatch) -> None:
    def one_seed(*_: Any, **__: Any) -> Any:
        yield passed_seed(1)
        signal.raise_signal(signal.SIGTERM)

    monkeypatch.setattr(many_seeds, "run_seeds", one_seed)
    files = experiment("a.yaml"), experiment("b.yaml")
    assert fusion("chaos", "run", *files, "--seeds", "1..2", *JUNIT).code == 4
    assert verdicts() == ["pass", "aborted", "unfinished"]


def test_only_a_later_sigterm_is_a_second_request(monkeypatch) -> None:
    monkeypatch.setattr(interrupts, "monotonic", iter([0.0, 0.9, 1.1]).__next__)
    with interrupts.sigterm_as_interrupt(), interrupts.first_interrupt() as interrupted:
        signal.raise_signal(signal.SIGTERM)
        signal.raise_signal(signal.SIGTERM)
        assert interrupted()
        with pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGTERM)


FUSION = [sys.executable, "-c", "from cluster.cli.entry import main; main()"]


@pytest.mark.parametrize(("number", "code"), [(signal.SIGTERM, 4), (signal.SIGKILL, -9)])
def test_a_signal_leaves_the_results_so_far(number: int, code: int) -> None:
    files = experiment("a.yaml"), experiment("b.yaml", duration="1h"), experiment("c.yaml")
    command = [*FUSION, "chaos", "run", *files, *JUNIT]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert any(line.startswith("[2/3]") for line in process.stdout or ())
        process.send_signal(number)
        process.communicate()
    assert process.returncode == code
    assert verdicts() in (["pass", each, "unfinished"] for each in ("aborted", "unfinished"))


def test_a_closed_pipe_changes_no_verdict() -> None:
    reader, writer = os.pipe()
    os.close(reader)
    command = [*FUSION, "validate", "ci", "gone.yaml", *JUNIT]
    with os.fdopen(writer, "w") as pipe:
        assert subprocess.run(command, stdout=pipe, stderr=pipe, check=False).returncode == 2
    assert verdicts() == ["pass", "refused"]


@pytest.mark.parametrize(
    ("objective", "changes", "stopped", "status"),
    [
        (Objective.MET, {}, False, "passed"),
        (Objective.MET, {}, True, "error"),
        (Objective.MET, {"verification": Verification(1, 0, 0, {}, ())}, False, "error"),
        (Objective.UNCERTAIN, {}, False, "skipped"),
        (Objective.MISSED, {}, False, "failure"),
        (Objective.UNKNOWN, {"complete": False}, False, "error"),
    ],
)
def test_a_survey_agrees_with_its_exit_code(objective, changes, stopped, status) -> None:
    found = replace(result(["shop"], verdict=objective), **changes)
    cases = survey_suite("shop.yaml", found, "", seed=1, stopped=stopped).cases
    assert cases[0].status == status
    is_red = any(case.status in ("failure", "error") for case in cases)
    assert is_red == bool(exit_code([found], stopped))


def test_sigterm_ends_a_survey_with_its_reports(fusion: Fusion, monkeypatch) -> None:
    monkeypatch.setattr(Phases, "try_singles", lambda *_: signal.raise_signal(signal.SIGTERM))
    done = fusion("chaos", "survey", "ci/dc.yaml", "--report", "out", *JUNIT)
    assert (done.code, verdicts()) == (130, ["unfinished"])
    assert Path("out/survey.html").is_file()
    assert fusion("chaos", "survey", "gone.yaml", "--report", "out").code == 2
    assert list(Path("out").rglob("*")) == [Path("out/.fusion-checksums")]


@pytest.mark.parametrize("command", ["validate", "status"])
def test_a_refused_command_keeps_xml_that_is_no_report(command, fusion):
    write("pom.xml", "<project/>")
    assert fusion(command, "--junit", "pom.xml").code == 2
    assert Path("pom.xml").read_text() == "<project/>"


@pytest.mark.parametrize(
    ("command", "classes", "seeds"),
    [
        ("chaos run v1.2.yaml --seed 7", {"chaos.v1_2"}, {7}),
        (
            "chaos run v1.2.yaml --seeds 7..8 --jobs 1",
            {"chaos.v1_2[seed 7]", "chaos.v1_2[seed 8]"},
            {7, 8},
        ),
        ("chaos run v1.2.yaml --dry-run", {"v1_2_yaml"}, set()),
        ("chaos run none.yaml", {"fusion"}, set()),
        ("validate v1.2.yaml ci none.yaml", {"v1_2_yaml", "ci/dc_yaml", "none_yaml"}, set()),
        ("chaos survey ci/dc.yaml --within 1s --jobs 1", {"survey.dc_yaml"}, {5}),
    ],
)
def test_each_case_stands_alone(
    fusion: Fusion, command: str, classes: set[str], seeds: set[int]
) -> None:
    write("ci/dc.yaml", f"{DATACENTER}seed: 5")
    experiment("v1.2.yaml", **CHANGES["fail"], expectations=["given_up == 0"] * 2)
    fusion(*command.split(), *JUNIT)

    cases = list(ElementTree.parse("j.xml").iter("testcase"))
    assert {case.get("classname") for case in cases} == classes
    assert len({(case.get("classname"), case.get("name")) for case in cases}) == len(cases)
    assert sum(float(case.attrib["time"]) for case in cases) > 0
    for case in cases:
        text = "".join(case.itertext())
        assert f"command: fusion {command.split(maxsplit=1)[0]}" in text
        assert sum(f"seed: {seed}" in text for seed in seeds) == bool(seeds)
