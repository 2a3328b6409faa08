"""``chaos inject --rack``, and the hosts that ``chaos heal`` does not bring back."""

import pytest

from cluster import Datacenter

HOST = {"count": 2, "cores": 8, "mhz": 2600, "memory": "64GiB"}
HOSTS = [HOST | {"name": f"{rack}{{}}", "rack": rack} for rack in "ab"]


@pytest.fixture
def dc(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    with Datacenter.simulate({"datacenter": "rooms", "hosts": HOSTS}, speed=1) as dc:
        dc.serve_commands()
        yield dc


def test_a_rack_has_its_present_hosts(dc, fusion):
    dc.hosts.add("a3", like="a1", rack="a")
    assert fusion("chaos", "inject", "host_crash", "--rack", "c").code == 2
    assert fusion("chaos", "inject", "vrm_crash", "--rack", "a").code == 2
    fusion("chaos", "inject", "vrm_crash")
    said = fusion("chaos", "inject", "host_crash", "--rack", "a", "--json")
    assert said.document["targets"] == ["a1", "a2", "a3"]
    said = fusion("chaos", "inject", "host_hang", "*2", "--rack", "b", "--json")
    assert said.document["targets"] == ["b2"]


def test_only_a_host_that_stays_dead_is_named(dc, fusion):
    dc.hosts["b2"].off()
    fusion("chaos", "inject", "power_off", "b1")
    assert "host on" not in fusion("chaos", "status").err
    fusion("host", "crash", "a1")
    for command in "status", "heal", "heal":
        assert "'fusion host on a1'" in fusion("chaos", command).err
    assert fusion("host", "on", "a1").code == 0
    assert "host on" not in fusion("chaos", "heal").err
