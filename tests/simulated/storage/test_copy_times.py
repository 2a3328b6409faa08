"""Clones, copies, templates, merges and first replicas take the time and space of their data."""

import pytest

from cluster import Datacenter
from fusion.units import GIB, MIB
from tests.support.availability.cold_starts import simulate
from tests.support.commands.exports import export

#: Time for the 8 GiB of ``db`` at 400 MiB/s.
COPY_S = 20.48

LOAD = {"iops": 100, "rate": "20MiB/s", "reads": "0%"}
HOSTS = [{"name": "h{}", "count": 2, "cores": 8, "memory": "32GiB"}]


def shared(used="8GiB", capacity="100GiB", platform="none", **db):
    store = {"name": "ds", "capacity": capacity} | ({} if used is None else {"used": used})
    return {
        "platform": platform,
        "hosts": HOSTS,
        "storage": {"arrays": [{"name": "san", "datastores": [store]}]},
        "vms": [{"name": "db", "vcpus": 1, "memory": "1GiB", "volumes": [{"size": "16GiB"}]} | db],
    }


def used_gib(dc):
    return sum(row["allocated_bytes"] for row in dc.datastores.to_dicts()) / GIB


def clone(dc):
    return dc.vms["db"].clone("copy", wait=False)


def copy_volume(dc):
    return dc.volumes.create("copy", source=dc.vms["db"], wait=False)


def create_template(dc):
    return dc.templates.create("gold", "db", wait=False)


def template_of_snapshot(dc):
    return dc.templates.create("gold", dc.vms["db"].snapshot("clean"), wait=False)


def lasted_s(dc, order):
    began_s = dc.now
    order().wait()
    return dc.now - began_s


def test_a_deleted_template_frees_its_space_also_after_a_vrm_restart():
    with Datacenter.simulate(shared(start=False)) as dc:
        dc.templates.create("gold", dc.vms["db"].snapshot("clean"))
        with dc.fault("array_crash", "san"):
            dc.templates["gold"].delete()
            with dc.fault("vrm_crash", "vrm"):
                dc.run(2)
        dc.run(60)
        assert used_gib(dc) == pytest.approx(8, abs=0.01)


COPIES = [clone, copy_volume, create_template, template_of_snapshot]


@pytest.mark.parametrize("copy", COPIES)
def test_a_copy_takes_time_and_space(copy):
    with Datacenter.simulate(shared()) as dc:
        assert lasted_s(dc, lambda: copy(dc)) == pytest.approx(COPY_S, abs=1)
        with dc.fault("array_crash", "san"):
            dc.run(1)
        dc.run(15)
        assert used_gib(dc) == pytest.approx(16, abs=0.01)


@pytest.mark.parametrize("copy", COPIES)
def test_a_copy_goes_on_after_a_restart_of_the_vrm(copy):
    with Datacenter.simulate(shared()) as dc:
        task = copy(dc)
        dc.run(15)
        with dc.fault("vrm_crash", "vrm"):
            dc.run(1)
        dc.run(15)
        assert task.status == "succeeded"
        assert used_gib(dc) == pytest.approx(16, abs=0.01)


@pytest.mark.parametrize("copy", COPIES)
@pytest.mark.parametrize("status", ["failed", "cancelled"])
def test_a_copy_that_is_given_up_leaves_nothing(copy, status):
    with Datacenter.simulate(shared(start=False)) as dc:
        task = copy(dc)
        dc.run(5)
        if status == "cancelled":
            task.cancel()
        else:
            with dc.fault("array_crash", "san"):
                dc.run(40)
        dc.run(15)
        assert task.status == status
        assert used_gib(dc) == 8


@pytest.mark.parametrize("copy", COPIES)
def test_a_copy_needs_room(copy):
    with Datacenter.simulate(shared(capacity="12GiB", start=False)) as dc:
        task = copy(dc)
        dc.run(5)
        assert (task.status, used_gib(dc)) == ("failed", 8)


def test_only_full_clones_of_a_template_are_copied():
    with Datacenter.simulate(shared(start=False)) as dc:
        template_of_snapshot(dc).wait()
        gold = dc.templates["gold"]
        assert lasted_s(dc, lambda: gold.deploy("desk", linked=True, wait=False)) < 1
        both_s = lasted_s(dc, lambda: gold.deploy("web", count=2, wait=False))
        assert both_s == pytest.approx(2 * COPY_S, abs=1)
        assert used_gib(dc) == 32
        dc.vms["desk"].delete()
        gold.delete()
        dc.run(5)
        assert used_gib(dc) == 24


@pytest.mark.real_defaults
@pytest.mark.parametrize(
    ("platform", "used", "is_assumed"),
    [("vsphere", None, True), ("vsphere", "0B", False), ("none", None, False)],
)
def test_a_volume_without_used_is_timed_as_half_full(tmp_path, platform, used, is_assumed):
    evidence = simulate(
        tmp_path,
        shared(used, platform=platform),
        [],
        40,
        orders=[{"at": 1, "do": "vm clone db copy"}],
        expectations=["orders_s <= 1m"],
        hypotheses=[{"that": "datastore_used_share <= 1%", "when": "continuous"}],
    )
    assert evidence.verdict.judgement == "pass"
    assert evidence.run.outcomes["orders_s"] == pytest.approx(COPY_S * is_assumed, abs=1.5)
    assert any("half full" in remark.text for remark in evidence.caveats) is is_assumed


