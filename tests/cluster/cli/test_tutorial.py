"""The tutorial and its files say the same, and the answers are those that it shows."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.support.cli_output import Fusion

ROOT = Path(__file__).parents[3]
PAGE = (ROOT / "docs" / "start/tutorial.md").read_text(encoding="utf-8")
FILES = ("shop.yaml", "database-host-dies.yaml")


@pytest.fixture
def folder(fusion: Fusion, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    for name in FILES:
        assert fusion("example", name).code == 0
    return tmp_path


def test_the_page_has_its_files(folder: Path) -> None:
    blocks = re.findall(r"```yaml\n(.*?)```", PAGE, re.DOTALL)
    texts = [(folder / name).read_text(encoding="utf-8") for name in FILES]
    assert [text.partition("\n")[2] for text in texts] == blocks


def test_the_database_fails_for_long_unless_it_has_a_standby(folder: Path, fusion: Fusion) -> None:
    run = ("chaos", "run", "database-host-dies.yaml")
    assert fusion(*run).code == 1
    shop = folder / "shop.yaml"
    removed, added = re.findall(r"^[-+](  - \{name: db.*\n)", PAGE, re.MULTILINE)
    text = shop.read_text(encoding="utf-8").replace(removed, added)
    rules = "".join(re.findall(r"^\+(clusters:\n| .*(?:shop|rules:|keep-apart.*)\n)", PAGE, re.M))
    shop.write_text(text + rules.replace("\n+", "\n"), encoding="utf-8")
    assert "keep-apart" in shop.read_text(encoding="utf-8")
    said = fusion(*run)
    assert said.code == 0, said.out
    said = fusion("study", "shop.yaml", "--lose", "rack:a")
    assert said.out in PAGE
