"""Volumes and snapshots of VMs that two sites replicate: copies keep them as they are."""

from itertools import count

import pytest

from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from cluster.rpc.v1 import clones_pb2, common_pb2, snapshots_pb2, vrm_pb2
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1 import volumes_pb2 as volumes
from cluster.rpc.v1.clones_pb2_grpc import ClonesStub
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.rpc.v1.volume_moves_pb2 import EvacuateDatastoreOrder
from cluster.rpc.v1.volume_moves_pb2_grpc import EvacuationsStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.simulated.runs.availability import read_back
from fusion.chaos.faults.kinds import FaultKind
from fusion.units import GIB
from tests.support import copy_bugs
from tests.support.paired_sites import GROUP, paired_sites, small_shop
from tests.support.site import SUCCEEDED

_IDS = count()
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


def volume_order(site, method, message, **fields):
    request = message(request_id=str(next(_IDS)), **fields)
    site.order(lambda: getattr(VolumesStub(site.channel), method)(request))


def attach(site, name, **fields):
    volume_order(
        site, "CreateVolume", volumes.CreateVolumeOrder, name=name, size_bytes=5 * GIB, **fields
    )
    volume_order(site, "AttachVolume", volumes.AttachVolumeOrder, volume=name, vm="db")


def snapshot(site, method, name):
    request = snapshots_pb2.SnapshotOrder(request_id=str(next(_IDS)), vm="db", name=name)
    site.order(lambda: getattr(VmSnapshotsStub(site.channel), method)(request))


def power(site, method):
    request = vrm_pb2.VmOrder(request_id=str(next(_IDS)), vm="db")
    site.order(lambda: getattr(site.vrm, method)(request))


def restore(site, name):
    power(site, "StopVm")
    snapshot(site, "RestoreSnapshot", name)
    power(site, "StartVm")


def vm_at(site, name="db"):
    return site.world.vrm_facts.part(GroupCopies).core.inventory.vm(name)


def snapshots_at(site):
    return [each.name for each in site.world.vrm_facts.snapshots.all() if not each.hidden]


def layout(site):
    return {index: volume.name for index, volume in vm_at(site).spec.indexed_volumes()}


def take_over(site, **options):
    task = site.end(site.fail_over(**options))
    assert task.status == SUCCEEDED, task.reason


def lost(site):
    return [(client.lost, client.rolled_back > 0) for client in site.ledgers()]


def test_volumes_keep_their_indexes_and_names():
    disks = [{"size": "10GiB"}] * 3
    with paired_sites(shop(*disks, client=2)) as (paris, lyon):
        paris.order(lambda: paris.sites.UnprotectGroup(pb.UnprotectGroupRequest(group=GROUP)))
        attach(paris, "data")
        volume_order(paris, "DetachVolume", volumes.DetachVolumeOrder, volume="vol-00000001-1")
        request = pb.ProtectGroupRequest(group=GROUP, vms=["db"], interval_s=10.0)
        paris.call(paris.sites.ProtectGroup, request)
        lyon.await_copy()
        take_over(lyon)
        assert layout(lyon) == layout(paris) == {0: "", 2: "", 3: "data"}
        assert lost(paris) == [(0, False)]


def test_a_vm_without_the_volume_of_its_client_holds_the_start_up():
    with paired_sites(shop(*[{"size": "10GiB"}] * 2, client=1), checked=False) as (paris, lyon):
        paris.order(lambda: paris.sites.UnprotectGroup(pb.UnprotectGroupRequest(group=GROUP)))
        volume_order(paris, "DetachVolume", volumes.DetachVolumeOrder, volume="vol-00000001-1")
        request = pb.ProtectGroupRequest(group=GROUP, vms=["db"], interval_s=60.0)
        paris.call(paris.sites.ProtectGroup, request)
        lyon.await_copy()
        assert "there is no answer of db" in lyon.end(lyon.fail_over()).reason
        assert "site.start" in lyon.alarms()
        assert paris.finish(settled=True) == []


def test_a_volume_that_was_exchanged_loses_no_entries_also_after_its_vm_is_gone():
    with paired_sites(shop(*[{"size": "10GiB"}] * 2, client=1), checked=False) as (paris, lyon):
        end = pb.UnprotectGroupRequest(group=GROUP)
        paris.order(lambda: paris.sites.UnprotectGroup(end))
        volume_order(paris, "DetachVolume", volumes.DetachVolumeOrder, volume="vol-00000001-1")
        attach(paris, "other")
        request = pb.ProtectGroupRequest(group=GROUP, vms=["db"], interval_s=60.0)
        paris.call(paris.sites.ProtectGroup, request)
        lyon.await_copy()
        take_over(lyon)
        lyon.order(lambda: lyon.sites.UnprotectGroup(end))
        paris.until(lambda: not paris.vms(), "the end of the copy")
        assert lost(paris)[0][0] > 0
        assert paris.world.run(read_back(paris.world)).lost == 0


