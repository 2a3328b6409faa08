"""The files and commands of docs/guides/leaving-vmware.md work as they are written."""

import re
import shlex
from pathlib import Path

import pytest

GUIDE = (Path(__file__).parents[2] / "docs/guides/leaving-vmware.md").read_text(encoding="utf-8")


@pytest.fixture
def designs(tmp_path, monkeypatch, fusion):
    monkeypatch.chdir(tmp_path)
    assert fusion("example", "pve.json").code == 0
    assert fusion("import", "pve.json", "estate.yaml").code == 0
    files = dict(re.findall(r"is `(\w+\.yaml)`.*?```yaml\n(.*?)```", GUIDE, re.S))
    for name, text in files.items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    return files


def test_the_comparison_has_a_column_for_each_design(designs, fusion):
    [command] = re.findall(r"^    fusion (chaos survey .*)$", GUIDE, re.M)
    answer = fusion(*shlex.split(command), "--json")
    assert answer.code == 0
    assert [each["name"] for each in answer.document["designs"]] == ["estate.yaml", *designs]
    assert Path("out/survey.html").exists()


@pytest.mark.parametrize("command", re.findall(r"`fusion (study ceph4\.yaml [^`]*)`", GUIDE))
def test_a_study_accepts_the_design(designs, fusion, command):
    assert fusion(*shlex.split(command)).code == 0


def test_one_line_changes_the_memory_rule(designs, fusion):
    [line] = re.findall(r"`(clusters: [^`]*)`", GUIDE)
    Path("ceph4.yaml").write_text(f"{designs['ceph4.yaml']}{line}\n", encoding="utf-8")
    answer = fusion("study", "ceph4.yaml")
    assert answer.code == 0
    assert "used memory counts" not in answer.out
    assert "used memory counts" in fusion("study", "zfs3.yaml").out


@pytest.mark.parametrize("words", ["leaving vmware", "target design"])
def test_the_search_finds_the_guide(fusion, words):
    assert fusion("docs", *words.split()).out.startswith("leaving-vmware\n")
