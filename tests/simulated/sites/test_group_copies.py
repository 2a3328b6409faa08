"""Copies of groups of VMs at another datacenter."""

from __future__ import annotations

import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm import messages
from cluster.roles.vrm.clones.clones import Changes
from cluster.roles.vrm.site_replication.records import user_of
from cluster.rpc.v1 import common_pb2, volumes_pb2, vrm_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion.base.volume_id import VolumeId
from fusion.spec import GIB
from fusion.vms.clones import CloneSettings
from tests.simulated.snapshots.test_snapshots import Orders
from tests.support.sites.copied_groups import GROUP, two_sites


def test_a_copy_has_the_content_of_one_instant() -> None:
    with two_sites() as (paris, lyon):
        for _ in range(2):
            copy = paris.copy(lyon)
            there = lyon.copies.newest(GROUP)
            assert there is not None
            assert (there.taken_s, there.number) == (copy.taken_s, copy.number)
            assert [vm.name for vm in there.vms] == ["db", "web"]
            for name in ("db", "web"):
                (snapshot,) = [
                    each.snapshot
                    for each in paris.copies.log.group(GROUP).copies[-1].vms
                    if each.vm_number == paris.copies.core.inventory.vm(name).number
                ]
                sent = paris.entries(name, snapshot)
                assert sum(map(len, sent)) > 20
                assert lyon.entries(name) == sent
            paris.wait(5.0)
        lyon.world.run(lyon.copies.take_over(GROUP))
        assert paris.found == lyon.found == []


def test_what_is_lost_was_acknowledged_after_the_instant_of_the_last_copy() -> None:
    with two_sites() as (paris, lyon):
        copy = paris.copy(lyon)
        paris.wait(4.0)
        for name in ("db", "web"):
            answered = paris.acknowledged(name)
            kept = set(lyon.entries(name)[0].values())
            lost = [answered_s for entry, answered_s in answered.items() if entry not in kept]
            assert len(lost) > 60
            assert min(lost) > copy.taken_s
            late = [answered[entry] for entry in kept if entry in answered]
            assert max(late) < copy.taken_s + 0.2
        assert paris.found == lyon.found == []


def test_failing_back_copies_only_what_changed() -> None:
    with two_sites() as (paris, lyon):
        back = paris.peer()
        paris.copy(lyon)
        paris.wait(5.0)
        paris.hand_over(lyon)
        common_bytes = paris.stored_bytes()
        lyon.wait(2.0)
        assert len(lyon.acknowledged("web")) > 20
        lyon.hand_over(paris, back)
        assert back.link.sent_bytes == lyon.stored_bytes() - common_bytes > 0
        kept = set(paris.entries("web")[0].values())
        assert kept >= set(lyon.acknowledged("web"))
        assert kept >= set(paris.acknowledged("web"))
        assert paris.found == lyon.found == []


def test_vms_join_and_leave_a_group_and_their_volumes_grow() -> None:
    with two_sites() as (paris, lyon):
        paris.copy(lyon, "web")
        assert lyon.group() == ["web"]
        paris.wait(1.0)
        paris.copy(lyon)
        assert lyon.group() == ["db", "web"]
        order = volumes_pb2.ResizeVolumeOrder(
            request_id="grow", volume=str(VolumeId(paris.vm("web").number, 0)), size_bytes=2 * GIB
        )
        paris.order(lambda: VolumesStub(paris.channel).ResizeVolume(order))
        peer = lyon.peer()
        paris.copy(lyon, "web", peer=peer)
        assert lyon.group() == ["web"]
        assert peer.link.sent_bytes < lyon.stored_bytes() / 2
        assert lyon.vm("web").spec.volumes[0].size_bytes == 2 * GIB
        lyon.until(lambda: set(lyon.vms()) == {"web"}, "the copy of the other VM to be deleted")
        lyon.serve()
        assert paris.found == lyon.found == []


def test_a_vm_that_returned_to_a_snapshot_is_copied_as_a_whole() -> None:
    with two_sites() as (paris, lyon):
        orders = Orders(paris)
        orders.done("Create")
        paris.copy(lyon)
        paris.order_each("StopVm", "web")
        orders.done("Restore")
        paris.copy(lyon)
        assert paris.entries("web") == lyon.entries("web")
        assert set(lyon.vms()) == {"web", "db"}
        assert paris.found == lyon.found == []


@pytest.mark.parametrize(
    ("pause", "resume"),
    [("PauseVm", "ResumeVm"), ("HibernateVm", "WakeVm"), ("StopVm", "StartVm")],
)
def test_vms_that_do_not_run_are_copied(pause: str, resume: str) -> None:
    with two_sites() as (paris, lyon):
        paris.order_each(pause, "web")
        paris.copy(lyon)
        assert paris.entries("web") == lyon.entries("web")
        paris.order_each(resume, "web")
        paris.wait(2.0)
        assert paris.found == lyon.found == []


def test_copies_are_dropped() -> None:
    with two_sites() as (paris, lyon):
        paris.copy(lyon)
        for there in (paris, lyon):
            there.world.run(there.copies.drop(GROUP))
            there.wait(5.0)
            log = there.copies.incoming.instants.log
            assert log.all() == []
            assert log.references.images(user_of(GROUP)) == ()
        assert lyon.vms() == {}
        assert lyon.stored_bytes() == 0
        assert paris.all_run()
        assert paris.found == lyon.found == []


def test_a_test_of_the_recovery_does_not_disturb_copies() -> None:
    with two_sites() as (paris, lyon):
        paris.copy(lyon)
        sent = lyon.entries("web")
        settings = CloneSettings("trial", linked=True, start=True)
        changes = Changes(common_pb2.VmSpec(), FieldMask())
        task = lyon.copies.clone(GROUP, lyon.vm("web"), settings, "trial", changes)
        paris.wait(3.0)
        paris.copy(lyon)
        assert lyon.end(messages.task_answer(task)).status == vrm_pb2.TASK_STATUS_SUCCEEDED
        assert lyon.entries("trial") == sent
        assert lyon.entries("web") != sent
        lyon.order_each("StopVm", "trial")
        lyon.order_each("DeleteVm", "trial")
        paris.copy(lyon)
        assert paris.found == lyon.found == []
