"""VMs of clusters that overcommit memory have a swap file from their start to their stop."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster import Datacenter, TaskFailed
from cluster.roles.vrm.volumes.swap_files import VmSwapFiles
from cluster.studies.columns import estate_of
from fusion import spec
from fusion.policy.launch import place_launch
from fusion.spec import GIB, ArraySpec, ClusterSpec, DatastoreSpec
from fusion.studies.capacity.reserves import Reserves
from fusion.studies.initial import InitialPlacement
from fusion.studies.launched import launched
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.ha_world import SAN_2, disk_vm, stored
from tests.support.worlds.simulations import launching, simulate, violations, world_of

SAN = ArraySpec("san-1", (DatastoreSpec("ds-1", 5 * GIB), DatastoreSpec("tiny", GIB)))
NO_ROOM = "datastore ds-1 has 1 GiB free, not enough for the VM's 2 GiB swap file; expand"


def swapping(vms: int = 2) -> spec.Datacenter:
    """Return VMs of 2 GiB; their datastore has room for the swap files of two."""
    specs = [disk_vm(f"v-{k}", SAN) for k in range(1, vms + 1)]
    cluster = ClusterSpec("production", memory_overcommit=True)
    plain = stored(specs, cluster=cluster, arrays=(SAN, SAN_2))
    return replace(plain, hosts=tuple(replace(host, memory_ratio=1.5) for host in plain.hosts))


def swap_gib(dc: Datacenter) -> dict[str, float]:
    """Return the swap files on each datastore that has any, as operators see them."""
    dc.run(1.5)
    return {each.name: each.swap_bytes / GIB for each in dc.datastores if each.swap_bytes}


def test_without_room_a_vm_does_not_start_as_was_foreseen() -> None:
    ((name, why),) = place_launch(swapping(3), {}).why_none.items()
    assert why.startswith(NO_ROOM)
    with launching(swapping(3)) as dc:
        dc.run(10.0)
        assert world_of(dc).vrm_facts.start_failures == {name: why}
        with pytest.raises(TaskFailed, match=NO_ROOM):
            dc.vms[name].start()
        dc.vms["v-1"].stop()
        dc.vms[name].start()
        assert swap_gib(dc) == {"ds-1": 4} and violations(dc, settled=True) == []


def test_a_vm_keeps_its_room_until_it_stops() -> None:
    with simulate(swapping()) as dc:
        world_of(dc).arrays["san-1"].fill("ds-1", 99.0)
        dc.vms["v-1"].migrate()
        lost = dc.vms["v-1"].host
        dc.hosts[lost].crash()
        dc.fault("vrm_crash").heal()
        while any(vm.state != "running" for vm in dc.vms) or dc.vms["v-1"].host == lost:
            assert swap_gib(dc) == {"ds-1": 4} and dc.now < 120.0
        dc.fault("array_crash", "san-1").heal()
        assert swap_gib(dc) == {"ds-1": 4}
        dc.vms["v-2"].stop()
        dc.vms["v-1"].hibernate()
        assert swap_gib(dc) == {"ds-1": 2}
        dc.vms["v-1"].wake()
        dc.vms["v-1"].stop()
        assert swap_gib(dc) == {}


def test_the_file_follows_memory_and_reservation() -> None:
    # A datastore without a free byte would freeze its VMs.
    roomier = replace(SAN, datastores=(DatastoreSpec("ds-1", 5 * GIB + 1),))
    with simulate(replace(swapping(), arrays=(roomier, SAN_2))) as dc:
        first, second = dc.vms["v-1"], dc.vms["v-2"]
        first.set(memory="3GiB")
        assert swap_gib(dc) == {"ds-1": 5}
        with pytest.raises(TaskFailed, match="not enough for the VM's 3 GiB swap file"):
            second.set(memory="3GiB")
        assert second.memory_bytes == 2 * GIB
        first.set(memory_reservation="3GiB")
        assert swap_gib(dc) == {"ds-1": 2}
        second.set(memory="3GiB")
        with pytest.raises(TaskFailed, match="swap file"):
            first.set(memory_reservation=0)
        assert swap_gib(dc) == {"ds-1": 3} and violations(dc, settled=True) == []


def test_the_file_follows_the_first_volume() -> None:
    with simulate(swapping()) as dc:
        dc.volumes["vol-00000001"].migrate("ds-2")
        assert swap_gib(dc) == {"ds-1": 2, "ds-2": 2}
        assert not dc.volumes.audit().differences and violations(dc, settled=True) == []


@pytest.mark.parametrize("down", ["array", "vrm"])
def test_no_file_is_left_by_a_stop_while_a_party_is_down(down: str) -> None:
    with simulate(swapping()) as dc:
        with dc.fault("array_crash", "san-1"):
            dc.vms["v-1"].stop("force")
            with pytest.raises(TaskFailed, match="can't be created"):
                dc.vms["v-1"].start()
            if down == "vrm":
                dc.fault("vrm_crash").heal()
        dc.wait_until(lambda: dc.vms["v-2"].state == "running")
        assert swap_gib(dc) == {"ds-1": 2} and violations(dc, settled=True) == []


@pytest.mark.planted
def test_the_invariant_detects_a_file_that_is_left_behind() -> None:
    def keeping(target):
        return lambda files, array, number: target(files, array, number) or array.files.get(number)

    with replaced(VmSwapFiles, "_target", keeping), simulate(swapping(), checked=False) as dc:
        dc.vms["v-1"].stop()
        assert [each.invariant for each in violations(dc, settled=True)] == [
            "swap files match their VMs"
        ]


@pytest.mark.planted
def test_the_invariant_detects_a_start_without_room() -> None:
    careless = replaced(VmSwapFiles, "_has_enough", lambda _: lambda *_: True)
    with careless, launching(swapping(3), checked=False) as dc:
        dc.run(10.0)
        dc.vms["v-3"].start()  # the plan of the launch has left it out
        dc.run(10.0)
        assert len(dc.events.matching("vm.swap-file")) == 1
        assert [each.invariant for each in violations(dc)] == ["swap files match their VMs"]


def test_a_study_leaves_out_the_same_vms() -> None:
    datacenter = swapping(4)
    foreseen, estate = place_launch(datacenter, {}).why_none, estate_of(datacenter)
    placement = InitialPlacement(estate)
    state = launched(estate, placement)
    without = [vm for vm, host in enumerate(state.vm_host.tolist()) if host < 0]
    assert {estate.vm_names[vm]: placement.why_none(state, vm) for vm in without} == foreseen
    assert list(foreseen) == ["v-3", "v-4"]
    more, why = Reserves(swapping(1)).stored(datacenter.vms[0].spec, 10)
    assert (more, why) == (1, "datastore ds-1 has 1 GiB free, but the VM's swap file needs 2 GiB")