def test_limits_and_loads_follow_in_both_directions():
    with paired_sites(shop()) as (paris, lyon):
        for here, there, iops in ((paris, lyon, 50), (lyon, paris, 70)):
            volume = str(next(here.world.vrm_facts.part(VolumeLog).all()).id)
            qos, load = (
                common_pb2.VolumeQos(write_iops=iops),
                common_pb2.DiskLoad(works=common_pb2.DiskRate(iops=iops)),
            )
            volume_order(here, "LimitVolume", volumes.LimitVolumeOrder, volume=volume, qos=qos)
            volume_order(here, "LoadVolume", volumes.LoadVolumeOrder, volume=volume, disk=load)
            take_over(there)
            (copied,) = vm_at(there).spec.volumes
            assert (copied.qos.write_iops, copied.disk.works.iops) == (iops, iops)


def a_new_volume(site):
    attach(site, "extra", thick=True)


def a_restore(site):
    snapshot(site, "CreateSnapshot", "there")
    site.wait(12.0)
    restore(site, "there")


@pytest.mark.parametrize("change", [a_new_volume, a_restore])
@pytest.mark.parametrize("thin", [True, False])
def test_a_vm_keeps_its_identity_and_snapshots_without_twice_the_room(change, thin):
    with paired_sites(shop({"size": "60GiB", "thin": thin})) as (paris, lyon):
        snapshot(paris, "CreateSnapshot", "keep")
        number = vm_at(paris).number
        take_over(lyon)
        change(lyon)
        lyon.wait(3.0)
        take_over(paris)
        assert (vm_at(paris).number, snapshots_at(paris)) == (number, ["keep"])
        assert layout(paris) == layout(lyon)
        assert lost(paris) == [(0, change is a_restore)]


def test_only_a_new_volume_is_sent_as_a_whole():
    with paired_sites(shop()) as (paris, lyon):
        paris.wait(60.0)
        lyon.await_copy()
        usual_bytes = paris.group().copied_bytes
        attach(paris, "extra")
        lyon.await_copy()
        assert layout(lyon) == {0: "", 1: "extra"}
        assert paris.group().copied_bytes < 2 * usual_bytes


@pytest.mark.parametrize("after_s", [0.012, 0.016, 0.02, 0.03])
def test_a_crash_while_a_volume_is_added_leaves_no_other(after_s):
    with paired_sites(shop()) as (paris, lyon):
        attach(paris, "extra")
        paris.wait(paris.group().next_s + after_s)
        lyon.strike(FaultKind.VRM_CRASH, "vrm", 2.0)
        lyon.wait(3.0)
        lyon.await_copy()
        assert len([*lyon.world.vrm_facts.part(VolumeLog).all()]) == 2
        assert layout(lyon) == {0: "", 1: "extra"}


def test_a_volume_that_no_copy_has_is_kept_when_its_site_discards_its_changes():
    with paired_sites(shop()) as (paris, lyon):
        with paris.world.site_line.cut():
            attach(paris, "extra")
            take_over(lyon, force=True)
            attach(lyon, "extra")
        paris.until(lambda: paris.role == "overtaken", "the news")
        take_over(paris, discard=True)
        found = paris.world.vrm_facts.part(VolumeLog).all()
        assert sorted((e.spec.name, e.state) for e in found) == [
            ("", "attached"),
            ("", "free"),
            ("extra", "attached"),
        ]
        assert "site.kept" in {event.kind for event in paris.events()}


def test_a_name_that_the_other_site_has_stops_copies_with_the_reason():
    with paired_sites(shop()) as (paris, lyon):
        volume_order(lyon, "CreateVolume", volumes.CreateVolumeOrder, name="extra", size_bytes=GIB)
        attach(paris, "extra")
        paris.until(lambda: "there is a volume extra" in paris.group().reason, "the reason")
        volume_order(lyon, "DeleteVolume", volumes.VolumeOrder, volume="extra")
        lyon.await_copy()


@pytest.mark.parametrize("vrm_restarts", [False, True])
def test_a_copy_with_snapshots_outlives_its_group_under_another_name(vrm_restarts):
    with paired_sites(shop()) as (paris, lyon):
        snapshot(paris, "CreateSnapshot", "keep")
        take_over(lyon)
        if vrm_restarts:  # the end of the copy waits for that of the test
            paris.test(keep_s=60.0)
            paris.wait(5.0)
        lyon.call(lyon.sites.UnprotectGroup, pb.UnprotectGroupRequest(group=GROUP))
        if vrm_restarts:
            paris.wait(0.1)
            paris.strike(FaultKind.VRM_CRASH, "vrm", 2.0)
        paris.wait(20.0)
        assert "db" not in paris.vms()
        assert (len(paris.vms()), paris.running(), snapshots_at(paris)) == (1, set(), ["keep"])


def test_a_copy_with_linked_clones_outlives_its_group_under_another_name():
    with paired_sites(shop()) as (paris, lyon):
        clones = clones_pb2.CloneSettings(name="twin", count=1, linked=True)
        request = clones_pb2.CloneVmRequest(request_id="twin", vm="db", clones=clones)
        paris.order(lambda: ClonesStub(paris.channel).CloneVm(request))
        take_over(lyon)
        lyon.order(lambda: lyon.sites.UnprotectGroup(pb.UnprotectGroupRequest(group=GROUP)))
        paris.until(lambda: "db" not in paris.vms(), "the end of the copy")
        assert [vm.state for vm in paris.vms().values()] == [common_pb2.VM_STATE_STOPPED] * 2


