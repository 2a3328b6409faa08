"""Other operations on VMs that share a volume, and on that volume: they work, or say why not."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import pytest

from cluster import Refused
from cluster.rpc.v1 import common_pb2, transfers_pb2, volumes_pb2, vrm_pb2
from cluster.rpc.v1.clones_pb2 import CloneSettings, CloneVmRequest, TemplateOrder
from cluster.rpc.v1.clones_pb2_grpc import ClonesStub, TemplatesStub
from cluster.rpc.v1.pairs_pb2 import ProtectVmOrder
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from cluster.rpc.v1.snapshots_pb2 import SnapshotOrder
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.rpc.v1.transfers_pb2_grpc import VmTransfersStub
from cluster.rpc.v1.volume_audit_pb2 import AuditVolumesQuery
from cluster.rpc.v1.volume_audit_pb2_grpc import VolumeAuditStub
from cluster.runtime.network import Plane
from cluster.simulated.network.wires import Quality
from fusion.base.volume_id import VolumeId
from fusion.settings.hibernation import HibernationPlan
from fusion.spec import GIB, Constant, VolumeSpec
from fusion.storage.reservations import Action, ReservationCommand, ReservationType
from tests.support.availability.ha_world import PAUSED
from tests.support.sites.paired_sites import GROUP, paired_sites
from tests.support.storage.shared_site import ARRAY, SHARED, Sharing, sharing, sharing_datacenter
from tests.support.storage.volume_data import volume_data
from tests.support.worlds.site import RUNNING


def on_hosts(shared: Sharing) -> list[VolumeSpec]:
    """Return the volume as the hosts of its VMs have it."""
    found = []
    for name, vm in shared.there.vms().items():
        agent = shared.there.world.agent(vm.host)
        assert agent is not None
        copy = agent.copies.get(vm.host, shared.number(name))
        assert copy is not None
        found += [volume for volume in copy.volumes if volume.shared]
    return found


def test_members_refuse_what_would_copy_their_memory_or_their_writes() -> None:
    with sharing() as shared:
        there, channel = shared.there, shared.there.channel
        snapshots = VmSnapshotsStub(channel)
        shared.done("Detach", vm="a")
        earlier = SnapshotOrder(request_id="s", vm="a", name="earlier", memory=True)
        there.order(lambda: snapshots.CreateSnapshot(earlier))
        shared.done("Attach", vm="a")

        async def export() -> None:
            request = transfers_pb2.ExportVmRequest(request_id="e", vm="a")
            async for _ in VmTransfersStub(channel).ExportVm(request):
                pass

        clones = CloneSettings(name="copy", count=1)
        clone = ClonesStub(channel).CloneVm
        for method, request, why in (
            (snapshots.CreateSnapshot, SnapshotOrder(name="new"), "older memory"),
            (snapshots.RestoreSnapshot, SnapshotOrder(name="earlier"), "older memory"),
            (clone, CloneVmRequest(clones=clones), "wouldn't be a member"),
            (clone, CloneVmRequest(clones=clones, snapshot="earlier"), "wouldn't be a member"),
            (
                TemplatesStub(channel).CreateTemplate,
                TemplateOrder(template="t"),
                "wouldn't be a member",
            ),
            (FaultToleranceStub(channel).ProtectVm, ProtectVmOrder(), "a takeover repeats"),
        ):
            request.request_id, request.vm = shared.request_id(), "a"
            refusal = shared.refusal(partial(shared.call, partial(method, request)))
            assert f"uses shared volume {SHARED}" in refusal
            assert why in refusal
        assert "can't be exported" in shared.refusal(lambda: shared.call(export))
        there.order(lambda: snapshots.DeleteSnapshot(SnapshotOrder(vm="a", name="earlier")))

        shared.done("Detach", vm="a")
        there.order(lambda: FaultToleranceStub(channel).ProtectVm(ProtectVmOrder(vm="a")))
        assert "standby" in shared.refusal(lambda: shared.ask("Attach", vm="a"))
        shared.check()


def test_a_shared_volume_is_never_a_first_one_and_wrong_orders_change_nothing() -> None:
    with sharing() as shared:
        shared.done("Create", name="plain", size_bytes=GIB)
        shared.change("StopVm", "b")
        first, before = str(VolumeId(shared.number("b"))), shared.entry().members
        for method, order, said in (
            ("Attach", {"vm": "a"}, "is already attached to VM a (i-00000001)"),
            ("Detach", {}, "is shared by a, b; specify one"),
            ("Detach", {"volume": first}, "would become the first volume"),
            ("Detach", {"volume": first, "vm": "a"}, "is not attached to VM a"),
            ("Copy", {"source": "plain"}, "detach it first"),
            ("Migrate", {"datastore": "ds-1"}, "another array while attached"),
        ):
            assert said in shared.refusal(partial(shared.ask, method, **order))
        assert "only running guests" in shared.refusal(lambda: shared.send("b", "register"))
        assert "specify the VM to preempt" in shared.refusal(lambda: shared.send("a", "preempt"))
        assert shared.entry().members == before

        shared.done("Detach", vm="b")
        shared.done("Detach", volume=first)
        assert "cannot be the first volume" in shared.refusal(lambda: shared.ask("Attach", vm="b"))
        shared.check()


def test_the_volume_grows_moves_and_is_copied_while_its_vms_write() -> None:
    with sharing() as shared:
        there = shared.there
        shared.reserve()
        shared.change("HibernateVm", "b")
        shared.done("Resize", size_bytes=2 * GIB)
        shared.change("WakeVm", "b")
        shared.done("Migrate", datastore="ds-3")
        shared.done("Limit", qos=common_pb2.VolumeQos(write_iops=100.0))
        there_now = {(it.size_bytes, it.datastore, it.qos.write_iops) for it in on_hosts(shared)}
        assert (there_now, len(on_hosts(shared))) == ({(2 * GIB, "ds-3", 100.0)}, 2)
        audit = shared.call(
            lambda: VolumeAuditStub(there.channel).AuditVolumes(AuditVolumesQuery())
        )
        assert (audit.volumes, list(audit.differences)) == (3, [])
        snapshot = volumes_pb2.VolumeSnapshotOrder(volume=SHARED, name="then")
        there.order(lambda: shared.volumes.CreateVolumeSnapshot(snapshot))
        assert shared.writers() == {"a"}

        shared.done("Create", name="copy", source=SHARED, shared=True)
        query = volumes_pb2.ListVolumesQuery(volumes=["copy"])
        [copy] = shared.call(lambda: shared.volumes.ListVolumes(query)).volumes
        copy_id, facts = VolumeId.parse(copy.id), shared.facts()
        assert copy_id is not None
        assert set() < volume_data(facts, copy_id) <= volume_data(facts, shared.at_array().id)
        assert (copy.shared, copy_id in facts.shared()) == (True, False)
        shared.check()


def test_without_vms_the_volume_moves_to_another_array_and_stays_shared() -> None:
    with sharing() as shared:
        shared.there.wait(2.0)
        for datastore in ("ds-1", "ds-2"):
            for vm in ("a", "b"):
                shared.done("Detach", vm=vm)
            shared.done("Migrate", datastore=datastore)
            for vm in ("a", "b"):
                shared.done("Attach", vm=vm)
            assert shared.writers() == {"a", "b"}
        shared.check()


def test_a_member_keeps_its_reservation_while_its_first_volume_moves_to_that_array() -> None:
    with sharing() as shared:
        shared.reserve()
        for datastore in ("ds-2", "ds-1"):
            shared.done("Migrate", volume=str(VolumeId(shared.number("a"))), datastore=datastore)
            assert shared.writers() == {"a"}
        shared.check()


def test_a_vm_that_waits_for_room_runs_on_once_its_write_is_a_conflict() -> None:
    with sharing() as shared:
        there, array = shared.there, shared.there.world.arrays[ARRAY]
        array.fill("ds-2", 100.0)
        there.until(lambda: there.vms()["b"].state == PAUSED, "b to be frozen")
        for command in (Action.REGISTER, 1), (Action.RESERVE, 0, ReservationType.WRITE_EXCLUSIVE):
            shared.command(ReservationCommand(*command), **shared.sender("a"))
        array.fill("ds-2", 0.0)
        there.settle()
        assert shared.writers() == {"a"}
        shared.check()


@pytest.mark.parametrize("after_s", [0.0, 0.15, 0.3, 0.45, 0.6, 0.75])
def test_a_member_that_reads_its_ledger_again_survives_the_detachment(after_s) -> None:
    with sharing() as shared:
        there = shared.there
        shared.reserve(ReservationType.WRITE_EXCLUSIVE)  # each request of b begins with a read
        host = there.world.fabric.node_of(there.vms()["b"].host)
        there.world.wires.shape(host, ARRAY, Plane.STORAGE, Quality(0.2, jitter_s=0.0))
        there.wait(2.0 + after_s)
        shared.done("Detach", vm="b")
        there.wait(3.0)
        assert not [each for each in there.events() if each.kind == "vm.discarded"]
        shared.check()


def test_members_leave_a_host_for_its_maintenance() -> None:
    with sharing() as shared:
        shared.reserve()
        there, host = shared.there, shared.there.vms()["a"].host
        order = vrm_pb2.MaintenanceOrder(host=host, vms=vrm_pb2.VMS_OF_HOST_MIGRATE)
        there.order(lambda: there.vrm.EnterMaintenance(order))
        assert there.vms()["a"].host != host
        assert (shared.writers(), shared.registered()) == ({"a"}, ["a", "b"])
        shared.check()


def test_groups_of_two_sites_have_no_members() -> None:
    with paired_sites() as (paris, _):
        shared = paris.volumes.create(SHARED, GIB, shared=True)
        with pytest.raises(Refused, match=f"is in group {GROUP}"):
            shared.attach("db")
        paris.sites.protect(GROUP, "web-*", every=20, wait=False)
        shared.attach("db")
        with pytest.raises(Refused, match="can't be copied to another site"):
            paris.sites.protect(GROUP, ["db", "web-*"], every=20, wait=False)


def test_members_do_not_hibernate_when_idle() -> None:
    idle = {"hibernation": HibernationPlan(idle_s=60.0), "workload": Constant(0.0)}
    with sharing(replace(sharing_datacenter(**idle), clients=())) as shared:
        shared.done("Detach", vm="b")
        hibernated = common_pb2.VM_STATE_HIBERNATED
        shared.there.until(lambda: shared.there.vms()["b"].state == hibernated, "b to hibernate")
        shared.there.wait(70.0)
        assert shared.there.vms()["a"].state == RUNNING
        shared.check()
