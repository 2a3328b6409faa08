"""Commands of the documentation can be carried out."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

import pytest

from cluster.cli.study import command
from cluster.cli.study.arguments import StudyArguments
from cluster.cli.study.comparing import chosen_variants
from cluster.files.datacenter import scenarios
from cluster.studies.answers import QUESTIONS
from tests.support.commands.cli_output import Fusion

DOCS = Path(__file__).parents[3] / "docs"
WRITTEN = sorted(
    {
        line.strip()
        for page in DOCS.rglob("*.md")
        if page.parent.name != "cli"  # its lines have placeholders
        for line in page.read_text(encoding="utf-8").splitlines()
        if line.strip().startswith("fusion study ")
    }
)


@pytest.mark.parametrize("line", WRITTEN)
def test_commands_in_the_documentation(
    line: str, tmp_path: Path, fusion: Fusion, monkeypatch: pytest.MonkeyPatch
) -> None:
    read: list[StudyArguments] = []
    monkeypatch.setattr(command, "carry_out", read.append)
    monkeypatch.chdir(tmp_path)
    for name in re.findall(r"(\w+\.py):", line):
        assert fusion("example", name).code == 0
    assert fusion(*shlex.split(line, comments=True)[1:]).code == 0
    (arguments,) = read
    assert arguments.source in scenarios() or arguments.source.endswith(".yaml")
    assert set(arguments.question) <= set(QUESTIONS)
    assert chosen_variants(arguments)


def test_letter_case_of_names_does_not_matter(
    fusion: Fusion, monkeypatch: pytest.MonkeyPatch
) -> None:
    read: list[StudyArguments] = []
    monkeypatch.setattr(command, "carry_out", read.append)
    written = ("--question=Headroom ", "--policy=THR-MMT", "--policy=Own.py:Best")
    assert fusion("study", "demo", *written, "--rules=CloudSim").code == 0
    (arguments,) = read
    assert arguments.question == ("headroom",)
    assert arguments.policy == ("thr-mmt", "Own.py:Best")
    assert arguments.rules == "cloudsim"


def test_a_study_of_centuries_is_refused_at_once(fusion: Fusion) -> None:
    ended = fusion("study", "demo", "--for", "99999999d")
    assert (ended.code, "is too long; the maximum is 3650d" in ended.err) == (2, True)


def test_a_workbook_is_to_be_imported_first(tmp_path: Path, fusion: Fusion) -> None:
    book = tmp_path / "our estate.xlsx"
    book.write_bytes(b"PK\x03\x04\0\0\0")
    ended = fusion("study", str(book))
    assert ended.code == 2
    assert f"convert it to a datacenter file first: fusion import '{book}' 'our estate.yaml'" in (
        " ".join(ended.err.split())
    )


@pytest.mark.parametrize("exists", [False, True])
def test_an_interrupted_study_leaves_no_new_folder(
    tmp_path: Path, fusion: Fusion, monkeypatch: pytest.MonkeyPatch, exists: bool
) -> None:
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("cluster.cli.study.comparing.estate_of_file", interrupt)
    folder = tmp_path / "out"
    if exists:
        folder.mkdir()
    assert fusion("study", "demo", "--report", str(folder)).code == 130
    assert folder.exists() is exists