def test_entries_that_were_rolled_back_are_not_lost_at_the_other_site():
    with paired_sites(shop()) as (paris, lyon):
        a_restore(paris)
        paris.wait(3.0)
        take_over(lyon)
        assert lost(paris) == [(0, True)]


@pytest.mark.parametrize("gateway_restarts", [False, True])
def test_entries_that_a_lost_site_has_rolled_back_are_not_lost(gateway_restarts):
    with paired_sites(shop(), checked=False) as (paris, lyon):
        a_restore(paris)
        paris.wait(3.0)
        take_over(lyon)
        paris.strike(FaultKind.SITE_LOSS, "paris", 600.0)
        if gateway_restarts:
            paris.strike(FaultKind.GATEWAY_CRASH, "gateway", 2.0)
        paris.wait(10.0)
        assert lost(paris) == [(0, True)]


def test_a_forced_failover_may_lose_entries_on_any_volume():
    with paired_sites(shop({"size": "10GiB"}, {"size": "10GiB"}, client=1)) as (paris, lyon):
        lyon.await_copy()
        paris.wait(3.0)
        paris.strike(FaultKind.SITE_LOSS, "paris", 30.0)
        take_over(lyon, force=True)
        paris.wait(40.0)
        take_over(paris, discard=True)
        assert lost(paris)[0][0] > 0
        snapshot(paris, "CreateSnapshot", "keep")  # so that the VM stays, under another name
        take_over(lyon)
        lyon.order(lambda: lyon.sites.UnprotectGroup(pb.UnprotectGroupRequest(group=GROUP)))


def test_a_forced_failover_may_lose_entries_of_a_group_that_was_protected_anew():
    with paired_sites(shop()) as (paris, lyon):
        for site in (lyon, paris, lyon, paris):
            take_over(site)
        paris.order(lambda: paris.sites.UnprotectGroup(pb.UnprotectGroupRequest(group=GROUP)))
        request = pb.ProtectGroupRequest(group=GROUP, vms=["db"], interval_s=10.0)
        paris.call(paris.sites.ProtectGroup, request)
        lyon.await_copy()
        paris.wait(3.0)
        paris.strike(FaultKind.SITE_LOSS, "paris", 30.0)
        take_over(lyon, force=True)
        paris.wait(40.0)
        take_over(paris, discard=True)


@pytest.mark.parametrize("volume", [0, 1])
def test_a_return_to_a_snapshot_undoes_entries_of_the_other_site(volume):
    with paired_sites(shop({"size": "10GiB"}, {"size": "10GiB"}, client=volume)) as (paris, lyon):
        take_over(lyon)
        snapshot(lyon, "CreateSnapshot", "early")
        take_over(paris)
        paris.wait(3.0)
        take_over(lyon)
        restore(lyon, "early")
        take_over(paris)
        assert lost(paris) == [(0, True)]


def test_copies_move_within_their_array_only():
    with paired_sites(shop()) as (paris, lyon):
        assert lyon.vms()["db"].copy
        assert not paris.vms()["db"].copy
        for site in (paris, lyon):
            stub = VolumesStub(site.channel)
            for method, request in (
                (
                    stub.MigrateVolume,
                    volumes.MigrateVolumeOrder(volume="vol-00000001", datastore="b"),
                ),
                (stub.DetachVolume, volumes.DetachVolumeOrder(volume="vol-00000001")),
            ):
                assert "in the copies of group shop" in site.refusal(method, request)
        lyon.wait(paris.group().next_s + 0.01)  # a copy arrives meanwhile
        order = EvacuateDatastoreOrder(request_id="empty", datastore="a", to=["a2"])
        lyon.order(lambda: EvacuationsStub(lyon.channel).EvacuateDatastore(order))
        lyon.await_copy()
        take_over(lyon)
        assert vm_at(lyon).spec.volumes[0].datastore == "a2"
        assert lost(paris) == [(0, False)]


def test_a_snapshot_waits_for_the_instant_of_a_copy():
    with paired_sites(shop()) as (paris, _lyon):
        orders = paris.world.vrm_facts.part(GroupCopies).outgoing.instants.orders
        paris.wait(paris.group().next_s - 0.002)
        while not orders._instants:
            paris.wait(0.0005)
        snapshot(paris, "CreateSnapshot", "now")


def limited(paris, lyon):
    qos = common_pb2.VolumeQos(write_iops=50)
    volume_order(paris, "LimitVolume", volumes.LimitVolumeOrder, volume="vol-00000001", qos=qos)
    paris.wait(25.0)


def attached_elsewhere(paris, lyon):
    snapshot(paris, "CreateSnapshot", "keep")
    take_over(lyon)
    a_new_volume(lyon)
    paris.await_copy()
    paris.wait(2.0)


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
        assert any(expected in each.text for each in paris.finish())
