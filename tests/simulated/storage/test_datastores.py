"""Datastores that grow, come and go in the simulated world, also while parties fail."""

from __future__ import annotations

from dataclasses import replace

import grpc
import pytest

from cluster.api.operations.present_state import read
from cluster.roles.storage.layout_service import LayoutService
from cluster.roles.storage.layout_store import LayoutStore
from cluster.roles.vrm.agents.datastore_log import DatastoreLog
from cluster.roles.vrm.datastores.procedure import LayoutProcedure
from cluster.rpc.convert import vm_to_message
from cluster.rpc.layouts import change_to_message
from cluster.rpc.v1 import common_pb2, volumes_pb2, vrm_pb2
from cluster.rpc.v1.datastores_pb2 import DatastoreOrder
from cluster.rpc.v1.datastores_pb2_grpc import ArrayLayoutsStub, DatastoresStub
from cluster.rpc.v1.volume_moves_pb2 import EvacuateDatastoreOrder
from cluster.rpc.v1.volume_moves_pb2_grpc import EvacuationsStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.network import Plane
from cluster.simulated.chaos import FaultRunner
from cluster.tools.fault_forecast.present import present
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import DatastoreFill
from fusion.chaos.faults.schedule import Fault
from fusion.spec import GIB, ArraySpec, ClientSpec, DatastoreSpec, DeviceSpec, PlannedVm, VolumeSpec
from fusion.storage.growth import ChangeKind, LayoutChange
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.ha_world import RENEWAL_S, SAN_2, disk_vm, stored
from tests.support.storage.datastore_trial import datastore_trial
from tests.support.worlds.site import SUCCEEDED, Site, serve_power_control, site

MIB = 1 << 20
SAN = ArraySpec(
    "san-1",
    (DatastoreSpec("gold", 8 * MIB, ("lun-1",)),),
    devices=(DeviceSpec("lun-1", 8 * MIB), DeviceSpec("lun-2", GIB), DeviceSpec("lun-3", 2 * GIB)),
)
QUIET = stored([disk_vm("db", SAN)], hosts=2, arrays=(SAN, SAN_2))
WRITTEN = replace(QUIET, clients=(ClientSpec("orders", "db", every_s=1.0, size_bytes=MIB),))


def ask(there: Site, verb: str, name: str, **fields) -> vrm_pb2.Task:
    method = getattr(DatastoresStub(there.channel), f"{verb}Datastore")
    return there.ask(lambda: method(DatastoreOrder(datastore=name, **fields)))


def do(there: Site, verb: str, name: str, **fields) -> None:
    ended = there.end(ask(there, verb, name, **fields))
    assert ended.status == SUCCEEDED, ended.reason


def listed(there: Site) -> dict[str, vrm_pb2.Datastore]:
    answer = there.ask(lambda: there.vrm.ListDatastores(vrm_pb2.ListDatastoresQuery()))
    return {each.name: each for each in answer.datastores}


def create_volume(there: Site, datastore: str, **fields) -> vrm_pb2.Task:
    order = volumes_pb2.CreateVolumeOrder(datastore=datastore, size_bytes=GIB, **fields)
    return there.order(lambda: VolumesStub(there.channel).CreateVolume(order))


def restart_array(there: Site) -> None:
    there.world.kill_array("san-1")
    there.world.run(there.world.start_array("san-1"))


def restart_vrm(there: Site) -> None:
    there.world.kill_vrm()
    there.world.run(there.world.start_vrm())
    there.wait(2.0)


def is_frozen(there: Site) -> bool:
    return there.vms()["db"].state == common_pb2.VM_STATE_PAUSED


def alarms(there: Site) -> list[str]:
    return [each.message for each in there.events() if each.kind == "datastore.space"]


def refusal(work) -> str:
    with pytest.raises(grpc.aio.AioRpcError) as failure:
        work()
    return failure.value.details()


