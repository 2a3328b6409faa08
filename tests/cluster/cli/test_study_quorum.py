"""A study says how many hosts stay on for quorum."""

import json

import pytest

from tests.support.experiments.lab_experiments import HOSTS, LAB


@pytest.mark.parametrize(("platform", "hosts_on"), [("proxmox", 4), ("none", 1)])
def test_a_study_names_the_hosts_that_quorum_keeps_on(tmp_path, fusion, platform, hosts_on):
    file = tmp_path / "dc.yaml"
    file.write_text(json.dumps(LAB | {"platform": platform, "hosts": [HOSTS | {"count": 5}]}))
    said = " ".join(fusion("study", str(file), "--policy", "thr-mmt", "--for", "1h").out.split())
    assert f"Hosts on {hosts_on}." in said
    assert ("at least 4 of 5 hosts stay on, because quorum" in said) == (platform == "proxmox")
