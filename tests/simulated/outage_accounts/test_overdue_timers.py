"""A timer that has run out without its effect no longer explains an outage."""

from cluster import Datacenter
from tests.support.availability.cold_starts import lasting_causes

PROTECTED_ON_A_POOL = {
    "clusters": [{"name": "main", "storage_fault": "restart"}],
    "hosts": [
        {"name": "h1", "rack": "r1", "cores": 16, "memory": "32GiB"},
        {"name": "h2", "rack": "r2", "cores": 16, "memory": "64GiB"},
        {"name": "h3", "rack": "r1", "cores": 16, "memory": "32GiB"},
    ],
    "vms": [
        {
            "name": "web",
            "vcpus": 1,
            "memory": "2GiB",
            "initial_host": "h3",
            "fault_tolerance": {"interval": "500ms", "timeout": "1500ms"},
        }
    ],
    "storage": {
        "pools": [
            {
                "name": "tank",
                "like": "ceph",
                "hosts": "h*",
                "disks": "1TiB",
                "copies": 2,
                "minimum": 1,
                "domain": "rack",
            }
        ]
    },
    "services": [{"name": "shop", "needs": [{"all": "web"}]}],
}


def test_a_standby_that_waits_for_a_stalled_pool_is_not_blamed_on_fencing():
    with Datacenter.simulate(PROTECTED_ON_A_POOL) as dc:
        dc.run("15s")
        dc.fault("partition", "h3", peers="h1", planes=["storage"])
        dc.run("8s")
        assert "fencing" in lasting_causes(dc)
        dc.run("14s")
        assert set(lasting_causes(dc)) == {"no-storage", "pool-stall"}
        dc.run("15s")
        assert dc.vms["web"].host == "h2"
        assert lasting_causes(dc) == []
