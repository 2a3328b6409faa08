"""Volumes that move between VMs of a whole datacenter, with clients and failures."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

import grpc
import pytest

from cluster.rpc.v1 import common_pb2, service_pb2, vrm_pb2
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1.clones_pb2 import CloneSettings, CloneVmRequest
from cluster.rpc.v1.clones_pb2_grpc import ClonesStub
from cluster.rpc.v1.service_pb2_grpc import GatewayStub
from cluster.rpc.v1.snapshots_pb2 import SnapshotOrder
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY
from fusion.base.volume_id import VolumeId
from fusion.spec import GIB, ClientSpec, Datacenter, DatastoreSpec, Durability
from tests.support.availability.ha_world import SAN_1, SAN_2, disk_vm, stored
from tests.support.storage.volume_data import volume_data
from tests.support.worlds.site import Site, site

RUNNING, STOPPED = common_pb2.VM_STATE_RUNNING, common_pb2.VM_STATE_STOPPED
SUCCEEDED = vrm_pb2.TASK_STATUS_SUCCEEDED

#: Second volume of VM "web", with the entries of its client, on the second array.
DATA = "vol-00000001-1"


def datacenter() -> Datacenter:
    """Return three hosts and two arrays, with a VM whose client uses the second volume."""
    vms = [disk_vm("web", SAN_1, SAN_2), disk_vm("other")]
    client = ClientSpec("client", "web", every_s=0.1, durability=Durability.DISK, volume="1")
    more = (*SAN_2.datastores, DatastoreSpec("ds-3", 10 * GIB))
    return replace(stored(vms, arrays=(SAN_1, replace(SAN_2, datastores=more))), clients=(client,))


class Volumes:
    """Orders about volumes, each with an id of its own."""

    def __init__(self, there: Site) -> None:
        self._there = there
        self._stub = VolumesStub(there.channel)
        self._guests = GatewayStub(there.world.network("operator").channel(GATEWAY, Plane.SERVICE))

    def ask(self, method: str, **order: Any) -> vrm_pb2.Task:
        kind = {"Delete": pb.VolumeOrder}.get(method) or getattr(pb, f"{method}VolumeOrder")
        request = kind(request_id=f"{method} {order} at {self._there.world.loop.now_s}", **order)
        return self._there.ask(lambda: getattr(self._stub, f"{method}Volume")(request))

    def done(self, method: str, **order: Any) -> vrm_pb2.Task:
        task = self._there.end(self.ask(method, **order))
        assert task.status == SUCCEEDED, task.reason
        return task

    def refusal(self, method: str, **order: Any) -> str:
        before = self.all()
        with pytest.raises(grpc.aio.AioRpcError) as refused:
            self.ask(method, **order)
        assert self.all() == before
        return refused.value.details() or ""

    def all(self) -> dict[str, pb.VolumeEntry]:
        async def asked() -> pb.ListVolumesAnswer:
            return await self._stub.ListVolumes(pb.ListVolumesQuery())

        return {each.id: each for each in self._there.world.run(asked()).volumes}

    def entries(self, vm: str, volume: str) -> int:
        """Return the number of entries that the client has on a volume of ``vm``."""

        async def asked() -> service_pb2.ReadLedgerReply:
            request = service_pb2.ReadLedgerRequest(vm=vm, client="client", volume=volume)
            return await self._guests.ReadLedger(request, timeout=5.0)

        reply = self._there.world.run(asked())
        return sum(reply.last) - sum(reply.first) + len(reply.first)


@contextmanager
def served() -> Iterator[tuple[Site, Volumes]]:
    """Yield the datacenter once the client has been answered for a while."""
    with site(datacenter()) as there:
        there.wait(4.0)
        yield there, Volumes(there)


def check(there: Site) -> None:
    there.wait(3.0)
    assert there.finish() == []


def test_volumes_leave_a_linked_clone_with_all_of_their_content() -> None:
    with served() as (there, volumes):
        clones = CloneSettings(name="copy", count=1, linked=True, start=True)
        stub = ClonesStub(there.channel)
        there.order(lambda: stub.CloneVm(CloneVmRequest(request_id="c", vm="other", clones=clones)))
        first = f"vol-{there.vms()['copy'].id.removeprefix('i-')}"
        change(there, "StopVm", "copy")
        kept = there.world.arrays["san-1"].facts
        assert kept is not None
        before = volume_data(kept, VolumeId(int(first.removeprefix("vol-"))))
        task = volumes.ask("Detach", volume=first)
        kill_vrm(there)
        assert there.end(task).status == SUCCEEDED
        assert volume_data(kept, VolumeId(int(first.removeprefix("vol-")))) == before
        there.until(lambda: there.vms()["other"].state == RUNNING, "VM other to run")
        change(there, "DeleteVm", "copy")
        change(there, "StopVm", "other")
        change(there, "DeleteVm", "other")
        volumes.done("Attach", volume=first, vm="web")
        check(there)


def test_the_volumes_of_an_image_and_of_a_running_linked_clone_stay() -> None:
    with served() as (there, volumes):
        clones = CloneSettings(name="copy", count=1, linked=True, start=True)
        stub = ClonesStub(there.channel)
        there.order(lambda: stub.CloneVm(CloneVmRequest(request_id="c", vm="web", clones=clones)))
        copy = there.vms()["copy"].id.removeprefix("i-")
        assert "is a linked clone" in volumes.refusal("Detach", volume=f"vol-{copy}-1")
        refusal = volumes.refusal("Detach", volume=DATA, drop_snapshots=True)
        assert "is in use by VM copy" in refusal
        check(there)


def test_a_volume_takes_its_entries_to_another_running_vm() -> None:
    with served() as (there, volumes):
        assert volumes.all()[DATA].allocated_bytes > 0
        assert volumes.entries("web", DATA) > 10
        volumes.done("Detach", volume=DATA)
        assert volumes.all()[DATA].state == pb.VOLUME_STATE_FREE
        volumes.done("Attach", volume=DATA, vm="other")
        there.wait(1.0)
        there_before = volumes.entries("other", DATA)
        assert there_before > 10
        volumes.done("Detach", volume=DATA)
        volumes.done("Attach", volume=DATA, vm="web")
        there.wait(2.0)
        assert volumes.entries("web", "1") > there_before + 10
        check(there)


def test_a_new_volume_grows_and_disappears() -> None:
    with served() as (there, volumes):
        labels = [common_pb2.Label(name="owner", value="someone")]
        volumes.done("Create", name="data", datastore="ds-1", size_bytes=GIB, labels=labels)
        volumes.done("Attach", volume="data", vm="other")
        kill_vrm(there)
        there.until(there.all_run, "the VRM to know its VMs")
        volumes.done("Resize", volume="data", size_bytes=2 * GIB)
        (data,) = (each for each in volumes.all().values() if each.name == "data")
        assert (data.vm, data.index, data.size_bytes) == ("other", 1, 2 * GIB)
        assert data.labels == labels
        assert "attached to VM other" in volumes.refusal("Delete", volume="data")
        volumes.done("Detach", volume=data.id)
        volumes.done("Delete", volume="data")
        assert "data" not in {each.name for each in volumes.all().values()}
        check(there)


def change(there: Site, method: str, vm: str = "web") -> vrm_pb2.Task:
    request_id = f"{method} {vm} at {there.world.loop.now_s}"
    order = vrm_pb2.VmOrder(request_id=request_id, vm=vm)
    return there.order(lambda: getattr(there.vrm, method)(order))


def test_wrong_orders_change_nothing() -> None:
    with served() as (there, volumes):
        volumes.done("Create", name="data", size_bytes=GIB)
        for method, order, said in (
            ("Create", {"size_bytes": GIB, "datastore": "ds1"}, "did you mean ds-1?"),
            ("Create", {"size_bytes": GIB, "name": "data"}, "volume data already exists"),
            ("Create", {"size_bytes": 5}, "size: "),
            ("Create", {"size_bytes": 1 << 45, "thick": True}, "does not fit on ds-1"),
            ("Attach", {"volume": "dat", "vm": "web"}, "did you mean data?"),
            ("Attach", {"volume": DATA, "vm": "other"}, "is attached to VM web"),
            ("Detach", {"volume": "vol-00000001"}, "is the system volume of VM web"),
            ("Detach", {"volume": "data"}, "is free, so there is nothing to detach"),
            ("Resize", {"volume": "data", "size_bytes": GIB}, "volumes can only grow"),
        ):
            assert said in volumes.refusal(method, **order)
        task = volumes.ask("Attach", volume="data", vm="web")
        with pytest.raises(grpc.aio.AioRpcError, match="wait for that to finish"):
            volumes.ask("Delete", volume="data")
        assert there.end(task).status == SUCCEEDED
        change(there, "HibernateVm")
        assert "is hibernated" in volumes.refusal("Detach", volume="data")
        change(there, "WakeVm")
        check(there)


def test_volumes_of_a_stopped_vm_are_there_at_its_next_start() -> None:
    with served() as (there, volumes):
        change(there, "StopVm", "other")
        change(there, "StopVm")
        volumes.done("Detach", volume=DATA)
        volumes.done("Attach", volume=DATA, vm="other")
        change(there, "StartVm", "other")
        assert volumes.entries("other", "1") > 10
        change(there, "StartVm")
        check(there)


def test_a_vm_starts_from_another_system_volume() -> None:
    with served() as (there, volumes):
        change(there, "StopVm")
        for volume in (DATA, "vol-00000001"):
            volumes.done("Detach", volume=volume)
        start = vrm_pb2.VmOrder(request_id="early", vm="web")
        with pytest.raises(grpc.aio.AioRpcError, match="has no volume to boot from"):
            there.ask(lambda: there.vrm.StartVm(start))
        assert "index: 60 is not available" in volumes.refusal(
            "Attach", volume=DATA, vm="web", index=60
        )
        volumes.done("Attach", volume=DATA, vm="web", index=1)
        assert "not available" in volumes.refusal(
            "Attach", volume="vol-00000001", vm="web", index=0
        )
        change(there, "StartVm")
        before = volumes.entries("web", "1")
        assert before > 10
        kill_host(there)  # the other array decides on the VM now
        there.until(lambda: there.vms()["web"].state != RUNNING, "the loss of the host")
        there.until(there.all_run, "the VMs to run again")
        there.wait(2.0)
        assert volumes.entries("web", "1") > before
        change(there, "StopVm", "other")
        volumes.done("Detach", volume="vol-00000002")
        there.order(lambda: there.vrm.DeleteVm(vrm_pb2.VmOrder(request_id="d", vm="other")))
        volumes.done("Attach", volume="vol-00000002", vm="web")
        check(there)


def test_a_restore_changes_the_volumes_that_the_snapshot_has() -> None:
    with served() as (there, volumes):
        snapshots = VmSnapshotsStub(there.channel)

        def order(method: str) -> vrm_pb2.Task:
            request = SnapshotOrder(request_id=f"{method} {there.world.loop.now_s}", vm="web")
            request.name = "s1"
            return there.order(lambda: getattr(snapshots, f"{method}Snapshot")(request))

        kept = volumes.entries("web", "1")
        order("Create")
        there.wait(3.0)
        undone = volumes.entries("web", "1")
        volumes.done("Create", name="later", datastore="ds-2", size_bytes=GIB)
        volumes.done("Attach", volume="later", vm="web")
        change(there, "StopVm")
        order("Restore")
        change(there, "StartVm")
        assert kept <= volumes.entries("web", "1") < undone
        assert "--drop-snapshots" in volumes.refusal("Detach", volume=DATA)
        volumes.done("Detach", volume="later")
        volumes.done("Detach", volume=DATA, drop_snapshots=True)
        change(there, "StopVm")
        order("Restore")
        volumes.done("Attach", volume=DATA, vm="other")
        assert volumes.entries("other", DATA) >= kept
        order("Delete")
        check(there)


def test_a_host_without_a_path_to_the_array_gets_no_volume() -> None:
    with served() as (there, volumes):
        volumes.done("Detach", volume=DATA)
        host = there.vms()["other"].host
        there.world.wires.cut(host, "san-2", Plane.STORAGE)
        task = there.end(volumes.ask("Attach", volume=DATA, vm="other"))
        assert "storage san-2 failed to open its volumes" in task.reason
        there.until(lambda: volumes.all()[DATA].state == pb.VOLUME_STATE_FREE, "the end of that")
        there.wait(10.0)
        assert f"VM other (i-00000002) is on host {host}" in volumes.refusal(
            "Attach", volume=DATA, vm="other"
        )
        there.world.wires.mend(host, "san-2", Plane.STORAGE)
        there.wait(10.0)
        volumes.done("Attach", volume=DATA, vm="other")
        check(there)


def kill_vrm(there: Site) -> None:
    there.world.kill_vrm()
    there.wait(2.0)
    there.world.run(there.world.start_vrm())


def kill_array(there: Site) -> None:
    there.world.kill_array("san-2")
    there.wait(2.0)
    there.world.run(there.world.start_array("san-2"))


def kill_host(there: Site) -> None:
    there.world.kill_host(there.vms()["web"].host)


def kill_all(there: Site) -> None:
    """Kill the host and an array, and then the VRM during the failover."""
    kill_host(there)
    there.world.kill_array("san-2")
    there.wait(5.0)
    kill_vrm(there)
    there.world.run(there.world.start_array("san-2"))


def migrate(there: Site) -> None:
    there.ask(lambda: there.vrm.MigrateVm(vrm_pb2.MigrateVmOrder(request_id="m", vm="web")))


def stop(there: Site) -> None:
    there.ask(lambda: there.vrm.StopVm(vrm_pb2.VmOrder(request_id="stop", vm="web")))


#: What happens after a request, when its array and when its host are at work.
FAILURES = [
    *((failure, 0.0005) for failure in (kill_vrm, kill_array, kill_host, kill_all)),
    *((failure, 0.0015) for failure in (kill_vrm, kill_array, kill_host, kill_all, migrate, stop)),
]


@pytest.mark.parametrize(("failure", "moment_s"), FAILURES)
@pytest.mark.parametrize("method", ["Attach", "Detach"])
def test_no_failure_loses_entries_or_leaves_an_order_open(
    method: str, failure: Callable[[Site], None], moment_s: float
) -> None:
    with served() as (there, volumes):
        if method == "Attach":
            volumes.done("Detach", volume=DATA)
            task = volumes.ask("Attach", volume=DATA, vm="web")
        else:
            task = volumes.ask("Detach", volume=DATA)
        there.wait(moment_s)
        failure(there)
        there.wait(20.0)
        there.end(task)
        if there.vms()["web"].state == STOPPED:
            change(there, "StartVm")
        there.until(lambda: there.vms()["web"].state == RUNNING, "the VM to run")
        settled = (pb.VOLUME_STATE_FREE, pb.VOLUME_STATE_ATTACHED)
        there.until(lambda: volumes.all()[DATA].state in settled, "the volume to settle")
        if not volumes.all()[DATA].vm:
            volumes.done("Attach", volume=DATA, vm="other")
            assert volumes.entries("other", DATA) > 10
        check(there)
