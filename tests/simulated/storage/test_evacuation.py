"""Datastores that are emptied while their VMs run."""

from __future__ import annotations

from dataclasses import replace

import grpc
import pytest

from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.clones_pb2 import CloneSettings, DeployTemplateRequest, TemplateOrder
from cluster.rpc.v1.clones_pb2_grpc import TemplatesStub
from cluster.rpc.v1.common_pb2 import VM_STATE_PAUSED
from cluster.rpc.v1.snapshots_pb2 import SnapshotOrder
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.rpc.v1.volume_moves_pb2 import EvacuateDatastoreOrder
from cluster.rpc.v1.volume_moves_pb2_grpc import EvacuationsStub
from fusion.spec import GIB, Datacenter, DatastoreSpec
from fusion.storage.datastores import DatastoreUse
from tests.simulated.storage.test_live_moves import served
from tests.simulated.storage.test_volumes import SUCCEEDED, change, kill_vrm
from tests.support.availability.ha_world import SAN_1, SAN_2, disk_vm, stored
from tests.support.storage.moving_volumes import FIRST, ONLY, failing, longest_gap_s, three_arrays
from tests.support.worlds.site import Site, site


def evacuate(there: Site, datastore: str = "ds-1", *to: str) -> vrm_pb2.Task:
    request_id = f"evacuate {datastore} {to} at {there.world.loop.now_s}"
    order = EvacuateDatastoreOrder(request_id=request_id, datastore=datastore, to=to)
    return there.ask(lambda: EvacuationsStub(there.channel).EvacuateDatastore(order))


def first_datastore(there: Site) -> DatastoreUse:
    return there.world.arrays["san-1"].facts.datastores()[0]


def with_spare(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with a second datastore on its first array."""
    first, *others = datacenter.arrays
    stores = (*first.datastores, DatastoreSpec("spare", 100 * GIB))
    return replace(datacenter, arrays=(replace(first, datastores=stores), *others))


def test_a_datastore_is_emptied_with_its_swap_files_and_free_volumes() -> None:
    plain = three_arrays(0.02)
    clusters = tuple(replace(each, memory_overcommit=True) for each in plain.clusters)
    with served(replace(plain, clusters=clusters)) as (there, volumes):
        volumes.done("Create", name="loose", size_bytes=GIB, thick=True)
        assert first_datastore(there).swap_bytes
        began_s = there.world.loop.now_s
        task = evacuate(there)
        refusal = volumes.refusal("Create", name="late", size_bytes=GIB, datastore="ds-1")
        assert "is not accepting new volumes" in refusal
        assert there.end(task).status == SUCCEEDED
        assert (first_datastore(there).volumes, first_datastore(there).allocated_bytes) == (0, 0)
        assert longest_gap_s(there, began_s) <= 0.15
        assert there.finish() == []


def test_what_cannot_leave_its_array_is_named_or_moves_there() -> None:
    with served(with_spare(three_arrays(0.25))) as (there, volumes):
        snapshot = SnapshotOrder(request_id="s", vm="web", name="before", memory=True)
        there.order(lambda: VmSnapshotsStub(there.channel).CreateSnapshot(snapshot))
        change(there, "HibernateVm", "solo")
        volumes.done("Create", name="loose", size_bytes=GIB)
        failed = there.end(evacuate(there, "ds-1", "ds-3"))
        assert failed.reason.startswith("datastore ds-1 still has 2 volumes: ")
        assert f"{FIRST} is in snapshots of VM web" in failed.reason
        assert f"{ONLY}: VM solo (i-00000002) is hibernated" in failed.reason
        assert there.end(evacuate(there)).status == SUCCEEDED
        there.world.kill_array("san-1")
        there.world.run(there.world.start_array("san-1"))
        assert first_datastore(there).allocated_bytes == 0
        change(there, "WakeVm", "solo")
        assert there.finish(settled=True) == []


def test_a_full_datastore_is_emptied_with_a_shared_volume_and_a_template() -> None:
    with served(with_spare(three_arrays(0.25))) as (there, volumes):
        volumes.done("Create", name="both", size_bytes=GIB, shared=True)
        volumes.done("Attach", volume="both", vm="web")
        templates = TemplatesStub(there.channel)
        image = TemplateOrder(request_id="t", template="image", vm="solo")
        there.order(lambda: templates.CreateTemplate(image))
        there.world.arrays["san-1"].fill("ds-1", 100.0)
        there.until(lambda: there.vms()["web"].state == VM_STATE_PAUSED, "the freeze")
        assert there.end(evacuate(there, "ds-1", "ds-3")).reason.count(" | ") == 1
        assert there.end(evacuate(there)).status == SUCCEEDED
        there.settle()
        clones = CloneSettings(name="made", count=1, linked=True, start=True)
        deploy = DeployTemplateRequest(request_id="d", template="image", clones=clones)
        there.order(lambda: templates.DeployTemplate(deploy))
        assert first_datastore(there).volumes == 0
        assert there.finish(settled=True) == []


def test_wrong_requests_change_nothing() -> None:
    with served() as (there, volumes):
        for order, said in (
            (("ds1",), "did you mean ds-1?"),
            (("ds-1", "ds-1"), "is the datastore being evacuated; specify another one"),
            (("ds-1", "nowhere"), "datastore 'nowhere' not found"),
        ):
            with pytest.raises(grpc.aio.AioRpcError) as refused:
                evacuate(there, *order)
            assert said in refused.value.details()
        volumes.done("Create", name="new", size_bytes=GIB, datastore="ds-1")


def test_a_cancelled_evacuation_admits_volumes_again() -> None:
    with served(three_arrays(0.25, size_bytes=8 << 20)) as (there, volumes):
        task = evacuate(there)
        there.wait(0.02)
        with pytest.raises(grpc.aio.AioRpcError, match=f"emptied by task {task.id}"):
            evacuate(there)
        there.ask(lambda: there.vrm.CancelTask(vrm_pb2.CancelTaskRequest(id=task.id)))
        assert there.end(task).status == vrm_pb2.TASK_STATUS_CANCELLED
        volumes.done("Create", name="new", size_bytes=GIB, datastore="ds-1")
        assert volumes.all()[ONLY].datastore == "ds-1"
        assert there.finish(settled=True) == []


@pytest.mark.parametrize(
    ("step", "failures"), [("pause", ["crash host", "crash vrm"]), ("copy", ["crash san-3"])]
)
def test_an_evacuation_outlasts_failures(step: str, failures: list[str]) -> None:
    with served() as (there, _):
        with failing(there, step, there.vms()["web"].host, failures):
            task = evacuate(there)
        assert there.end(task).status == SUCCEEDED
        assert first_datastore(there).allocated_bytes == 0
        assert there.finish(settled=True) == []


def test_many_volumes_move_a_few_at_a_time_across_a_restart() -> None:
    vms = [disk_vm(f"vm-{k}", SAN_1, SAN_1) for k in range(15)]
    with site(stored(vms, hosts=8, arrays=(SAN_1, SAN_2))) as there:
        task = evacuate(there)
        there.wait(0.02)
        moves = [each for each in there.tasks() if each.kind == "volume.migrate"]
        assert 0 < sum(each.ended_s < 0 for each in moves) <= 4 < len(moves) < 30
        kill_vrm(there)
        assert there.end(task).status == SUCCEEDED
        assert first_datastore(there).volumes == 0
        assert there.finish(settled=True) == []
