"""The spread of a forecast covers each VM's restart, at whichever instant the fault begins."""

import pytest

from cluster import Datacenter
from cluster.files.datacenter import load
from cluster.tools.fault_forecast.timing import PHASES, spread_s

FILE = {
    "hosts": [{"name": "cna-{}", "count": 4, "cores": 8, "mhz": 2600, "memory": "64GiB"}],
    "vms": [{"name": "web-{}", "count": 4, "vcpus": 1, "mhz": 2000, "memory": "2GiB"}],
}
#: Hosts renew their leases every 3 s.
DELAYS_S = (0.0, 0.75, 1.5, 2.25)


def restart_times_s(hosts, delay_s):
    with Datacenter.simulate(FILE) as dc:
        dc.run(10 + delay_s)
        for host in hosts:
            dc.hosts[host].crash()
        dc.run(30)
        return {each["vm_name"]: each["down_for_s"] for each in dc.failovers.to_dicts()}


@pytest.mark.parametrize(
    ("hosts", "expected_spread_s"),
    [(["cna-1"], 2.0), (["cna-1", "cna-2"], 3.0)],
    ids=["one", "two"],
)
def test_every_restart_is_within_the_spread(hosts, expected_spread_s):
    with Datacenter.simulate(FILE) as dc:
        dc.run(10)
        forecast = dc.forecast("host_crash", *hosts)
    expected_s = {each.vm: each.runs_after_s for each in forecast.vms}
    assert len(expected_s) == len(hosts)
    for delay_s in DELAYS_S:
        assert restart_times_s(hosts, delay_s) == pytest.approx(expected_s, abs=forecast.spread_s)
    assert forecast.spread_s == pytest.approx(expected_spread_s, abs=0.1)


@pytest.mark.parametrize("offset", [0.0, 0.1, 0.17, 0.3, 0.49, 0.9])
def test_the_spread_covers_any_phase_of_a_host(offset):
    datacenter = load("demo")
    earliest_s, latest_s = 10.0, 10.0 + datacenter.renewal_s
    tries = [{"web": latest_s - (phase + offset) % 1 * datacenter.renewal_s} for phase in PHASES]
    for reported in tries:
        farthest_s = max(reported["web"] - earliest_s, latest_s - reported["web"])
        assert farthest_s <= spread_s(reported, tries, datacenter) + 1e-9 <= farthest_s + 1.01


def test_a_note_names_the_vms_that_compete_for_the_last_room():
    hosts = [FILE["hosts"][0] | {"count": 3}]
    vm = {"vcpus": 1, "mhz": 2000, "memory": "40GiB"}
    vms = [vm | {"name": f"web-{n}", "initial_host": f"cna-{n}"} for n in (1, 2)]
    with Datacenter.simulate({"hosts": hosts, "vms": vms}) as dc:
        both, one = dc.forecast("host_crash", "cna-1", "cna-2"), dc.forecast("host_crash", "cna-1")
    assert both.notes == ["the exact time of the fault decides whether HA restarts web-1, web-2"]
    assert one.notes == []
