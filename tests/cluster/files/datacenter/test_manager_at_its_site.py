"""A VM of the VRM is never copied to the second site."""

import json

import pytest


@pytest.mark.parametrize(("copied", "code"), [("web-*", 0), ("web-*, vcenter", 2), ("*", 2)])
def test_only_a_group_with_the_manager_is_refused(fusion, tmp_path, copied, code):
    vm = {"vcpus": 2, "memory": "8GiB"}
    keys = {
        "hosts": [{"name": "h{}", "count": 3, "cores": 16, "memory": "256GiB"}],
        "vrm": {"vms": ["vcenter"]},
        "vms": [{"name": "vcenter", **vm}, {"name": "web-{}", "count": 2, **vm}],
        "second_site": {"name": "lyon"},
        "site_groups": [{"name": "shop", "vms": copied}],
    }
    file = tmp_path / "sites.yaml"
    file.write_text(json.dumps(keys), encoding="utf-8")
    answer = fusion("validate", str(file))
    assert answer.code == code
    assert ("vcenter must stay at its site" in answer.err) is bool(code)
