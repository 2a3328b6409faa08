"""Files in which the folder of a real program would be separated from its volume."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from fusion.errors import FusionError


@pytest.mark.parametrize(
    ("keys", "sentence"),
    [
        (
            {"second_site": {"name": "lyon"}, "site_groups": [{"name": "all", "vms": "db-*"}]},
            "site_groups[0].vms: VM db-1 has a real program, so it can't be copied",
        ),
        (
            {"guest_clusters": [{"name": "pair", "vms": "db-{}"}]},
            "guest_clusters[0].vms: VM db-1 has a real program, so it cannot have a shared volume",
        ),
    ],
)
def test_they_are_refused(tmp_path: Path, keys: dict[str, object], sentence: str) -> None:
    vm = {"vcpus": 1, "mhz": 1000, "memory": "1GiB", "program": {"run": ["true"]}}
    hosts = [{"name": "cna-{}", "count": 2, "cores": 8, "mhz": 2400, "memory": "64GiB"}]
    tree = {"datacenter": "paris", "hosts": hosts, "vms": [{"name": "db-{}", "count": 2, **vm}]}
    (file := tmp_path / "paris.yaml").write_text(json.dumps(tree | keys))
    with pytest.raises(FusionError) as refusal:
        load(str(file))
    assert sentence in str(refusal.value)
