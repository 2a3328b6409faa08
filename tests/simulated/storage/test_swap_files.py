"""VMs of clusters that overcommit memory have a swap file from their start to their stop."""

from __future__ import annotations

from dataclasses import replace

import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm.volumes.swap_files import VmSwapFiles
from cluster.rpc.v1 import common_pb2, volumes_pb2, vrm_pb2
from cluster.simulated.world.world import SimulatedWorld
from cluster.studies.columns import estate_of
from fusion.policy.launch import place_launch
from fusion.spec import GIB, ArraySpec, ClusterSpec, Datacenter, DatastoreSpec
from fusion.studies.capacity.reserves import Reserves
from fusion.studies.initial import InitialPlacement
from fusion.studies.launched import launched
from tests.simulated.bugs.replacing import replaced
from tests.support.ha_world import SAN_2, disk_vm, stored
from tests.support.limited_volumes import Operator
from tests.support.site import RUNNING, Site, site

SAN = ArraySpec("san-1", (DatastoreSpec("ds-1", 5 * GIB), DatastoreSpec("tiny", GIB)))
NO_ROOM = "datastore ds-1 has 1 GiB free, too little for its swap file of 2 GiB; enlarge"


def swapping(vms: int = 2) -> Datacenter:
    """Return VMs of 2 GiB; their datastore has room for the swap files of two."""
    specs = [disk_vm(f"v-{k}", SAN) for k in range(1, vms + 1)]
    cluster = ClusterSpec("production", memory_overcommit=True)
    plain = stored(specs, cluster=cluster, arrays=(SAN, SAN_2))
    return replace(plain, hosts=tuple(replace(host, memory_ratio=1.5) for host in plain.hosts))


def swap_gib(there: Site) -> dict[str, float]:
    """Return the swap files on each datastore that has any, as operators see them."""
    there.wait(1.5)
    answer = there.ask(lambda: there.vrm.ListDatastores(vrm_pb2.ListDatastoresQuery()))
    return {each.name: each.swap_bytes / GIB for each in answer.datastores if each.swap_bytes}


def order(vm: str) -> vrm_pb2.VmOrder:
    return vrm_pb2.VmOrder(vm=vm)


def change(vm: str, field: str, gib: float) -> vrm_pb2.ReconfigureVmOrder:
    values = common_pb2.VmSpec(**{field: int(gib * GIB)})
    return vrm_pb2.ReconfigureVmOrder(vm=vm, spec=values, mask=FieldMask(paths=[field]))


def test_without_room_a_vm_does_not_start_as_was_foreseen() -> None:
    ((name, why),) = place_launch(swapping(3), {}).why_none.items()
    assert why.startswith(NO_ROOM)
    with SimulatedWorld(swapping(3), 1) as world:
        there = Site(world)
        operator = Operator(there)
        world.launch()
        there.wait(10.0)
        assert world.vrm_facts is not None and world.vrm_facts.start_failures == {name: why}
        assert NO_ROOM in operator.failure(there.vrm.StartVm, order(name))
        operator.order(there.vrm.StopVm, order("v-1"))
        operator.order(there.vrm.StartVm, order(name))
        assert swap_gib(there) == {"ds-1": 4} and there.finish(settled=True) == []


def test_a_vm_keeps_its_room_until_it_stops() -> None:
    with site(swapping()) as there:
        operator, world = Operator(there), there.world
        world.arrays["san-1"].fill("ds-1", 100.0)
        operator.order(there.vrm.MigrateVm, vrm_pb2.MigrateVmOrder(vm="v-1"))
        lost = there.vms()["v-1"].host
        world.kill_host(lost)
        world.kill_vrm()
        world.run(world.start_vrm())
        while not (there.all_run() and there.vms()["v-1"].host != lost):
            assert swap_gib(there) == {"ds-1": 4} and world.loop.now_s < 120.0
        world.kill_array("san-1")
        world.run(world.start_array("san-1"))
        assert swap_gib(there) == {"ds-1": 4}
        operator.order(there.vrm.StopVm, order("v-2"))
        operator.order(there.vrm.HibernateVm, order("v-1"))
        assert swap_gib(there) == {"ds-1": 2}
        operator.order(there.vrm.WakeVm, order("v-1"))
        operator.order(there.vrm.StopVm, order("v-1"))
        assert swap_gib(there) == {} and there.found == []


