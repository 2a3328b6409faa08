"""A guest that was frozen without storage answers as soon as it runs again."""

import pytest

from cluster import Datacenter

SOURCE = {
    "datacenter": "small",
    "hosts": [{"name": "h1", "cores": 8, "memory": "64GiB"}],
    "vms": [{"name": "db-{}", "count": 4, "vcpus": 1, "memory": "1GiB"}],
    "clients": [{"vms": "all", "every": "500ms", "durability": "disk"}],
    "storage": {"lease": "15s", "renewal": "5s"},
}


@pytest.mark.parametrize("lasts_s", [41.0, 42.0, 43.0])
def test_a_resumed_guest_writes_at_once(lasts_s):
    with Datacenter.simulate(SOURCE) as dc:
        dc.run(5.0)
        dc.fault("partition", "h1", planes="storage", duration=lasts_s)
        dc.run(lasts_s + 8.0)
        resumed = [event for event in dc.events if event.kind == "vm.resumed"]
        gaps_s = [client.longest_gap_s for client in dc.clients]

    assert len(resumed) == 4
    # One interval of the client on each side of the fault.
    assert gaps_s == pytest.approx([lasts_s + 0.5] * 4, abs=0.55)
