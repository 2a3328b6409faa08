"""Volumes and snapshots of VMs that two sites replicate: copies keep them as they are."""

from __future__ import annotations

import pytest

from cluster import Refused, TaskFailed
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from cluster.simulated.runs.availability import read_back
from fusion.units import GIB
from tests.support.sites import copy_bugs
from tests.support.sites.paired_sites import (
    GROUP,
    alarms,
    await_copy,
    group,
    group_at,
    ledgers,
    paired_sites,
    role,
    running,
    small_shop,
)
from tests.support.worlds.simulations import violations, world_of

STORAGE = {
    "lease": "6s",
    "renewal": "2s",
    "arrays": [
        {"name": "san-1", "datastores": [{"name": n, "capacity": "100GiB"} for n in ("a", "a2")]},
        {"name": "san-2", "datastores": [{"name": "b", "capacity": "100GiB"}]},
    ],
}


def shop(*disks, client=0):
    vm = {"name": "db", "vcpus": 1, "mhz": 2000, "memory": "2GiB", "boot": "2s", "shutdown": "1s"}
    vm |= {"nics": [{"port_group": "db"}], "volumes": [*disks] or [{"size": "10GiB"}]}
    return small_shop(
        vms=[vm],
        storage=STORAGE,
        clients=[{"vms": "db", "volume": client, "every": "500ms"}],
        site_groups=[{"name": GROUP, "vms": "db", "every": "10s"}],
    )


def attach(site, name, **options):
    site.volumes.create(name, "5GiB", **options).attach("db")


def restore(site, name):
    db = site.vms["db"]
    db.stop()
    db.snapshots[name].restore()
    db.start()


def vm_at(site, name="db"):
    return world_of(site).vrm_facts.part(GroupCopies).core.inventory.vm(name)


def snapshots_at(site):
    return [each.name for each in world_of(site).vrm_facts.snapshots.all() if not each.hidden]


def layout(site):
    return {index: volume.name for index, volume in vm_at(site).spec.indexed_volumes()}


def protect(paris, every):
    paris.sites.protect(GROUP, "db", every=every, wait=False)


def lost(paris):
    return [(client.lost, client.rolled_back > 0) for client in ledgers(paris)]


def test_volumes_keep_their_indexes_and_names():
    disks = [{"size": "10GiB"}] * 3
    with paired_sites(shop(*disks, client=2)) as (paris, lyon):
        group(paris).unprotect()
        attach(paris, "data")
        paris.volumes["vol-00000001-1"].detach()
        protect(paris, every=10.0)
        await_copy(lyon)
        group(paris).fail_over()
        assert layout(lyon) == layout(paris) == {0: "", 2: "", 3: "data"}
        assert lost(paris) == [(0, False)]


def test_a_vm_without_the_volume_of_its_client_holds_the_start_up():
    with paired_sites(shop(*[{"size": "10GiB"}] * 2, client=1), checked=False) as (paris, lyon):
        group(paris).unprotect()
        paris.volumes["vol-00000001-1"].detach()
        protect(paris, every=60.0)
        await_copy(lyon)
        with pytest.raises(TaskFailed, match="there is no response from db"):
            group(paris).fail_over()
        assert "site.start" in alarms(lyon)
        assert violations(paris, settled=True) == []


def test_a_volume_that_was_exchanged_loses_no_entries_also_after_its_vm_is_gone():
    with paired_sites(shop(*[{"size": "10GiB"}] * 2, client=1), checked=False) as (paris, lyon):
        paris.run(4)  # for entries on the volume
        group(paris).unprotect()
        paris.volumes["vol-00000001-1"].detach()
        attach(paris, "other")
        protect(paris, every=60.0)
        await_copy(lyon)
        group(paris).fail_over()
        group(paris).unprotect()
        paris.wait_until(lambda: not paris.vms)
        assert lost(paris)[0][0] > 0
        assert world_of(paris).run(read_back(world_of(paris))).lost == 0


def test_limits_and_loads_follow_in_both_directions():
    with paired_sites(shop()) as (paris, lyon):
        for here, there, iops in ((paris, lyon, 50), (lyon, paris, 70)):
            (volume,) = here.volumes
            volume.limit(write_iops=iops)
            volume.set_load(iops=iops)
            group(paris).fail_over(to=there.name)
            (copied,) = vm_at(there).spec.volumes
            assert (copied.qos.write_iops, copied.disk.works.iops) == (iops, iops)


