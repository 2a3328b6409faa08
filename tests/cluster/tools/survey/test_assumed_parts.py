"""Racks and arrays that a file only assumes."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster.files.datacenter import load
from cluster.tools.survey.analysis.assumed_parts import is_assumed
from cluster.tools.survey.analysis.failures import surveyed_failures


def hosts(*racks: str) -> list[dict[str, Any]]:
    """Return a host for each of ``racks``; an empty name leaves the key out."""
    return [
        {"name": f"h{number}", "cores": 8, "mhz": 2000, "memory": "64GiB"}
        | ({"rack": rack} if rack else {})
        for number, rack in enumerate(racks)
    ]


def arrays(*names: str, standby: bool = False) -> dict[str, Any]:
    listed = [
        {"name": it, "datastores": [{"name": f"on-{it}", "capacity": "1TiB"}]} for it in names
    ]
    return {"arrays": listed, "standby": standby}


@pytest.mark.parametrize(
    ("keys", "assumed"),
    [
        ({}, []),
        ({"hosts": hosts("", "")}, ["rack rack-1"]),
        ({"hosts": hosts("")}, []),
        ({"hosts": hosts("a", "a")}, []),
        ({"hosts": hosts("", "b")}, ["rack rack-1"]),
        ({"hosts": hosts("rack-1", "b")}, []),
        ({"hosts": hosts("", "b"), "unknown": {"rack": ["rack-1"]}}, ["rack rack-1"]),
        ({"hosts": hosts("", "rack-1", "b"), "unknown": {"rack": ["rack-1"]}}, []),
        ({"storage": {}}, ["array san-1"]),
        ({"storage": arrays("x", "y"), "unknown": {"array": ["y"]}}, ["array y"]),
        (
            {"storage": arrays("x", "y", standby=True), "unknown": {"array": ["y"]}},
            ["array node y-a", "array node y-b"],
        ),
    ],
)
def test_parts_are_assumed_if_the_file_marks_them_or_names_none(
    tmp_path: Path, keys: dict[str, Any], assumed: list[str]
) -> None:
    tree = {"datacenter": "dc", "hosts": hosts("a", "b"), "storage": arrays("san-1")} | keys
    file = tmp_path / "dc.yaml"
    file.write_text(yaml.safe_dump(tree), encoding="utf-8")
    datacenter = load(str(file))
    parts = dict.fromkeys(each.part for each in surveyed_failures(datacenter, is_quick=False))
    assert [str(part) for part in parts if is_assumed(datacenter, part)] == assumed
