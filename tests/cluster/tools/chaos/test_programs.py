"""Experiments with real programs, as far as nothing has to run."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from cluster.cli.chaos.details import details_of
from cluster.tools.chaos.file import ExperimentFileError, Loaded, load
from cluster.tools.chaos.preflight.consent import check_no_programs, check_programs
from cluster.tools.chaos.report.notices import check_outputs
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import (
    BlastRadius,
    Evidence,
    Judgement,
    Measurement,
    Run,
    World,
)
from fusion.chaos.experiment.program_evidence import (
    CheckResult,
    LogLine,
    ProgramEvidence,
    thinned,
)
from fusion.chaos.experiment.verdict import judge
from fusion.errors import Refused
from fusion.programs.not_applied import not_applied
from fusion.programs.probe_figures import ProbeFigures

CHECK = {"name": "data", "run": ["true"]}
FILE = {
    "question": "Does it?",
    "scenario": "etcd",
    "duration": "10s",
    "orders": [{"migrate": "etcd-1"}],
    "checks": [CHECK],
}


def written(folder: Path, **keys: object) -> Loaded:
    (folder / "e.yaml").write_text(yaml.safe_dump(FILE | keys), encoding="utf-8")
    return load(str(folder / "e.yaml"))


def run_with(check: CheckResult, **facts: object) -> Run:
    outcomes = {} if check.exit_code is None else {"exit_code@data": float(check.exit_code)}
    programs = ProgramEvidence({}, checks=(check,), **facts)
    return Run((Measurement(0.0, {}),), outcomes, programs=programs)


def test_without_consent_all_commands_are_named_and_nothing_runs() -> None:
    with pytest.raises(Refused) as refusal:
        carry_out(load("a-rack-fails-under-etcd"))
    owners = [line.split(":")[0].strip() for line in str(refusal.value).splitlines()[1:]]
    members = "etcd-1, etcd-2, etcd-3"
    assert owners == [members, members, "clients", "probe writes", "check no-write-lost"]


def test_many_seeds_are_refused() -> None:
    with pytest.raises(Refused, match=r"--seeds: .* run one seed at a time"):
        check_no_programs(load("a-rack-fails-under-etcd"), "--seeds")
    check_no_programs(load("a-rack-loses-power"), "--seeds")


def test_the_missing_program_of_a_check_is_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cluster.programs.permission.check_programs", lambda *_, **__: None)
    loaded = replace(written(tmp_path, checks=[CHECK | {"run": ["./own"]}]), run_programs=True)
    with pytest.raises(Refused, match=r"check data needs the program \./own"):
        check_programs(loaded)
    (tmp_path / "own").touch(0o700)
    check_programs(loaded)


def test_latency_is_refused_without_netem(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("cluster.programs.permission.check_programs", lambda *_, **__: None)
    monkeypatch.setattr("cluster.programs.network.features.has_netem", lambda: False)
    slow = {"kind": "slow_link", "lasts": "1s", "latency": "5ms", "targets": {"host_of": "etcd-1"}}
    with pytest.raises(Refused, match="fault slow_link-1: this kernel has no netem"):
        check_programs(replace(written(tmp_path, faults=[slow]), run_programs=True))
    others = [slow | {"planes": ["storage"]}]
    check_programs(replace(written(tmp_path, faults=others), run_programs=True))


@pytest.mark.parametrize(
    ("keys", "mistake"),
    [
        (
            {"scenario": "demo", "orders": [{"migrate": "web-01"}]},
            "checks: checks need real programs",
        ),
        ({"checks": [CHECK, CHECK]}, "checks[1].name: data is used twice"),
        ({"checks": [CHECK | {"run": "ls -l"}]}, "checks[0].run: a command must be a list"),
        ({"expectations": ["exit_code of date == 1"]}, "did you mean data?"),
        ({"expectations": ["availability of write > 1%"]}, "VM or probe not found"),
        ({"expectations": ["lost_entries of writes == 0"]}, "is measured by clients"),
        ({"probes": [{"name": "etcd-1", "tcp": "etcd-1:1"}]}, "is already used by vms[0]"),
        ({"services": [{"name": "s", "needs": {"all": "write"}}]}, "doesn't match any VM or probe"),
    ],
)
def test_mistakes(keys: dict[str, object], mistake: str, tmp_path: Path) -> None:
    with pytest.raises(ExperimentFileError, match=re.escape(mistake)):
        written(tmp_path, **keys)


def test_the_roles_get_no_service_that_depends_on_a_probe(tmp_path: Path) -> None:
    services = [
        {"name": "members", "needs": {"majority": "etcd-*"}},
        {"name": "store", "needs": {"all": ["writes", "etcd-1"]}},
        {"name": "shop", "needs": {"service": "store"}},
    ]
    datacenter = written(tmp_path, services=services).datacenter
    assert [it.name for it in datacenter.services] == ["members"]
    assert [it.name for it in datacenter.programs.services] == ["store", "shop"]
    assert [it.vm for it in datacenter.clients] == ["etcd-1", "etcd-2", "etcd-3"]


@pytest.mark.parametrize(
    ("run", "judgement", "why"),
    [
        (run_with(CheckResult("data", 0), late_s=0.3, waited_s=0.1), "pass", "0 (expected 0)"),
        (run_with(CheckResult("data", 3)), "fail", "Exit code of data: 3 (expected 0)."),
        (run_with(CheckResult("data", None, problem="it hung")), "inconclusive", "it hung"),
        (run_with(CheckResult("data", 0), pauses=1), "inconclusive", "was paused"),
        (run_with(CheckResult("data", 3), waited_s=2.0), "inconclusive", "waited 2.00 s"),
    ],
)
def test_verdicts(run: Run, judgement: str, why: str, tmp_path: Path) -> None:
    verdict = judge(written(tmp_path).experiment, Run((), {}), run)
    assert verdict.judgement is Judgement(judgement)
    assert why in verdict.why


def test_an_expectation_replaces_the_usual_exit_code(tmp_path: Path) -> None:
    experiment = written(tmp_path, expectations=["exit_code of data == 1"]).experiment
    assert [*map(str, experiment.expectations)] == ["exit_code of data == 1"]


@pytest.mark.parametrize("expected", [0, 1])
@pytest.mark.parametrize("exit_code", [0, 1])
def test_the_output_of_a_check_is_shown_once(exit_code: int, expected: int, tmp_path: Path) -> None:
    loaded = written(tmp_path, expectations=[f"exit_code of data == {expected}"])
    control, run = Run((), {}), run_with(CheckResult("data", exit_code, "3 were lost"))
    verdict = judge(loaded.experiment, control, run)
    evidence = Evidence(
        loaded.experiment, World.SIMULATED, 1, control, run, verdict, BlastRadius((), ()), ""
    )
    in_answer = [it.text for it in check_outputs(evidence, passed=False)]
    in_details = [it.text for it in details_of(evidence, loaded.datacenter)["what happened"]]
    output = ["3 were lost"]
    assert (in_answer, in_details) == (([], output) if exit_code == expected else (output, []))


def test_remarks_name_delays_and_what_was_not_applied() -> None:
    datacenter = load("a-rack-fails-under-etcd").datacenter
    left = tuple(not_applied(datacenter, ["slow_host", "host_crash"], delays_syncs=True))
    late, applied, repeats = ProgramEvidence({}, late_s=0.25, not_applied=left).remarks()
    assert "lagged by up to 250 ms" in late
    assert all(word in applied for word in ("steal", "reads", "O_DSYNC", "survive a power cut"))
    assert "slow_host" in applied
    assert "isn't exactly repeatable" in repeats


def test_repetitions_in_a_log_are_left_out_first() -> None:
    lines = [LogLine(at_s, "a", f"retry {at_s}") for at_s in range(50)] + [LogLine(50, "a", "up")]
    assert [it.text for it in thinned(lines, 3)] == ["retry 0", "retry 1", "up"]


def test_the_gap_of_a_probe_grows_while_it_fails() -> None:
    figures = ProbeFigures(every_s=1.0)
    assert figures.at(0.0)["availability"] is None
    figures.begin(10.0)
    figures.add(10.0, 10.5, "")
    figures.add(11.0, 12.0, "timeout")
    found = figures.at(14.0)
    assert (found["state"], found["availability"]) == ("failing", 0.5)
    assert (found["longest_gap_s"], found["latency_p95_s"]) == (3.5, 0.5)


def test_the_example_of_the_manual_loads(tmp_path: Path) -> None:
    page = (Path(__file__).parents[4] / "docs" / "guides/programs.md").read_text(encoding="utf-8")
    example = re.findall(r"```yaml\n(.*?)```", page.partition("## Probes and checks")[2], re.S)[0]
    (tmp_path / "e.yaml").write_text(example, encoding="utf-8")
    assert load(str(tmp_path / "e.yaml")).checks
