"""``example``: its list, and the files beside a copy."""

from __future__ import annotations

import json
import re
from pathlib import Path

from tests.support.commands.cli_output import Fusion


def test_the_list_begins_with_the_tutorial_and_hides_stress_tests(fusion: Fusion) -> None:
    usual, everything = fusion("example").out, fusion("example", "--all").out
    headings = re.findall(r"^(\w.*):$", usual, re.MULTILINE)
    assert headings[:4] == ["Tutorial", "Datacenters", "Experiments", "Placement policies"]
    names, all_names = ({*re.findall(r"^  (\S+)", it, re.MULTILINE)} for it in (usual, everything))
    hidden = {"everything", "images", "memory", "pairs", "seeds", "storage-seeds", "vrm-seeds"}
    assert all_names - names == hidden
    listed = json.loads(fusion("example", "--json").out)["examples"]
    assert {each["name"] for each in listed} == all_names


def test_a_copy_names_the_schema_beside_it(fusion: Fusion, tmp_path: Path) -> None:
    for name, kind in (("shop", "datacenter"), ("database-host-dies", "experiment")):
        assert fusion("example", name, str(tmp_path)).code == 0
        file = tmp_path / f"{name}.yaml"
        assert file.read_text("utf-8").startswith(
            f"# yaml-language-server: $schema={kind}.schema.json\n"
        )
        assert (tmp_path / f"{kind}.schema.json").read_text() == fusion("schema", kind).out
        assert fusion("validate", str(file)).code == 0
    assert fusion("example", "demo", str(tmp_path)).err == ""


def test_another_schema_is_kept(fusion: Fusion, tmp_path: Path) -> None:
    (tmp_path / "datacenter.schema.json").write_text("mine")
    said = fusion("example", "demo", str(tmp_path))
    assert said.code == 0
    assert "already exists with different content and was not overwritten" in said.err
    assert (tmp_path / "datacenter.schema.json").read_text() == "mine"


def test_a_program_comes_with_the_files_that_it_needs(fusion: Fusion, tmp_path: Path) -> None:
    assert fusion("example", "consolidator", str(tmp_path)).code == 0
    assert fusion("example", "train.py", str(tmp_path)).code == 0
    names = {file.name for file in tmp_path.iterdir()}
    assert names == {"consolidator.npz", "consolidator.py", "train.py", "training.yaml"}
