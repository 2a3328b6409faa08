"""The library warns once that it ignores the ``faults`` of a file."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.files.datacenter import load
from cluster.files.datacenter.ignored_faults import has_faults

FILE = {"datacenter": "class", "hosts": [{"name": "h1", "cores": 8, "memory": "64GiB"}]}
FAULTS = {"host_crash": {"after": "1m", "lasts": "30s"}}


@pytest.mark.parametrize(
    ("keys", "expected"), [({"faults": FAULTS}, [True]), ({"faults": {}}, []), ({}, [])]
)
def test_only_a_file_with_faults_gets_a_warning(
    keys: dict[str, object], expected: list[bool], caplog
) -> None:
    Datacenter.simulate(FILE | keys).close()
    assert ["ignores the file's 'faults'" in message for message in caplog.messages] == expected


def test_the_faults_of_a_second_site_count(tmp_path: Path) -> None:
    (tmp_path / "lyon.yaml").write_text(json.dumps(FILE | {"datacenter": "lyon", "faults": FAULTS}))
    (tmp_path / "class.yaml").write_text(json.dumps(FILE | {"second_site": {"file": "lyon.yaml"}}))
    assert has_faults(load(str(tmp_path / "class.yaml")))