def a_new_volume(paris, site):
    attach(site, "extra", thick=True)


def a_restore(paris, site):
    site.vms["db"].snapshot("there")
    paris.run(12.0)
    restore(site, "there")


@pytest.mark.parametrize("change", [a_new_volume, a_restore])
@pytest.mark.parametrize("thin", [True, False])
def test_a_vm_keeps_its_identity_and_snapshots_without_twice_the_room(change, thin):
    with paired_sites(shop({"size": "60GiB", "thin": thin})) as (paris, lyon):
        paris.vms["db"].snapshot("keep")
        number = vm_at(paris).number
        group(paris).fail_over()
        change(paris, lyon)
        paris.run(3.0)
        group(paris).fail_over(to="paris")
        assert (vm_at(paris).number, snapshots_at(paris)) == (number, ["keep"])
        assert layout(paris) == layout(lyon)
        assert lost(paris) == [(0, change is a_restore)]


def test_only_a_new_volume_is_sent_as_a_whole():
    with paired_sites(shop()) as (paris, lyon):
        paris.run(60.0)
        await_copy(lyon)
        usual_bytes = group(paris).copied_bytes
        attach(paris, "extra")
        await_copy(lyon)
        assert layout(lyon) == {0: "", 1: "extra"}
        assert group(paris).copied_bytes < 2 * usual_bytes


@pytest.mark.parametrize("after_s", [0.012, 0.016, 0.02, 0.03])
def test_a_crash_while_a_volume_is_added_leaves_no_other(after_s):
    with paired_sites(shop()) as (paris, lyon):
        attach(paris, "extra")
        paris.run(group(paris).next_s + after_s)
        lyon.fault("vrm_crash", duration=2.0)
        paris.run(3.0)
        await_copy(lyon)
        assert len([*world_of(lyon).vrm_facts.part(VolumeLog).all()]) == 2
        assert layout(lyon) == {0: "", 1: "extra"}


def test_a_volume_that_no_copy_has_is_kept_when_its_site_discards_its_changes():
    with paired_sites(shop()) as (paris, lyon):
        with paris.fault("site_partition", "lyon"):
            attach(paris, "extra")
            group(paris).fail_over(force=True)
            attach(lyon, "extra")
        paris.wait_until(lambda: role(paris) == "overtaken")
        group(paris).fail_back()
        found = world_of(paris).vrm_facts.part(VolumeLog).all()
        assert sorted((e.spec.name, e.state) for e in found) == [
            ("", "attached"),
            ("", "free"),
            ("extra", "attached"),
        ]
        assert "site.kept" in {event.kind for event in paris.events}


def test_a_name_that_the_other_site_has_stops_copies_with_the_reason():
    with paired_sites(shop()) as (paris, lyon):
        lyon.volumes.create("extra", GIB)
        attach(paris, "extra")
        paris.wait_until(lambda: "already exists" in group_at(paris).reason)
        assert "volume extra" in group_at(paris).reason
        lyon.volumes["extra"].delete()
        await_copy(lyon)


@pytest.mark.parametrize("vrm_restarts", [False, True])
def test_a_copy_with_snapshots_outlives_its_group_under_another_name(vrm_restarts):
    with paired_sites(shop()) as (paris, _):
        paris.vms["db"].snapshot("keep")
        group(paris).fail_over()
        if vrm_restarts:  # the end of the copy waits for that of the test
            group(paris).test(keep=60.0, wait=False)
            paris.run(5.0)
        group(paris).unprotect(wait=False)
        if vrm_restarts:
            paris.run(0.1)
            paris.fault("vrm_crash", duration=2.0)
        paris.run(20.0)
        assert "db" not in paris.vms
        assert (len(paris.vms), running(paris), snapshots_at(paris)) == (1, set(), ["keep"])


def test_a_copy_with_linked_clones_outlives_its_group_under_another_name():
    with paired_sites(shop()) as (paris, _):
        paris.vms["db"].clone("twin", linked=True)
        group(paris).fail_over()
        group(paris).unprotect()
        paris.wait_until(lambda: "db" not in paris.vms)
        assert [vm.state for vm in paris.vms] == ["stopped"] * 2


def test_entries_that_were_rolled_back_are_not_lost_at_the_other_site():
    with paired_sites(shop()) as (paris, _):
        a_restore(paris, paris)
        paris.run(3.0)
        group(paris).fail_over()
        assert lost(paris) == [(0, True)]


