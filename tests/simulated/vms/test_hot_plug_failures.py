"""Changes of the size of VMs while a party dies, or while the VM moves."""

from __future__ import annotations

from dataclasses import replace

import grpc
import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.v1 import common_pb2, snapshots_pb2, vrm_pb2
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from fusion.spec import GIB, Datacenter
from fusion.vms.hot_plug.spec import GuestSystem
from tests.support.ha_world import disk_vm, stored
from tests.support.site import Site, site


def lab(system: GuestSystem = GuestSystem.LINUX) -> Datacenter:
    return stored([replace(disk_vm("web"), guest_system=system), disk_vm("db")])


def growth(vcpus: int = 4) -> vrm_pb2.ReconfigureVmOrder:
    return vrm_pb2.ReconfigureVmOrder(
        vm="web",
        spec=common_pb2.VmSpec(vcpus=vcpus, memory_bytes=5 * GIB),
        mask=FieldMask(paths=["vcpus", "memory_bytes"]),
    )


def size(there: Site) -> tuple[int, int]:
    spec = there.vms()["web"].spec
    return spec.vcpus, spec.memory_bytes // GIB


@pytest.mark.parametrize("down_s", [0.5, 6.0])
def test_a_restarted_vrm_finishes_the_change(down_s: float) -> None:
    with site(lab()) as there:
        task = there.ask(lambda: there.vrm.ReconfigureVm(growth()))
        there.world.kill_vrm()
        there.wait(down_s)
        there.world.run(there.world.start_vrm())
        assert there.end(task).status == vrm_pb2.TASK_STATUS_SUCCEEDED
        assert size(there) == (4, 5)
        assert there.finish(settled=True) == []


@pytest.mark.parametrize("system", [GuestSystem.LINUX, GuestSystem.OTHER])
def test_a_vm_has_its_new_size_after_the_loss_of_its_host(system: GuestSystem) -> None:
    with site(lab(system)) as there:
        lost = there.vms()["web"].host
        there.order(lambda: there.vrm.ReconfigureVm(growth()))
        assert size(there) == ((4, 5) if system is GuestSystem.LINUX else (2, 2))
        there.world.kill_host(lost)
        there.until(lambda: there.vms()["web"].host not in ("", lost), "the restart")
        there.settle()
        assert size(there) == (4, 5)
        assert not there.vms()["web"].HasField("at_restart")
        assert there.finish(settled=True) == []


def test_a_change_waits_on_while_the_vrm_restarts() -> None:
    with site(lab(GuestSystem.OTHER)) as there:
        there.order(lambda: there.vrm.ReconfigureVm(growth()))
        there.world.kill_vrm()
        there.world.run(there.world.start_vrm())
        there.settle()
        assert there.vms()["web"].at_restart.spec.vcpus == 4
        there.order(lambda: there.vrm.RebootVm(vrm_pb2.VmOrder(vm="web")))
        there.until(lambda: size(there) == (4, 5), "the new size")
        assert there.finish(settled=True) == []


def test_a_migrating_vm_keeps_its_size() -> None:
    with site(lab()) as there:
        task = there.ask(lambda: there.vrm.MigrateVm(vrm_pb2.MigrateVmOrder(vm="web")))
        there.until(
            lambda: there.vms()["web"].state == common_pb2.VM_STATE_MIGRATING, "the migration"
        )
        with pytest.raises(grpc.aio.AioRpcError, match="is migrating"):
            there.ask(lambda: there.vrm.ReconfigureVm(growth()))
        there.end(task)
        there.order(lambda: there.vrm.ReconfigureVm(growth()))
        assert size(there) == (4, 5)
        assert there.finish(settled=True) == []


def test_a_vm_returns_to_a_snapshot_with_the_size_of_its_memory() -> None:
    with site(lab(GuestSystem.OTHER)) as there:
        snapshots = VmSnapshotsStub(there.channel)
        order = snapshots_pb2.SnapshotOrder(vm="web", name="before", memory=True)
        there.order(lambda: snapshots.CreateSnapshot(order))
        there.order(lambda: there.vrm.ReconfigureVm(growth()))
        there.order(lambda: snapshots.RestoreSnapshot(order))
        there.settle()
        assert size(there) == (2, 2)
        there.order(lambda: there.vrm.RebootVm(vrm_pb2.VmOrder(vm="web")))
        there.until(lambda: size(there) == (4, 5), "the new size")
        assert there.finish(settled=True) == []