def test_a_full_datastore_grows_and_stays_so():
    with site(WRITTEN) as there:
        there.until(lambda: is_frozen(there) and alarms(there), "a full datastore")
        do(there, "Expand", "gold", devices=["lun-2"])
        create_volume(there, "gold", thick=True)  # all of the new room, at once
        do(there, "Expand", "gold", size_bytes=3 * GIB)
        there.wait(RENEWAL_S + 2.0)
        assert not is_frozen(there)
        assert alarms(there)[-1] == "datastore gold has enough space again"
        restart_array(there)
        restart_vrm(there)
        gold = listed(there)["gold"]
        assert (gold.capacity_bytes, gold.expansions, gold.reachable) == (3 * GIB, 2, True)
        there.world.kill_array("san-1")
        assert listed(there)["gold"].capacity_bytes == 3 * GIB
        there.world.run(there.world.start_array("san-1"))
        assert there.finish(settled=True) == []


def test_a_fault_does_not_take_the_new_room_after_a_restart():
    with site(QUIET) as there:
        do(there, "Create", "new", devices=["lun-2"])
        now_s = there.world.loop.now_s
        faults = [
            Fault(
                FaultKind.FULL_DATASTORE,
                now_s + 1,
                30.0,
                ("new",),
                parameters=DatastoreFill(percent=100),
            ),
            Fault(FaultKind.ARRAY_CRASH, now_s + 10, 1.0, ("san-1",)),
        ]
        there.world.spawn(FaultRunner(there.world, faults).run())
        there.wait(2.0)
        do(there, "Expand", "new", devices=["lun-3"])
        there.wait(15.0)
        assert listed(there)["new"].allocated_bytes == GIB
        do(there, "Delete", "new")  # ballast is no content
        there.wait(20.0)
        assert there.finish(settled=True) == []


def test_a_new_datastore_takes_vms_and_is_deleted_when_empty():
    with site(QUIET) as there:
        do(there, "Create", "new", devices=["lun-3"])
        spec = replace(disk_vm("web"), volumes=(VolumeSpec("new", "", GIB, thin=False),))
        there.order(lambda: there.vrm.CreateVm(vrm_pb2.CreateVmRequest(spec=vm_to_message(spec))))
        restart_array(there)
        assert listed(there)["new"].allocated_bytes == GIB
        serve_power_control(there.world)
        reading = there.world.run(read(there.world.network("operator"), switched=False))
        forecast = present(QUIET, reading, []).settled
        assert [each.name for each in forecast.arrays[0].datastores] == ["gold", "new"]
        assert "not empty" in refusal(lambda: ask(there, "Delete", "new"))
        there.ask(lambda: there.vrm.DeleteVm(vrm_pb2.VmOrder(vm="web")))
        there.until(lambda: "web" not in there.vms(), "the deletion")
        do(there, "Delete", "new")
        restart_array(there)
        assert list(listed(there)) == ["gold", "ds-2"]
        assert "datastore: 'new' not found" in refusal(lambda: create_volume(there, "new"))
        do(there, "Create", "new", array="san-2", size_bytes=GIB)
        do(there, "Expand", "gold", devices=["lun-3"])
        assert there.finish(settled=True) == []


def test_refusals_change_nothing():
    with site(QUIET) as there:
        before = listed(there)
        for verb, name, fields, words in (
            ("Expand", "gold", {"size_bytes": MIB}, "only grow"),
            ("Expand", "ds-2", {"devices": ["lun-2"]}, "on one array"),
            ("Expand", "gol", {"devices": ["lun-2"]}, "did you mean"),
            ("Create", "ds-2", {"devices": ["lun-2"]}, "already"),
            ("Create", "a b", {"devices": ["lun-2"]}, "not a valid name"),
            ("Create", "new", {"devices": ["lun-1"]}, "belongs to datastore gold"),
            ("Create", "new", {"size_bytes": GIB}, "specify one of san-1, san-2"),
            ("Delete", "gold", {}, "not empty"),
        ):
            assert words in refusal(lambda: ask(there, verb, name, **fields))  # noqa: B023
        assert listed(there) == before


