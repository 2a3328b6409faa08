"""The state of a datacenter in a file, as programs write it."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter.loader import check_file
from cluster.files.datacenter.resolved import resolved_text
from cluster.files.datacenter.schema.mistakes import DatacenterFileError


@pytest.mark.parametrize("scenario", ["demo", "seeds"])
def test_a_written_state_is_read_back(scenario: str, tmp_path: Path) -> None:
    datacenter, file = load(scenario), tmp_path / "now.json"
    file.write_text(resolved_text(datacenter), encoding="utf-8")
    assert load(str(file)) == datacenter
    assert load(str(file), speed=2.0) == replace(datacenter, speed=2.0)
    assert load(str(file), replaced={"clients": []}) == replace(datacenter, clients=())


def test_studies_need_the_groups_of_a_file(tmp_path: Path) -> None:
    file = tmp_path / "now.json"
    file.write_text(resolved_text(load("demo")), encoding="utf-8")
    with pytest.raises(DatacenterFileError, match="specify the datacenter file instead"):
        check_file(str(file))


def test_other_changes_and_damage_are_refused(tmp_path: Path) -> None:
    file = tmp_path / "now.json"
    file.write_text(resolved_text(load("demo")), encoding="utf-8")
    with pytest.raises(DatacenterFileError, match=r"^hosts: .* can't be changed; remove this key"):
        load(str(file), replaced={"hosts": []})
    file.write_text(file.read_text(encoding="utf-8")[:-40], encoding="utf-8")
    with pytest.raises(DatacenterFileError, match=r"now\.json is damaged: "):
        load(str(file))
    file.write_text('{"resolved": {"name": "a", "hosts": 7}}', encoding="utf-8")
    with pytest.raises(
        DatacenterFileError, match=r"damaged: configuration\.hosts: expected a list"
    ):
        load(str(file))
