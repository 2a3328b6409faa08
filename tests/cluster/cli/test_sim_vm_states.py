"""The summary of ``fusion sim`` counts a VM that does not run only if it should run."""

import json

import pytest

HOST = {"name": "h", "cores": 8, "memory": "16GiB", "dom0": "none"}


@pytest.mark.parametrize(
    ("second", "counts"), [({"memory": "1GiB", "start": False}, False), ({"memory": "12GiB"}, True)]
)
def test_a_stopped_vm_counts_only_if_it_should_run(fusion, tmp_path, second, counts):
    first = {"name": "a", "vcpus": 1, "memory": "12GiB", "boot": "0s"}
    file = tmp_path / "one.yaml"
    content = {"hosts": [HOST], "vms": [first, {"name": "b", "vcpus": 1, **second}]}
    file.write_text(json.dumps(content), encoding="utf-8")
    text = " ".join(fusion("sim", str(file), "--for", "5m").out.split())
    assert ("stopped 50" in text) == counts
    assert ("excludes VMs that are intentionally off" in text) != counts