def test_the_last_datastore_stays():
    with site(stored([disk_vm("db", SAN)], hosts=1, arrays=(SAN,))) as there:
        there.order(lambda: there.vrm.StopVm(vrm_pb2.VmOrder(vm="db")))
        there.order(lambda: there.vrm.DeleteVm(vrm_pb2.VmOrder(vm="db")))
        assert "is the last one" in refusal(lambda: ask(there, "Delete", "gold"))


def test_a_closed_datastore_admits_nothing_until_it_is_reopened():
    with site(QUIET) as there:
        there.world.vrm_facts.part(DatastoreLog).close("gold", "it is being evacuated")
        restart_vrm(there)
        assert listed(there)["gold"].closed == "it is being evacuated"
        assert "is not accepting new volumes" in refusal(lambda: create_volume(there, "gold"))
        order = vrm_pb2.CreateVmRequest(spec=vm_to_message(disk_vm("web", SAN)))
        assert "is not accepting new" in refusal(
            lambda: there.ask(lambda: there.vrm.CreateVm(order))
        )
        create_volume(there, "")
        assert listed(there)["ds-2"].volumes == 1
        do(there, "Reopen", "gold")
        create_volume(there, "gold")


def test_a_silent_array_gets_no_change():
    with site(QUIET) as there:
        there.world.kill_array("san-2")
        ended = there.end(ask(there, "Delete", "ds-2"))
        assert "nothing was changed" in ended.reason
        there.world.run(there.world.start_array("san-2"))
        create_volume(there, "ds-2")
        assert there.finish(settled=True) == []


def crashes_after_the_decision(there: Site) -> None:
    """Order three changes; VRM and array crash as soon as the array has stored the first."""
    first = {"devices": ["lun-2"], "request_id": "once"}
    tasks = [ask(there, "Expand", "gold", **first)]
    while there.world.arrays["san-1"].layout == SAN:
        there.wait(1e-5)
    assert there.world.vrm_facts.part(LayoutProcedure).under_way()
    there.world.kill_array("san-1")
    restart_vrm(there)
    assert ask(there, "Expand", "gold", **first).id == tasks[0].id
    tasks.append(ask(there, "Create", "new", devices=["lun-3"]))
    tasks.append(ask(there, "Expand", "gold", size_bytes=2 * GIB))
    assert "belongs to" in refusal(lambda: ask(there, "Expand", "gold", devices=["lun-3"]))
    restart_vrm(there)
    there.world.run(there.world.start_array("san-1"))
    assert [there.end(task).status for task in tasks] == [SUCCEEDED] * 3


def test_changes_end_in_their_order_after_crashes_of_both():
    with site(QUIET) as there:
        crashes_after_the_decision(there)
        assert [(each.name, each.capacity_bytes) for each in listed(there).values()][:2] == [
            ("gold", 2 * GIB),
            ("new", 2 * GIB),
        ]
        assert there.finish(settled=True) == []


def late_deletion() -> list[str]:
    """Delete a datastore, create it again, and let a copy of the deletion arrive."""
    with site(QUIET) as there:
        do(there, "Create", "new", devices=["lun-2"])
        number = int(there.end(ask(there, "Delete", "new")).id.rpartition("-")[2])
        do(there, "Create", "new", devices=["lun-2"])
        stub = ArrayLayoutsStub(there.world.network("vrm").channel("san-1", Plane.STORAGE))
        late = change_to_message(LayoutChange(ChangeKind.DELETE, "new"), number)
        there.ask(lambda: stub.ChangeLayout(late))
        return sorted({each.invariant for each in there.finish()})


def test_a_late_request_has_no_effect():
    assert late_deletion() == []


@pytest.mark.planted
def test_the_invariant_detects_an_array_that_takes_late_requests():
    with replaced(LayoutService, "is_new", lambda _: lambda service, number: True):
        assert late_deletion() == ["arrays and VRM agree on datastores"]


@pytest.mark.planted
def test_the_invariant_detects_an_array_that_takes_sizes_from_the_file():
    forgetful = replaced(LayoutStore, "present", lambda _: lambda store, launched: launched)
    with forgetful, site(QUIET) as there:
        do(there, "Expand", "gold", devices=["lun-2"])
        restart_array(there)
        assert {each.invariant for each in there.finish()} == {"arrays and VRM agree on datastores"}