def test_the_file_follows_memory_and_reservation() -> None:
    with site(swapping()) as there:
        operator, reconfigure = Operator(there), there.vrm.ReconfigureVm
        operator.order(reconfigure, change("v-1", "memory_bytes", 3))
        assert swap_gib(there) == {"ds-1": 5}
        reason = operator.failure(reconfigure, change("v-2", "memory_bytes", 3))
        assert "too little for its swap file of 3 GiB" in reason
        assert there.vms()["v-2"].spec.memory_bytes == 2 * GIB
        operator.order(reconfigure, change("v-1", "memory_reservation_bytes", 3))
        assert swap_gib(there) == {"ds-1": 2}
        operator.order(reconfigure, change("v-2", "memory_bytes", 3))
        assert "swap file" in operator.failure(
            reconfigure, change("v-1", "memory_reservation_bytes", 0)
        )
        assert swap_gib(there) == {"ds-1": 3} and there.finish(settled=True) == []


def test_the_file_follows_the_first_volume() -> None:
    with site(swapping()) as there:
        operator = Operator(there)
        move = volumes_pb2.MigrateVolumeOrder(volume="vol-00000001", datastore="ds-2")
        operator.order(operator.volumes.MigrateVolume, move)
        assert swap_gib(there) == {"ds-1": 2, "ds-2": 2}
        assert not operator.audit().differences and there.finish(settled=True) == []


@pytest.mark.parametrize("down", ["array", "vrm"])
def test_no_file_is_left_by_a_stop_while_a_party_is_down(down: str) -> None:
    with site(swapping()) as there:
        operator, world = Operator(there), there.world
        world.kill_array("san-1")
        stop = vrm_pb2.VmOrder(vm="v-1", mode=common_pb2.STOP_MODE_FORCE)
        operator.order(there.vrm.StopVm, stop)
        assert "cannot be made" in operator.failure(there.vrm.StartVm, order("v-1"))
        if down == "vrm":
            world.kill_vrm()
            world.run(world.start_vrm())
        world.run(world.start_array("san-1"))
        there.until(lambda: there.vms()["v-2"].state == RUNNING, "the other VM")
        assert swap_gib(there) == {"ds-1": 2} and there.finish(settled=True) == []


@pytest.mark.planted
def test_the_invariant_detects_a_file_that_is_left_behind() -> None:
    def keeping(target):
        return lambda files, array, number: target(files, array, number) or array.files.get(number)

    with replaced(VmSwapFiles, "_target", keeping), site(swapping()) as there:
        Operator(there).order(there.vrm.StopVm, order("v-1"))
        assert [each.invariant for each in there.finish(settled=True)] == ["3 (swap files)"]


@pytest.mark.planted
def test_the_invariant_detects_a_start_without_room() -> None:
    careless = replaced(VmSwapFiles, "_has_enough", lambda _: lambda *_: True)
    with careless, SimulatedWorld(swapping(3), 1) as world:
        there = Site(world)
        world.launch()
        there.wait(10.0)
        assert [each.invariant for each in there.found] == ["3 (swap files)"]
        assert [each.kind for each in there.events()].count("vm.swap-file") == 1


def test_a_study_leaves_out_the_same_vms() -> None:
    datacenter = swapping(4)
    foreseen, estate = place_launch(datacenter, {}).why_none, estate_of(datacenter)
    placement = InitialPlacement(estate)
    state = launched(estate, placement)
    without = [vm for vm, host in enumerate(state.vm_host.tolist()) if host < 0]
    assert {estate.vm_names[vm]: placement.why_none(state, vm) for vm in without} == foreseen
    assert list(foreseen) == ["v-3", "v-4"]
    more, why = Reserves(swapping(1)).stored(datacenter.vms[0].spec, 10)
    assert (more, why) == (1, "datastore ds-1 has 1 GiB free, and its swap file needs 2 GiB")
