"""An error of the machine never has the exit code of the verdict "fail"."""

import errno
import sys

import pytest

from cluster.cli import entry
from cluster.cli.sim.single_run import code_of_failures
from cluster.cli.terminal import running
from cluster.simulated.runs.campaign import lost_run
from cluster.simulated.runs.failure import failure_of
from fusion.errors import FusionError, InvalidInput

READ_ONLY = OSError(errno.EROFS, "Read-only file system", "/some/folder")


def raised_from(error, cause):
    error.__cause__ = cause
    return error


def code_of(line, error):
    def command():
        raise error

    return running.run(command, line.split())


@pytest.mark.parametrize(
    "line",
    [
        "chaos run a",
        "chaos survey a",
        "sim a",
        "study a",
        "replay a",
        "task watch a",
        "observe a --exit",
    ],
)
@pytest.mark.parametrize(
    ("error", "words"),
    [
        (READ_ONLY, "Read-only file system: '/some/folder'"),
        (ExceptionGroup("tasks", [READ_ONLY]), "/some/folder"),
        (raised_from(FusionError("no store"), READ_ONLY), "no store"),
        (MemoryError(), "out of memory"),
        (KeyError("x"), "a bug in fusion"),
    ],
)
def test_an_error_leaves_no_verdict(line, error, words, capsys):
    assert code_of(line, error) == 4
    assert words in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    ("line", "error", "code"),
    [
        ("chaos run a", FusionError("the launcher has ended"), 4),
        ("chaos run a", raised_from(InvalidInput("a: no such file"), READ_ONLY), 2),
        ("task wait a", FusionError("it failed"), 1),
        ("chaos heal", READ_ONLY, 1),
        ("vm start a", READ_ONLY, 1),
    ],
)
def test_foreseen_errors_and_other_commands(line, error, code):
    assert code_of(line, error) == code


def test_one_of_several_experiments_is_aborted_by_the_machine(fusion, monkeypatch):
    def run_one(*_, **__):
        raise READ_ONLY

    monkeypatch.setattr("cluster.cli.chaos.single_run.run_one", run_one)
    said = fusion("chaos", "run", "one-host-of-eight-dies", "one-host-is-isolated", "--json")
    assert said.code == 4
    assert {(it["verdict"], it["exit_code"]) for it in said.document["files"]} == {("error", 4)}


def test_an_error_during_the_imports_leaves_no_verdict(monkeypatch):
    def run():
        raise READ_ONLY

    monkeypatch.setattr(entry, "_run", run)
    monkeypatch.setattr(sys, "argv", ["fusion", "chaos", "run", "a"])
    with pytest.raises(SystemExit) as ended:
        entry.main()
    assert ended.value.code == 4


@pytest.mark.parametrize(
    ("errors", "code"),
    [([MemoryError()], 4), ([KeyError()], 1), ([TimeoutError()], 1), ([READ_ONLY, KeyError()], 1)],
)
def test_a_simulation_fails_only_by_a_defect(errors, code):
    assert code_of_failures([lost_run(1, failure_of(each, 0.0)) for each in errors]) == code