@pytest.mark.planted
def test_the_invariant_detects_a_vrm_that_does_not_store_layouts():
    unstored = replaced(DatastoreLog, "put", lambda _: DatastoreLog._take)
    with unstored, site(QUIET) as there:
        do(there, "Expand", "gold", devices=["lun-2"])
        restart_vrm(there)
        assert {each.invariant for each in there.finish(settled=True)} == {
            "arrays and VRM agree on datastores"
        }


@pytest.mark.seeds(1)
def test_random_changes_under_faults(seed, is_listed):
    trial = datastore_trial(seed)
    assert trial.found == "", "\n".join(trial.history)
    if is_listed:
        assert all(trial.outcomes.get((f"{verb}-datastore", "OK")) for verb in ("create", "expand"))


@pytest.mark.seeds(1)
def test_random_changes_with_standbys(seed):
    trial = datastore_trial(seed, standbys=True)
    assert trial.found == "", "\n".join(trial.history)


@pytest.mark.parametrize("target", ["new", "ds-2"])
def test_a_move_to_a_datastore_that_is_deleted_first_fails(target):
    with site(replace(QUIET, clients=(ClientSpec("orders", "db", every_s=1.0),))) as there:
        do(there, "Create", "new", devices=["lun-2"])
        volumes = VolumesStub(there.channel)
        (volume,) = there.ask(lambda: volumes.ListVolumes(volumes_pb2.ListVolumesQuery())).volumes
        order = volumes_pb2.MigrateVolumeOrder(volume=volume.id, datastore=target)
        array = listed(there)[target].array
        there.world.kill_array(array)
        move = there.ask(lambda: volumes.MigrateVolume(order))
        there.wait(0.5)
        there.world.run(there.world.start_array(array))
        do(there, "Delete", target)
        assert target in there.end(move).reason
        assert listed(there)["gold"].volumes == 1
        assert there.finish(settled=True) == []


def with_a_later_vm():
    later = PlannedVm(disk_vm("later", SAN), "later", start=True, created_s=200.0)
    return replace(QUIET, vms=(*QUIET.vms, later))


def evacuate(there: Site, datastore: str) -> None:
    order = EvacuateDatastoreOrder(datastore=datastore)
    there.order(lambda: EvacuationsStub(there.channel).EvacuateDatastore(order))


@pytest.mark.parametrize("deleted", [False, True])
@pytest.mark.parametrize("same_array", [False, True])
def test_a_later_vm_of_the_file_avoids_an_evacuated_datastore(deleted, same_array):
    with site(with_a_later_vm()) as there:
        if same_array:
            do(there, "Create", "new", devices=["lun-3"])
        evacuate(there, "gold")
        if deleted:
            do(there, "Delete", "gold")
        there.wait(200.0)
        there.settle()
        target = "new" if same_array else SAN_2.datastores[0].name
        assert listed(there)[target].volumes == 2
        assert sum(f"gold was replaced by {target}" in e.message for e in there.events()) == 1
        assert there.finish(settled=True) == []


def test_a_datastore_that_is_being_deleted_is_not_evacuated():
    with site(QUIET) as there:
        do(there, "Create", "new", devices=["lun-3"])
        there.world.kill_array("san-1")
        deletion = ask(there, "Delete", "new")
        with pytest.raises(grpc.aio.AioRpcError, match="new is being deleted by task"):
            evacuate(there, "new")
        there.world.run(there.world.start_array("san-1"))
        assert there.end(deletion).status == SUCCEEDED
        assert there.finish(settled=True) == []


def test_an_evacuated_datastore_is_deleted():
    with site(QUIET) as there:
        do(there, "Create", "new", devices=["lun-3"])
        evacuate(there, "gold")
        do(there, "Delete", "gold")
        restart_array(there)
        restart_vrm(there)
        do(there, "Create", "gold", devices=["lun-1"])
        found = listed(there)
        assert (found["new"].volumes, found["gold"].closed) == (1, "")
        assert there.finish(settled=True) == []
