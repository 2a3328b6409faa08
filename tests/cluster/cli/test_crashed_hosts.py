"""``chaos inject --rack``, and crashed hosts in ``chaos status`` and ``chaos heal``."""

import pytest

from cluster import Datacenter

HOST = {"count": 2, "cores": 8, "mhz": 2600, "memory": "64GiB"}
HOSTS = [HOST | {"name": f"{rack}{{}}", "rack": rack} for rack in "ab"]


@pytest.fixture
def dc(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    with Datacenter.simulate({"datacenter": "rooms", "hosts": HOSTS}, speed=5) as dc:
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


def test_status_lists_the_crashed_host_that_heal_powers_on(dc, fusion):
    dc.hosts["b2"].off()
    fusion("chaos", "inject", "power_off", "b1")
    assert "crashed_hosts" not in fusion("chaos", "status", "--json").document
    fusion("host", "crash", "a1")
    assert fusion("chaos", "status", "--json").document["crashed_hosts"] == [{"name": "a1"}]
    assert "host_crash on a1" in fusion("chaos", "status").out
    healed = fusion("chaos", "heal", "--json").document
    assert [fault["targets"] for fault in healed["healed"]] == [["b1"], ["a1"]]
    assert healed["crashed_hosts"] == [{"name": "a1", "failure": ""}]
    assert fusion("chaos", "heal", "--json").document == {"healed": []}


def test_healing_one_fault_leaves_a_crashed_host_off(dc, fusion):
    fusion("host", "crash", "a1")
    fault = fusion("chaos", "inject", "power_off", "b1", "--json").document["id"]
    fusion("chaos", "heal", fault)
    (crash,) = fusion("chaos", "status", "--json").document["faults"]
    assert (crash["kind"], crash["targets"], crash["acting"]) == ("host_crash", ["a1"], True)
    assert fusion("chaos", "heal", crash["id"]).code == 0
    assert fusion("chaos", "status", "--json").document == {"faults": []}


def test_a_crashed_host_is_healed_while_time_is_paused(dc, fusion):
    fusion("time", "pause")
    fusion("host", "crash", "a1")
    fusion("time", "advance", "20s")
    healed = fusion("chaos", "heal", "--json").document
    assert healed["crashed_hosts"] == [{"name": "a1", "failure": ""}]


def test_heal_refuses_an_id_together_with_all(dc, fusion):
    fault = fusion("chaos", "inject", "power_off", "b1", "--json").document["id"]
    assert fusion("chaos", "heal", fault, "--all").code == 2
    assert len(fusion("chaos", "status", "--json").document["faults"]) == 1
