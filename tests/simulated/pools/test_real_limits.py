"""Ceph's full ratio and clean stops, and hosts that catch up."""

import pytest

from cluster.files.datacenter.loader import NO_FILE, load
from cluster.studies.storage_notes import full_pools
from tests.support.availability import cold_starts
from tests.support.storage.pools import crash, gaps, pool_file, pooled

SHOP = {"services": [{"name": "shop", "needs": [{"all": "db"}]}]}
LIMIT = "downtime_s of shop <= 1s"
DB = {"name": "db", "vcpus": 1, "memory": "1GiB", "initial_host": "h1"}
THICK = {"vms": [DB | {"volumes": [{"size": "1GiB", "thin": False}]}], **SHOP}
BUSY = {"vms": [DB | {"disk": {"iops": 1000}}], **SHOP}


@pytest.mark.parametrize(
    ("like", "percent", "state"), [("ceph", 94, "up"), ("ceph", 95, "down"), ("vsan", 99, "up")]
)
def test_ceph_stops_the_writes_of_thick_volumes_too(like, percent, state):
    with pooled(top=THICK, like=like) as dc:
        with dc.fault("full_datastore", "tank", percent=percent):
            dc.run(10)
            assert dc.services["shop"].state == state
        dc.run(10)
        assert dc.services["shop"].state == "up"


def test_a_pool_that_starts_too_full_is_announced_and_fails(tmp_path):
    file = pool_file(top=THICK, used="990GiB")
    (warning,) = full_pools(load(NO_FILE, replaced=file))
    assert "starts 97 % full" in warning
    faults = [{"kind": "host_crash", "at": 2, "targets": "h3"}]
    report = cold_starts.simulate(tmp_path, file, faults, 20, expectations=[LIMIT])
    assert report.verdict.judgement == "fail"


@pytest.mark.parametrize(("pool", "stall_s"), [({}, 1.2), ({"stall": 0}, 0), ({"like": "vsan"}, 0)])
def test_a_clean_stop_stalls_ceph_briefly(pool, stall_s):
    with pooled(
        top=THICK | {"clients": [{"vms": "db", "every": "20ms", "durability": "disk"}]}, **pool
    ) as dc:
        dc.hosts["h3"].off()
        dc.run(4)
        assert gaps(dc)["db"] == pytest.approx(stall_s, abs=0.1)


@pytest.mark.parametrize("skip_quiet", [False, True])
def test_a_second_loss_blocks_the_pool_until_the_first_host_has_caught_up(skip_quiet):
    with pooled(top=BUSY, rebuild_rate="1MiB/s", stall="2s") as dc:
        with dc.fault("host_crash", "h3"):
            dc.run(120, skip_quiet=skip_quiet)
        dc.run(10)
        assert dc.datastores["tank"].missing_hosts == ["h3"]
        crash(dc, "h2")
        dc.run(10)
        assert dc.datastores["tank"].condition == "blocked"
        dc.run(200, skip_quiet=skip_quiet)
        assert dc.datastores["tank"].missing_hosts == ["h2"]
        assert dc.services["shop"].state == "up"


def test_a_rolling_patch_waits_until_each_host_has_caught_up():
    lasted_s = []
    for rate in "1GiB/s", "1MiB/s":
        with pooled(top=BUSY, rebuild_rate=rate) as dc:
            began_s = dc.now
            dc.hosts.roll_maintenance(["h2", "h3"], work=30)
            lasted_s.append(dc.now - began_s)
            assert not list(dc.events.matching("datastore.blocked"))
    assert lasted_s[1] > lasted_s[0] + 10