@pytest.mark.parametrize("skip_quiet", [False, True])
def test_a_load_fills_a_thin_volume_and_then_its_datastore(skip_quiet):
    with Datacenter.simulate(shared(capacity="10GiB", disk=LOAD)) as dc:
        dc.run(80, skip_quiet=skip_quiet)
        assert dc.vms["db"].state == "running"
        dc.run(40, skip_quiet=skip_quiet)
        assert (dc.vms["db"].state, used_gib(dc)) == ("paused", 10)
        dc.datastores["ds"].expand(size="100GiB")
        dc.run(1000, skip_quiet=True)
        assert (dc.vms["db"].state, used_gib(dc)) == ("running", 16)


def test_a_merge_takes_the_time_of_the_growth_and_keeps_it_as_data():
    with Datacenter.simulate(shared("0B", disk=LOAD)) as dc:
        snapshot = dc.vms["db"].snapshot("before")
        dc.run(400, skip_quiet=True)
        dc.vms["db"].stop()
        before_gib = used_gib(dc)
        merge_s = lasted_s(dc, lambda: snapshot.delete(wait=False))
        assert merge_s == pytest.approx(20, abs=1)
        assert used_gib(dc) == before_gib
        copy_s = before_gib * GIB / (400 * MIB)
        assert lasted_s(dc, lambda: clone(dc)) == pytest.approx(copy_s, abs=1)


def test_only_local_replicas_of_the_file_are_complete_at_once():
    local = {"name": "zfs", "hosts": "h*", "capacity": "100GiB", "replication": "1m"}
    file = shared(volumes=[{"size": "16GiB", "datastore": "zfs.h1"}])
    file["storage"] = {"local": [local | {"hosts": "h1", "used": "8GiB"}, local | {"hosts": "h2"}]}
    with Datacenter.simulate(file) as dc:
        dc.run(5)
        assert used_gib(dc) == pytest.approx(16, abs=0.01)
        dc.vms["db"].clone("copy", datastore="zfs.h1")
        dc.run(COPY_S - 5)
        assert used_gib(dc) == pytest.approx(24, abs=0.01)
        dc.run(10)
        assert used_gib(dc) == pytest.approx(32, abs=0.01)


def test_only_site_groups_of_the_file_are_complete_at_once():
    file = shared("16GiB", name="db{}", count=2)
    file["second_site"] = {"name": "second", "bandwidth": "1Gbit/s"}
    file["site_groups"] = [{"name": "first", "vms": "db1"}]
    with Datacenter.simulate(file) as dc:
        dc.run(10)
        there = dc.sites["second"]
        assert used_gib(there) == pytest.approx(8, abs=0.01)
        began_s = dc.now
        dc.sites.protect("later", "db2")
        assert dc.now - began_s == pytest.approx(8 * GIB * 8 / 1e9, abs=3)
        assert used_gib(there) == pytest.approx(16, abs=0.01)


def replicated_beside_plain_disks():
    zfs = {"name": "zfs", "hosts": ["h1", "h3"], "capacity": "100GiB", "replication": "1m"}
    plain = {"name": "lvm", "hosts": "h2", "capacity": "100GiB"}
    file = shared(volumes=[{"size": "16GiB", "datastore": "zfs.h1"}])
    return file | {"hosts": [HOSTS[0] | {"count": 3}], "storage": {"local": [zfs, plain]}}


@pytest.mark.parametrize("is_evacuated", [False, True])
def test_a_migration_with_disks_prefers_a_replica(is_evacuated):
    with Datacenter.simulate(replicated_beside_plain_disks()) as dc:
        dc.run(5)
        order = dc.hosts["h1"].enter_maintenance if is_evacuated else dc.vms["db"].migrate
        assert lasted_s(dc, lambda: order(with_disks=True, wait=False)) < 5
        assert str(dc.vms["db"].host) == "h3"


@pytest.mark.parametrize("copy", COPIES)
def test_a_copy_on_local_disks_fails_with_their_host(copy):
    file = shared(volumes=[{"size": "16GiB", "datastore": "ssd.h1"}], start=False)
    file["storage"] = {
        "local": [{"name": "ssd", "hosts": "h1", "capacity": "1TiB", "used": "8GiB"}]
    }
    with Datacenter.simulate(file) as dc:
        task = copy(dc)
        dc.run(5)
        with dc.fault("host_crash", "h1"):
            dc.run(60)
        dc.run(30)
        assert (task.status, used_gib(dc)) == ("failed", 8)


def test_an_export_has_what_loads_have_written(tmp_path):
    with Datacenter.simulate(shared(disk=LOAD)) as dc:
        dc.run(200, skip_quiet=True)
        grown_gib = used_gib(dc)
        export(dc, tmp_path / "now.json")
    with Datacenter.simulate(tmp_path / "now.json") as dc:
        assert used_gib(dc) == pytest.approx(grown_gib, abs=0.3)
        assert grown_gib > 11
