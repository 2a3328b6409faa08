"""Snapshots grow by what disk loads write, until their datastore is full."""

import json
from contextlib import contextmanager

import pytest

from cluster import Datacenter
from cluster.files.datacenter.loader import load
from fusion.units import GIB, MIB
from tests.support.experiments import lab_experiments as lab
from tests.support.worlds.simulations import simulate, violations, world_of

RATE = 10 * MIB
WRITER = lab.DB | {
    "disk": {"iops": 200, "rate": "20MiB/s", "reads": "50%"},
    "volumes": [{"size": "100GiB"}],
}


def keys(free_gib=1, *, standby=False, **vm):
    store = {"name": "ds", "capacity": "200GiB", "used": f"{200 - free_gib}GiB"}
    arrays = [{"name": "san", "datastores": [store], "standby": standby}]
    return {"storage": {"arrays": arrays}, "vms": [WRITER | vm]}


@contextmanager
def launched(folder, described):
    file = folder / "dc.yaml"
    file.write_text(json.dumps(lab.LAB | described))
    with simulate(load(str(file)), 1) as dc:
        yield dc
        assert violations(dc) == []


def free_bytes(dc):
    (use,) = world_of(dc).arrays["san"].facts.datastores()
    return use.capacity_bytes - use.allocated_bytes


def frozen_after_s(dc, since_s):
    return next(event.time_s for event in dc.events if event.kind == "vm.held") - since_s


def nothing(dc):
    pass


def migrate(dc):
    dc.vms["db"].migrate()


def restart_array(dc):
    with dc.fault("array_crash", "san"):
        dc.run(1)


@pytest.mark.parametrize(
    ("meanwhile", "standby"),
    [(nothing, False), (migrate, False), (restart_array, False), (restart_array, True)],
)
def test_the_datastore_is_full_at_the_calculated_instant(tmp_path, meanwhile, standby):
    with launched(tmp_path, keys(standby=standby)) as dc:
        dc.run(10)
        assert free_bytes(dc) == GIB
        snapshot = dc.vms["db"].snapshot("before")
        since_s = world_of(dc).loop.now_s
        dc.run(40)
        meanwhile(dc)
        dc.run(80)
        assert frozen_after_s(dc, since_s) == pytest.approx(GIB / RATE, rel=0.1)
        assert free_bytes(dc) == 0
        assert dc.vms["db"].state == "paused"
        snapshot.delete()
        dc.run(10)
        assert free_bytes(dc) == GIB
        assert dc.vms["db"].state == "running"


def test_skipped_time_and_the_time_before_a_resume_count(tmp_path):
    with launched(tmp_path, keys(60)) as dc:
        dc.vms["db"].snapshot("before")
        dc.run(2000, skip_quiet=True)
        restart_array(dc)
        dc.run(10)
        left_bytes = free_bytes(dc)
        assert 60 * GIB - left_bytes == pytest.approx(2010 * RATE, rel=0.01)
        dc.save_state(tmp_path / "saved")
    with Datacenter.simulate(tmp_path / "saved") as dc:
        since_s = dc.events.last(1)[0].time_s
        dc.run("1d", skip_quiet=True)
        assert frozen_after_s(dc, since_s) == pytest.approx(left_bytes / RATE, rel=0.01)


@pytest.mark.parametrize("thin", [True, False])
def test_each_snapshot_grows_to_the_size_of_its_volume(tmp_path, thin):
    with launched(tmp_path, keys(50, volumes=[{"size": "1GiB", "thin": thin}])) as dc:
        db = dc.vms["db"]
        before_bytes = free_bytes(dc)
        for name in ("first", "second"):
            db.snapshot(name)
            dc.run(300, skip_quiet=True)
        assert [each.stored_bytes for each in db.snapshots] == [GIB, GIB]
        assert free_bytes(dc) == before_bytes - 2 * GIB
        db.snapshots["second"].delete()
        assert free_bytes(dc) == before_bytes - GIB
        db.stop()
        db.snapshots["first"].restore()
        restart_array(dc)
        dc.run(20)
        assert free_bytes(dc) == before_bytes


def test_a_limit_slows_the_growth_and_a_stop_ends_it(tmp_path):
    with launched(tmp_path, keys(50)) as dc:
        (volume,) = dc.volumes
        volume.limit(write_iops=10)
        volume.snapshot("alone")
        dc.run(200, skip_quiet=True)
        dc.vms["db"].stop()
        dc.run(1000, skip_quiet=True)
        assert 50 * GIB - free_bytes(dc) == pytest.approx(200 * RATE / 10, rel=0.03)


@pytest.mark.parametrize(("tolerance_s", "expected"), [(1005, "fail"), (1045, "pass")])
def test_a_skip_ends_where_a_limit_is_passed(tmp_path, tolerance_s, expected):
    orders = [
        {"at": 1, "do": "vm snapshot create db before"},
        {"at": 3000, "do": "vm snapshot delete db before"},
    ]
    limit = {"that": "datastore_used_share <= 60%", "when": "continuous", "tolerance": tolerance_s}
    evidence = lab.simulate(tmp_path, keys(100), [], 3100, orders=orders, hypotheses=[limit])
    assert evidence.verdict.judgement == expected  # 20 GiB take 2,048 s, and the merge 75 s
    assert evidence.run.left_out.skips


@pytest.mark.parametrize(("duration", "expected"), [("6h", "pass"), ("8h", "fail")])
def test_a_forgotten_snapshot_is_judged_without_an_exact_run(tmp_path, duration, expected):
    described = keys(50, disk={"iops": 50, "rate": "2MiB/s", "reads": "0%"}) | lab.CLIENT
    orders = [{"at": 1, "do": "vm snapshot create db before"}]
    evidence = lab.simulate(
        tmp_path, described, [], duration, orders=orders, expectations=["errors <= 0"]
    )
    assert evidence.verdict.judgement == expected  # 50 GiB take 7.1 hours
