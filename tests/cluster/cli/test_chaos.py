"""``fusion chaos``: what it shows, carries out, compares and draws, and how it ends."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from xml.etree import ElementTree

import pytest
import yaml

from cluster.cli.chaos import many_seeds
from cluster.cli.chaos.summary import lines_of
from cluster.cli.main import whole_command
from cluster.tools.chaos.file import Loaded, experiments, load
from cluster.tools.chaos.simulated import seeds as chaos_seeds
from cluster.tools.chaos.simulated.seeds import SeedOutcome
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import Evidence, Judgement
from tests.support.commands.cli_output import Fusion
from tests.support.experiments.chaos_evidence import EMPTY, passed_seed
from tests.support.experiments.in_process_campaign import InProcessCampaign

DATACENTER = """
datacenter: small
clusters: [{name: c}]
hosts: [{name: "cna-{:02d}", count: 3, sockets: 1, cores: 4, mhz: 2000, memory: 16GiB}]
vms: [{name: "web-{:02d}", count: 4, vcpus: 1, mhz: 1000, memory: 1GiB, boot: 2s,
       workload: {kind: constant, percent: 30}}]
"""

EXPERIMENT: dict[str, Any] = {
    "question": "Do web servers come back when a host dies?",
    "datacenter": "small.yaml",
    "settle": "2s",
    "duration": "20s",
    "clients": [{"vms": ["web-01", "web-02"], "every": "1s"}],
    "faults": [
        {"name": "plug", "kind": "host_crash", "at": "2s", "lasts": "6s",
         "targets": {"role": "host", "count": 1}}
    ],
    "hypotheses": [{"name": "all run", "that": "vms_running_share >= 100%"}],
    "expectations": ["lost_durable_entries == 0"],
}  # fmt: skip


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (tmp_path / "small.yaml").write_text(DATACENTER)
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.fixture
def here(monkeypatch: pytest.MonkeyPatch) -> None:
    """Have the seeds of an experiment run in this process."""
    monkeypatch.setattr(chaos_seeds, "Campaign", InProcessCampaign)


def written(folder: Path, name: str = "plug", **changes: Any) -> str:
    path = folder / f"{name}.yaml"
    path.write_text(yaml.safe_dump({**EXPERIMENT, **changes}), encoding="utf-8")
    return str(path)


def test_the_list_has_every_question(fusion: Fusion, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    lines = fusion("chaos", "list").out.splitlines()
    assert [line.split()[0] for line in lines if line[0] != " "] == experiments()
    assert max(map(len, lines)) <= 80
    assert sum(line.endswith("?") for line in lines) == len(experiments())
    found = fusion("chaos", "list", "--json").document["experiments"]
    assert [each["name"] for each in found] == experiments()


def test_a_dry_run_shows_whom_it_would_strike_and_touches_nothing(
    fusion: Fusion, folder: Path
) -> None:
    source = written(folder)
    said = fusion("chaos", "run", source, "--dry-run")
    assert said.code == 0
    assert "at 2s for 6s: host_crash on cna-01, chosen at random out of 3\n" in said.out
    assert "blast radius:\n  1 host: cna-01\n" in said.out
    assert (
        "  and up to 4 VMs, depending on which are running on these hosts at the time\n"
        "nothing was started" in said.out
    )
    document = fusion("chaos", "run", source, "--dry-run", "--json").document
    assert document["blast_radius"] == document["faults"][0]["targets"] == ["cna-01"]
    assert document["faults"][0]["candidates"] == ["cna-01", "cna-02", "cna-03"]
    assert document["may_be_carried"] == ["web-01", "web-02", "web-03", "web-04"]


def test_whom_a_dry_run_cannot_know_it_describes(fusion: Fusion, folder: Path) -> None:
    fault = {**EXPERIMENT["faults"][0], "targets": {"host_of": "web-02"}}
    said = fusion("chaos", "run", written(folder, faults=[fault]), "--dry-run")
    assert "host_crash on the host running web-02 at the time\n" in said.out
    assert "blast radius:\n  3 hosts: cna-01, cna-02, cna-03\n" in said.out


def test_a_dry_run_names_the_peers(fusion, folder):
    fault = {"kind": "partition", "targets": "cna-01", "peers": ["cna-02", "vrm"]}
    said = fusion("chaos", "run", written(folder, faults=[fault]), "--dry-run")
    assert "partition on cna-01 (peers cna-02, vrm)" in said.out


def test_a_run_is_judged_told_and_written_down(fusion: Fusion, folder: Path) -> None:
    report, junit = folder / "report", folder / "junit.xml"
    source = written(folder)
    said = fusion(
        "chaos", "run", source, "--seed", "3", "--report", str(report), "--junit", str(junit)
    )
    assert said.code == 0, said.out
    assert said.out.count("pass: ") == 2
    assert said.out.endswith("seed 3, demo timers; details: --verbose\n")
    assert f"fusion chaos run {source} --world simulated --seed 3" in junit.read_text()
    assert "<svg" in (report / "report.html").read_text()
    assert json.loads((report / "report.json").read_text())["seed"] == 3
    (suite,) = ElementTree.parse(junit).getroot()
    assert (suite.attrib["failures"], suite.attrib["errors"]) == ("0", "0")


@pytest.mark.parametrize(
    ("changes", "code", "word"),
    [
        ({"hypotheses": [{"that": "hosts_normal >= 3", "when": "continuous"}]}, 1, "fail"),
        ({"hypotheses": [{"that": "hosts_faulty >= 1"}]}, 3, "inconclusive"),
        ({"aborts": ["hosts_normal <= 2"]}, 4, "aborted"),
    ],
)
def test_exit_codes_tell_the_verdict(
    fusion: Fusion, folder: Path, changes: dict[str, Any], code: int, word: str
) -> None:
    said = fusion("chaos", "run", written(folder, **changes))
    assert (said.code, said.out.splitlines()[1].split(":")[0]) == (code, word)


def test_json_is_one_document(fusion: Fusion, folder: Path) -> None:
    document = fusion("chaos", "run", written(folder), "--json").document
    assert document["verdict"] == "pass"


@pytest.mark.usefixtures("here")
def test_many_seeds_are_distributions(fusion: Fusion, folder: Path) -> None:
    report, junit = folder / "report", folder / "junit.xml"
    arguments = ("--seeds", "1..3", "--jobs", "2")
    outputs = ("--report", str(report), "--junit", str(junit))
    said = fusion("chaos", "run", "--verbose", written(folder), *arguments, *outputs)
    assert said.code == 0, said.out
    assert "3 seeds; took " in said.out
    assert "3 pass" in said.out
    assert "rto_s " in said.out
    assert "longest_gap_s of web-*" in said.out
    assert (report / "report.html").exists()
    assert len(ElementTree.parse(junit).getroot()) == 3


@pytest.mark.usefixtures("here")
def test_the_worst_seed_decides(fusion: Fusion, folder: Path) -> None:
    never = written(folder, hypotheses=[{"that": "hosts_normal >= 3", "when": "continuous"}])
    said = fusion("chaos", "run", never, "--seeds", "1..2", "--jobs", "1")
    assert said.code == 1
    assert "seed 2 fail:" in said.out


def test_ctrl_c_tells_what_there_is_so_far(
    fusion: Fusion, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupted(
        loaded: Loaded, seeds: Sequence[int], *_: object, **options: object
    ) -> Iterator[SeedOutcome]:
        yield passed_seed(seeds[0], rto_s=9.0)

    monkeypatch.setattr(many_seeds, "run_seeds", interrupted)
    said = fusion("chaos", "run", "--verbose", written(folder), "--seeds", "1..5")
    assert said.code == 4
    assert "1 of 5 seeds, interrupted" in said.out
    assert "1 pass" in said.out
    assert "rto_s" in said.out


def test_many_seeds_that_take_long_say_why_once(
    fusion: Fusion, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    now_s = iter(range(10_000))

    def slow(
        loaded: Loaded, seeds: Sequence[int], *_: object, **options: object
    ) -> Iterator[SeedOutcome]:
        for seed in seeds:
            yield passed_seed(seed)

    monkeypatch.setattr(many_seeds, "run_seeds", slow)
    clock = SimpleNamespace(monotonic=lambda: float(next(now_s)))
    monkeypatch.setattr(many_seeds, "time", clock)
    said = fusion("chaos", "run", written(folder), "--seeds", "1..50", "--jobs", "2")
    assert said.err.count("3 hosts with a heartbeat every 1s and 2 clients") == 1
    assert said.err.count("to speed it up") == 1
    assert "to go: most of the time goes to 3 hosts" in said.err


@pytest.mark.parametrize("world", ["live", "simulated"])
def test_ctrl_c_before_anything_was_measured_is_told_in_a_line(
    fusion: Fusion, folder: Path, monkeypatch: pytest.MonkeyPatch, world: str
) -> None:
    def interrupted(*_: object, **__: object) -> Evidence:
        raise KeyboardInterrupt

    monkeypatch.setattr("cluster.cli.chaos.launch.check_launch", lambda *_: None)
    monkeypatch.setattr("cluster.cli.chaos.launch.carry_out_live", interrupted)
    monkeypatch.setattr("cluster.tools.chaos.simulated.simulated_experiment.carry_out", interrupted)
    said = fusion("chaos", "run", written(folder), "--world", world, "--report", "report")
    assert said.code == 4
    assert "\naborted: The run was interrupted before anything was measured.\n" in said.out
    assert "could not be measured" not in said.out
    assert "The run was interrupted" in (folder / "report" / "report.html").read_text()


@pytest.mark.parametrize(
    ("presses_at", "is_exact"), [(0, False), (1, False), (3, False), (30, False), (50, True)]
)
def test_an_interrupted_run_ends_soon_and_says_so(
    folder: Path, presses_at: int, is_exact: bool
) -> None:
    asked = 0

    def interrupted() -> bool:
        nonlocal asked
        asked += 1
        return asked > presses_at

    evidence = carry_out(replace(load(written(folder)), is_exact=is_exact), interrupted=interrupted)
    assert evidence.verdict.judgement is Judgement.ABORTED
    assert evidence.verdict.why.startswith("The run was interrupted")
    assert len([line for line in lines_of(evidence, EMPTY) if "could not be measured" in line]) == 0


@pytest.mark.parametrize("option", ["--report", "--junit"])
def test_where_nothing_can_be_written_nothing_is_begun(
    fusion: Fusion, folder: Path, option: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        "cluster.cli.chaos.single_run.run_one", lambda *_, **__: pytest.fail("begun")
    )
    said = fusion("chaos", "run", written(folder), option, "small.yaml/here")
    assert (said.code, said.out) == (2, "")
    assert f"{option}: small.yaml" in said.err
    assert "cannot be created" in said.err


def test_folders_for_results_are_made(fusion: Fusion, folder: Path) -> None:
    junit = folder / "new" / "junit.xml"
    assert fusion("chaos", "run", written(folder), "--junit", str(junit)).code == 0
    assert junit.exists()


def test_a_fault_that_a_world_does_not_have_is_refused_by_a_dry_run(
    fusion: Fusion, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FUSION_HOME", str(folder / "home"))
    monkeypatch.delenv("RAY_ADDRESS", raising=False)
    fault = {**EXPERIMENT["faults"][0], "kind": "node_loss"}
    source = written(folder, faults=[fault])
    for world, why in (("simulated", "set hosts_per_process"), ("live", "has only one Ray node")):
        said = fusion("chaos", "run", source, "--dry-run", "--world", world)
        assert (said.code, said.out) == (2, "")
        assert why in said.err


@pytest.mark.usefixtures("here")
def test_experiments_are_compared_seed_by_seed(
    fusion: Fusion, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    found: dict[str, list[SeedOutcome]] = {}

    def tried_once(loaded: Loaded, *how: Any, **options: Any) -> Iterator[SeedOutcome]:
        """What is told as JSON is told as text again."""
        if loaded.source not in found:
            found[loaded.source] = list(chaos_seeds.run_seeds(loaded, *how, **options))
        yield from found[loaded.source]

    monkeypatch.setattr(many_seeds, "run_seeds", tried_once)
    both = {**EXPERIMENT["faults"][0], "targets": {"role": "host", "count": 2}}
    one, two = written(folder, "one"), written(folder, "two", faults=[both])
    said = fusion("chaos", "compare", one, two, "--seeds", "1..2", "--jobs", "1", "--json")
    assert said.code == 0, said.out
    assert [each["name"] for each in said.document["trials"]] == ["one", "two"]
    (errors,) = (each for each in said.document["differences"] if each["key"] == "errors")
    assert errors["seeds"] == [1, 2]
    assert (errors["base"], errors["other"]) == ("one", "two")
    lines = fusion("chaos", "compare", one, two, "--seeds", "1..2", "--jobs", "1").out.splitlines()
    assert next(line for line in lines if "mean of" in line).split() == ["mean", "of", "one", "two"]
    (down,) = (line.split() for line in lines if line.startswith("  failovers "))
    means = [float(each) for each in down[1:] if "(" not in each]
    assert means[0] < means[1]
    assert any(line.startswith("  always 0: lost_entries, lost_durable_entries,") for line in lines)


@pytest.mark.usefixtures("here")
def test_the_same_load_is_compared_with_and_without_drs(fusion: Fusion, folder: Path) -> None:
    (folder / "small.yaml").write_text(
        DATACENTER.replace("boot: 2s", "boot: 2s, initial_host: cna-01")
    )
    source = written(
        folder,
        clusters=[{"name": "c", "drs": {"interval": "1m"}}],
        duration="60s",
        faults=[],
        orders=[{"at": "50s", "migrate": "web-01"}],
    )
    options = ("--drs", "off,automatic", "--seeds", "1..1")
    said = fusion("chaos", "compare", source, *options, "--json")
    assert said.code == 0, said.out
    off, on = said.document["trials"]
    assert (off["name"], on["name"]) == ("--drs off", "--drs automatic")
    moved = {
        each["other"]: each["mean"]
        for each in said.document["differences"]
        if each["key"] == "migrations_moved"
    }
    assert moved["--drs automatic"] >= 1
    assert said.document["command"] == shlex.join(["fusion", "chaos", "compare", source, *options])
    alone = fusion("chaos", "run", source, "--drs", "off", "--json")
    assert "--drs off" in alone.document["command"]


def test_what_is_drawn_at_random_can_be_run_again(fusion: Fusion, folder: Path) -> None:
    drawn = ("chaos", "random", "small.yaml", "--for", "60s", "--every", "8s", "--seed", "4")
    said = fusion(*drawn, "--json")
    assert said.code == 0, said.out + said.err
    assert "random-4.yaml" in said.err
    again = fusion("chaos", "run", str(folder / "random-4.yaml"), "--json")
    assert again.document["digest"] == said.document["digest"]
    kinds = {fault["kind"] for fault in said.document["run"]["faults"]}
    assert len(kinds) > 1
    refused = fusion(*drawn)
    assert (refused.code, refused.out) == (2, "")
    assert "random-4.yaml: already exists; choose another file" in refused.err


@pytest.mark.parametrize(("ha", "when"), [("true", "edge"), ("false", "start")])
def test_nobody_waits_for_vms_that_nobody_restarts(
    fusion: Fusion, folder: Path, ha: str, when: str
) -> None:
    (folder / "small.yaml").write_text(DATACENTER.replace("boot: 2s", f"boot: 2s, ha: {ha}"))
    drawn = ("chaos", "random", "small.yaml", "--for", "1m", "--every", "9s", "--dry-run")
    assert fusion(*drawn).code == 0
    (all_run, _) = yaml.safe_load((folder / "random-1.yaml").read_text())["hypotheses"]
    assert all_run["when"] == when


def test_no_fault_is_drawn_for_the_guest_of_a_vm_that_nobody_starts(
    fusion: Fusion, folder: Path
) -> None:
    (folder / "small.yaml").write_text(DATACENTER.replace("boot: 2s", "boot: 2s, start: false"))
    drawn = ("chaos", "random", "small.yaml", "--for", "10m", "--every", "5s", "--dry-run")
    assert fusion(*drawn).code == 0
    faults = yaml.safe_load((folder / "random-1.yaml").read_text())["faults"]
    assert len(faults) > 10
    assert not [fault for fault in faults if "web" in str(fault["targets"])]


@pytest.mark.seeds(*range(10))
def test_what_is_drawn_is_always_valid(fusion: Fusion, folder: Path, seed: int) -> None:
    arguments = ("--for", "10m", "--every", "5s", "--seed", str(seed), "--dry-run")
    said = fusion("chaos", "random", "small.yaml", *arguments)
    assert said.code == 0, said.err


@pytest.mark.parametrize(("lasts", "every"), [("60s", "20s"), ("60s", "59s"), ("1s", "900ms")])
def test_each_seed_draws_a_fault_that_fits_into_a_short_experiment(
    fusion: Fusion, folder: Path, lasts: str, every: str
) -> None:
    for seed in range(8):
        arguments = ("--for", lasts, "--every", every, "--seed", str(seed), "--dry-run")
        said = fusion("chaos", "random", "small.yaml", *arguments)
        assert said.code == 0, said.err
        assert yaml.safe_load((folder / f"random-{seed}.yaml").read_text())["faults"]


def test_each_option_of_experiments_is_refused_for_a_running_datacenter(
    fusion: Fusion, folder: Path
) -> None:
    command = whole_command().commands["chaos"].commands["random"]
    options = {it.opts[0]: it for it in command.params if it.opts[0].startswith("--")}
    for name in sorted(options.keys() - {"--datacenter", "--every", "--for", "--seed", "--json"}):
        value = [] if options[name].is_flag else ["simulated" if name == "--world" else "0"]
        said = fusion("chaos", "random", "-d", "small", "--every", "9s", name, *value)
        assert (said.code, f"{name}: only applies to experiments" in said.err) == (2, True), (
            said.err
        )


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (["run", "nothing-dies"], "'nothing-dies' is neither a file nor a packaged experiment"),
        (["run", "a-noisy-neighbour", "--seeds", "5..1"], "--seeds: 5..1 is backwards"),
        (["run", "a-noisy-neighbour", "--seeds", "1..2", "--seed", "1"], "can't be used together"),
        (
            ["run", "a-noisy-neighbour", "--seeds", "1..2", "--world", "live"],
            "can't be used together",
        ),
        (["run", "a-noisy-neighbour", "--netns"], "--netns: requires --world live"),
        (["run", "a-noisy-neighbour", "--speed", "2"], "--speed: requires --world live"),
        (
            ["run", "a-noisy-neighbour", "--world", "live", "--speed", "0"],
            "speed: 0 is not valid",
        ),
        (
            ["run", "small.yaml"],
            "small.yaml is a datacenter file; refer to it from an experiment with",
        ),
        (
            ["run", "a-noisy-neighbour", "--jobs", "2"],
            "--jobs: requires --seeds A..B or --remedies",
        ),
        (["compare", "a-noisy-neighbour"], "compare: nothing to compare with"),
        (["compare", "a-noisy-neighbour", "--drs", "off"], "such as --drs off,automatic"),
        (
            ["compare", "a-noisy-neighbour", "--drs", "off,"],
            "--drs: unknown value ''; use off, man",
        ),
        (["run", "a-noisy-neighbour", "--drs", "no"], "--drs: unknown value 'no'; use off, manual"),
        (
            ["run", "a-noisy-neighbour", "--drs", "off", "--world", "live"],
            "--drs: only available in the sim",
        ),
        (
            ["random", "--for", "10s", "--every", "30s"],
            "--every: must be greater than 0 and shorter than --for",
        ),
        (
            ["random", "--for", "999ms", "--every", "1ms"],
            "--for: an experiment must last at least 1s",
        ),
        (["random", "--every", "9s"], "--for: an experiment needs a duration"),
        (["random", "-d", "small", "--every", "999ms"], "--every: must be at least 1s"),
        (["random", "-d", "small", "--every", "9s", "--for", "9s"], "and shorter than --for"),
        (["random", "-d", "small", "--every", "1s"], "running"),
        (
            ["random", "small.yaml", "-d", "small", "--every", "9s"],
            "FILE: only applies to experiments",
        ),
        (["random", "--for", "1m", "--every", "9s", "--netns"], "requires --world live"),
    ],
)
def test_bad_input_is_refused(
    fusion: Fusion, folder: Path, arguments: list[str], sentence: str
) -> None:
    said = fusion("chaos", *arguments)
    assert (said.code, said.out) == (2, "")
    assert sentence in said.err
    assert sorted(path.name for path in folder.iterdir()) == ["small.yaml"]


@pytest.mark.parametrize(
    ("words", "message"),
    [("", "--datacenter: requires --world live"), ("--world live", "lab is not running")],
)
def test_a_named_datacenter_has_to_run(fusion, monkeypatch, tmp_path, words, message):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    said = fusion("chaos", "run", "one-host-of-eight-dies", "-d", "lab", *words.split())
    assert (said.code, message in said.err) == (2, True), said.err
