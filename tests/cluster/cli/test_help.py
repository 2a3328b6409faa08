"""The help of all commands, and its groups."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

import pytest

from cluster.cli.help_groups import COMMAND_GROUPS, OPTION_GROUPS
from cluster.cli.main import run, whole_command
from cluster.cli.subcommands import COMMANDS
from cluster.cli.terminal import running
from tests.support.commands.cli_output import Fusion


def _all(command: Any, path: str = "fusion") -> Iterator[tuple[str, Any]]:
    yield path, command
    for name, each in getattr(command, "commands", {}).items():
        yield from _all(each, f"{path} {name}")


@pytest.fixture(scope="module")
def commands() -> dict[str, Any]:
    return dict(_all(whole_command()))


def test_every_command_and_parameter_has_a_help_text(commands: dict[str, Any]) -> None:
    for path, command in commands.items():
        assert command.help, path
        assert [each.name for each in command.params if not (each.help or each.hidden)] == [], path


def test_groups_have_exactly_the_commands_that_exist(commands: dict[str, Any]) -> None:
    for path, groups in COMMAND_GROUPS.items():
        assert sorted(" ".join(groups.values()).split()) == sorted(commands[path].commands), path


def test_groups_name_only_options_that_exist(commands: dict[str, Any]) -> None:
    for path, groups in OPTION_GROUPS.items():
        sharing = [commands[other] for other in OPTION_GROUPS if OPTION_GROUPS[other] is groups]
        known = {each.opts[0] for command in sharing for each in command.params}
        assert set(" ".join(groups.values()).split()) <= known, path


@pytest.mark.parametrize("columns", ["80", "120"])
def test_the_help_fits_on_a_screen_and_names_every_command(fusion, monkeypatch, columns):
    monkeypatch.setenv("COLUMNS", columns)
    text = fusion("--help").out
    assert len(text.splitlines()) <= 40
    assert re.findall(r"'fusion (\w+)", text) == ["demo", "up"]
    described = re.findall(r"│ ([a-z]+)  ", text)
    assert (described[:2], len(described)) == (["demo", "up"], 14)
    named = " ".join(re.findall(r": (.*)", text.rpartition("╯")[2])).split()
    assert sorted([*described, *named]) == sorted(whole_command().commands)


@pytest.mark.parametrize(
    "words",
    [
        "--help",
        "",
        "-h status",
        "stats",
        "vmotion",
        "--json status",
        "-- vm lst",
        "vm --json list",
        "vm web-01",
    ],
)
def test_listed_commands_give_the_same_texts_as_imported_ones(
    words: str, capsys: pytest.CaptureFixture[str]
) -> None:
    expected = running.run(whole_command, words.split()), capsys.readouterr()
    assert (run(words.split()), capsys.readouterr()) == expected


@pytest.mark.parametrize("name", COMMANDS)
def test_groups_and_their_parts_have_the_help_of_the_whole_command(
    name: str, commands: dict[str, Any], capsys: pytest.CaptureFixture[str]
) -> None:
    inner = list(getattr(commands[f"fusion {name}"], "commands", ()))
    cases = [[name, "--help"], [name, "lst"]] if inner else []
    if len(COMMANDS[name]) > 1:
        cases += [[name], *([name, each, "--help"] for each in inner)]
    for words in cases:
        if words != ["observe", "lst"]:  # there, the word names a datacenter
            expected = running.run(whole_command, words), capsys.readouterr()
            assert (run(words), capsys.readouterr()) == expected


@pytest.mark.parametrize(
    ("words", "arguments"), [("vm stop", "VM..."), ("vm show", "VM"), ("console", "[NAME|DIR]...")]
)
def test_the_help_labels_arguments_as_the_manual_does_and_gives_flags_no_value(
    fusion: Fusion, words: str, arguments: str
) -> None:
    shown = fusion(*words.split(), "--help").out
    assert f"Usage: fusion {words} [OPTIONS] {arguments} " in shown
    assert "<bool>" not in shown