@pytest.mark.parametrize("gateway_restarts", [False, True])
def test_entries_that_a_lost_site_has_rolled_back_are_not_lost(gateway_restarts):
    with paired_sites(shop(), checked=False) as (paris, _):
        a_restore(paris, paris)
        paris.run(3.0)
        group(paris).fail_over()
        paris.fault("site_loss", "paris", duration=600.0)
        if gateway_restarts:
            paris.fault("gateway_crash", duration=2.0)
        paris.run(10.0)
        assert lost(paris) == [(0, True)]


def test_a_forced_failover_may_lose_entries_on_any_volume():
    with paired_sites(shop({"size": "10GiB"}, {"size": "10GiB"}, client=1)) as (paris, lyon):
        await_copy(lyon)
        paris.run(3.0)
        paris.fault("site_loss", "paris", duration=30.0)
        group(paris).fail_over(force=True)
        paris.run(40.0)
        group(paris).fail_back()
        assert lost(paris)[0][0] > 0
        paris.vms["db"].snapshot("keep")  # so that the VM stays, under another name
        group(paris).fail_over()
        group(paris).unprotect()


def test_a_forced_failover_may_lose_entries_of_a_group_that_was_protected_anew():
    with paired_sites(shop()) as (paris, lyon):
        for site in (lyon, paris, lyon, paris):
            group(paris).fail_over(to=site.name)
        group(paris).unprotect()
        protect(paris, every=10.0)
        await_copy(lyon)
        paris.run(3.0)
        paris.fault("site_loss", "paris", duration=30.0)
        group(paris).fail_over(force=True)
        paris.run(40.0)
        group(paris).fail_back()


@pytest.mark.parametrize("volume", [0, 1])
def test_a_return_to_a_snapshot_undoes_entries_of_the_other_site(volume):
    with paired_sites(shop({"size": "10GiB"}, {"size": "10GiB"}, client=volume)) as (paris, lyon):
        group(paris).fail_over()
        lyon.vms["db"].snapshot("early")
        group(paris).fail_over(to="paris")
        paris.run(3.0)
        group(paris).fail_over()
        restore(lyon, "early")
        group(paris).fail_over(to="paris")
        assert lost(paris) == [(0, True)]


def test_copies_move_within_their_array_only():
    with paired_sites(shop()) as (paris, lyon):
        assert lyon.vms["db"].copy
        assert not paris.vms["db"].copy
        for site in (paris, lyon):
            with pytest.raises(Refused, match="replicated with group shop"):
                site.volumes["vol-00000001"].migrate("b")
            with pytest.raises(Refused, match="replicated with group shop"):
                site.volumes["vol-00000001"].detach()
        paris.run(group(paris).next_s + 0.01)  # a copy arrives meanwhile
        lyon.datastores["a"].evacuate(to="a2")
        await_copy(lyon)
        group(paris).fail_over()
        assert vm_at(lyon).spec.volumes[0].datastore == "a2"
        assert lost(paris) == [(0, False)]


def test_a_snapshot_waits_for_the_instant_of_a_copy():
    with paired_sites(shop()) as (paris, _lyon):
        orders = world_of(paris).vrm_facts.part(GroupCopies).outgoing.instants.orders
        paris.run(group(paris).next_s - 0.002)
        while not orders._instants:
            paris.run(0.0005)
        paris.vms["db"].snapshot("now")


def limited(paris, lyon):
    paris.volumes["vol-00000001"].limit(write_iops=50)
    paris.run(25.0)


def attached_elsewhere(paris, lyon):
    paris.vms["db"].snapshot("keep")
    group(paris).fail_over()
    a_new_volume(paris, lyon)
    await_copy(paris)
    paris.run(2.0)


@pytest.mark.planted
@pytest.mark.parametrize(
    ("bug", "steps", "expected"),
    [
        (copy_bugs.limits_left_behind, limited, "differs in qos of volume 0"),
        (copy_bugs.vms_made_anew, attached_elsewhere, "snapshot keep of VM db"),
        (copy_bugs.vms_made_anew, attached_elsewhere, "volume vol-00000001 of VM db is gone"),
    ],
)
def test_planted_bugs_are_found(bug, steps, expected):
    with bug(), paired_sites(shop(), checked=False) as (paris, lyon):
        steps(paris, lyon)
        assert any(expected in each.text for each in violations(paris))
