"""Commands as people type them who know other programs."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import a_run


@pytest.fixture(autouse=True)
def running(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    a_run("demo", 1, tmp_path / "run-1")


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("start", "'fusion up'"),
        ("stop demo", "'fusion down'"),
        ("vms", "'fusion vm list'"),
        ("ps", "'fusion status'"),
        ("vm ls", "'fusion vm list'"),
        ("vm info web-01", "'fusion vm show'"),
        ("vm rm web-01", "'fusion vm delete'"),
        ("vm strat web-01", "'fusion vm start'"),
        ("host drain cna-01", "'fusion host maintenance enter'"),
        ("host maintenance cna-01", "'fusion host maintenance enter cna-01'"),
        ("status demo", "'-d demo'"),
        ("status -d demmo", "demo"),
        ("vm create web-01 --cpu 2", "--vcpus"),
        ("vm create web-01 --ram 2GiB", "--memory"),
        ("sim demo --duration 1m", "--for"),
        ("sim demo -for 1m", "--for"),
        ("sim demo --FOR 1m", "--for"),
        ("VM list", "'fusion vm'"),
        ("storage", "'fusion datastore'"),
        ("create", "'fusion vm create'"),
        ("drs rule create web", "'fusion drs rule add'"),
        ("drs rule delete web", "'fusion drs rule remove'"),
        ("snapshot create web-01", "'fusion vm snapshot'"),
        ("vm snapshot web-01", "'fusion vm snapshot create web-01 NAME'"),
        ("vm console web-01", "'fusion vm show'"),
        ("vmotion web-01", "'fusion vm migrate'"),
        ("vm snapshot revert web-01 a", "'fusion vm snapshot restore'"),
        ("completion bash", "'fusion --install-completion'"),
        ("hsot list", "'fusion host'"),
        ("dsr", "'fusion drs'"),
        ("migrations", "'fusion migration'"),
        ("balancing", "'fusion drs'"),
        ("trace web-01 db", "'fusion net trace'"),
        ("heal", "'fusion chaos heal'"),
        ("net switch list", "'fusion net list'"),
        ("down --if-runing", "--if-running"),
        ("vm hibernate web-01 --wait", "--no-wait"),
    ],
)
def test_the_word_that_was_meant_is_named(fusion: Fusion, typed: str, meant: str) -> None:
    said = fusion(*typed.split())
    assert said.code == 2
    assert said.err.endswith(f"; did you mean {meant}?\n")


@pytest.mark.parametrize(
    ("words", "command"),
    [
        ("actor actors agents Ray grpc", "fusion host show HOST"),
        ("switch switches dvs vDS distributed_switch", "fusion net list"),
        ("fault-tolerance heartbeats standby", "fusion ft list"),
        ("pre-copy compression rounds", "fusion migration show"),
        ("metric metrics", "fusion docs metrics"),
        ("portgroup port-groups", "fusion net port-group"),
        ("ESXi", "fusion host"),
        ("svmotion", "fusion volume migrate"),
    ],
)
def test_the_name_of_a_feature_leads_to_it(fusion: Fusion, words: str, command: str) -> None:
    for word in words.split():
        said = fusion(word)
        assert said.code == 2
        assert f"'{command}'" in said.err, word


@pytest.mark.parametrize("typed", ["ft enable pay", "vm ft pay"])
def test_turning_on_ft_leads_to_vm_protect(fusion: Fusion, typed: str) -> None:
    assert "'fusion vm protect VM'" in fusion(*typed.split()).err


def test_a_word_that_only_resembles_a_command_leads_to_the_manual(fusion: Fusion) -> None:
    assert fusion("tenants").err.endswith("search the manual with 'fusion docs tenants'\n")


@pytest.mark.parametrize(
    "typed", ["vm list web-01", "status here", "vm frobnicate", "vm list -x", "events --since 1h"]
)
def test_without_an_idea_the_help_is_named(fusion: Fusion, typed: str) -> None:
    said = fusion(*typed.split())
    assert said.code == 2
    assert " --help'" in said.err
    assert "did you mean" not in said.err


@pytest.mark.parametrize(
    ("typed", "sentence"),
    [
        ("--json status", "--json must come after the command name"),
        ("vm -d demo list", "-d must come after the command name"),
        ("sim demo --for", "Option '--for' requires an argument\n"),
        ("sim demo --for 1m --seed one", "'one' is not a whole number"),
        ("sim demo --for 1m --seed -1", "-1 is too small; the minimum is 0"),
        ("up demo --speed 10x", "'10x' is not a number"),
        ("apply shop.yaml", "'fusion host add', 'fusion vm create' or 'fusion vm set'; or edit"),
        ("cluster add test", "edit the datacenter file, then run 'fusion down'"),
        ("traces out --count 0", "0 is out of range; must be between 1 and 100000"),
    ],
)
def test_what_is_wrong_is_said_in_plain_words(fusion: Fusion, typed: str, sentence: str) -> None:
    said = fusion(*typed.split())
    assert said.code == 2
    assert sentence in said.err


def test_help_is_a_command_too(fusion: Fusion) -> None:
    assert fusion("help", "vm", "list").out == fusion("vm", "list", "--help").out
    assert "Usage: fusion [OPTIONS]" in fusion("help").out


def test_all_three_kinds_of_logs_are_named(fusion: Fusion, tmp_path: Path) -> None:
    said = fusion("logs")
    assert said.code == 2
    assert "'fusion events'" in said.err
    assert "'fusion vm logs VM'" in said.err
    assert said.err.endswith(f" are in {tmp_path}/run-1/logs\n")
    a_run("other", 1, tmp_path / "run-2")
    assert fusion("logs").err.endswith(f" are in {tmp_path}/DATACENTER/run-*/logs\n")
