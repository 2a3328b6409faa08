"""Clones of VMs in a whole datacenter, with clients and failures."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace

import grpc
import pytest

from cluster.rpc.v1 import clones_pb2 as pb
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.rpc.v1.clones_pb2_grpc import ClonesStub
from fusion.settings.fault_tolerance import PairSettings
from fusion.spec import ClientSpec, Datacenter, Durability, Vnic
from tests.simulated.snapshots.test_snapshots import (
    Orders,
    change,
    check,
    client_of,
    kill_all,
    kill_array,
    kill_host,
    kill_vrm,
)
from tests.support.availability.ha_world import SAN_1, SAN_2, disk_vm, stored
from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.plugins.seeded_tests import at_night
from tests.support.worlds.simulations import simulate, violations
from tests.support.worlds.site import Site, site

RUNNING, STOPPED = common_pb2.VM_STATE_RUNNING, common_pb2.VM_STATE_STOPPED
SUCCEEDED = vrm_pb2.TASK_STATUS_SUCCEEDED


def datacenter() -> Datacenter:
    """Return three hosts and two arrays, with a VM whose client appends 10 entries a second."""
    vms = [disk_vm("web", SAN_1, SAN_2), disk_vm("other")]
    client = ClientSpec("client", "web", every_s=0.1, time_limit_s=1.0, durability=Durability.DISK)
    return replace(stored(vms, arrays=(SAN_1, SAN_2)), clients=(client,))


@contextmanager
def served() -> Iterator[Site]:
    """Yield the datacenter once the client has been answered for a while."""
    with site(datacenter()) as there:
        there.wait(4.0)
        yield there


def clone(
    there: Site, name: str = "copy", vm: str = "web", snapshot: str = "", **settings: object
) -> vrm_pb2.Task:
    """Request clones; return their task, which may have just begun."""
    stub = ClonesStub(there.channel)
    settings = {"count": 1, **settings}
    request = pb.CloneVmRequest(
        request_id=f"clone {name} at {there.world.loop.now_s}",
        vm=vm,
        snapshot=snapshot,
        clones=pb.CloneSettings(name=name, **settings),
    )
    return there.ask(lambda: stub.CloneVm(request))


def cloned(there: Site, name: str = "copy", **settings: object) -> vrm_pb2.Task:
    task = there.end(clone(there, name, **settings))
    assert task.status == SUCCEEDED, task.reason
    return task


def refusal(request: Callable[[], object]) -> str:
    with pytest.raises(grpc.aio.AioRpcError) as refused:
        request()
    return refused.value.details() or ""


def order(there: Site, method: str, vm: str) -> vrm_pb2.Task:
    """Start, stop or delete a VM."""
    request = vrm_pb2.VmOrder(request_id=f"{method} {vm} at {there.world.loop.now_s}", vm=vm)
    return there.order(lambda: getattr(there.vrm, method)(request))


def number(there: Site, name: str) -> int:
    return int(there.vms()[name].id[2:])


def content(there: Site, name: str, volume: int = 0) -> dict[int, bytes | None]:
    """Return the blocks of a volume by offset."""
    facts = there.world.arrays["san-1" if volume == 0 else "san-2"].facts
    vm = number(there, name)
    return {at: facts.data(vm, volume, at) for at in facts.offsets(vm, volume)}


def snapshots(there: Site, name: str = "web") -> list[int]:
    """Return the numbers of all snapshots of a VM on its home array, hidden ones too."""
    return there.world.arrays["san-1"].facts.snapshots(number(there, name))


@pytest.mark.parametrize("linked", [False, True], ids=["full", "linked"])
def test_clones_have_the_disks_of_that_instant(linked: bool) -> None:
    with served() as there:
        cloned(there, "copy", linked=linked, start=True, count=3)
        there.wait(2.0)
        assert client_of(there).longest_gap_s < 0.3
        copy, source = content(there, "copy-1"), content(there, "web")
        assert 30 < len(copy) < len(source)
        assert copy.items() <= source.items()
        assert [vm.state for vm in there.vms().values()] == [RUNNING] * 5
        check(there)


@pytest.mark.parametrize("linked", [False, True], ids=["full", "linked"])
def test_clones_of_a_memory_snapshot_go_on_without_a_boot(linked: bool) -> None:
    with served() as there:
        orders = Orders(there)
        orders.done("Create", memory=True)
        there.wait(1.0)
        cloned(there, "copy", snapshot="s1", count=2, linked=linked, start=True)
        assert [task.kind for task in there.tasks()][-2:] == ["vm.wake"] * 2
        assert [there.vms()[name].state for name in ("copy-1", "copy-2")] == [RUNNING] * 2
        assert content(there, "copy-1").items() <= content(there, "web").items()
        cloned(there, "later", snapshot="s1", linked=linked)
        assert there.vms()["later"].state == common_pb2.VM_STATE_HIBERNATED
        order(there, "StartVm", "later")
        check(there)


def test_clones_have_addresses_of_their_own() -> None:
    plain = web_datacenter()
    (web, *others), named = plain.vms, Vnic("", port_group="web", address="10.0.10.77")
    web = replace(web, spec=replace(web.spec, vnics=(named,)))
    with simulate(replace(plain, vms=(web, *others))) as dc:
        dc.vms["web-1"].clone("copy", count=2, start=True)
        of_copies = [dc.net.ports[f"{name}.0"] for name in ("web-1", "copy-1", "copy-2")]
        assert of_copies[0].address == "10.0.10.77"
        assert len({port.address for port in of_copies} - {None}) == 3
        assert len({port.mac for port in of_copies}) == 3
        assert violations(dc) == []


def test_clones_are_not_protected() -> None:
    plain = datacenter()
    (web, other) = plain.vms
    spec = replace(other.spec, fault_tolerance=PairSettings())
    with site(replace(plain, vms=(web, replace(other, spec=spec)))) as there:
        there.wait(5.0)
        assert "has a standby on another host" in refusal(lambda: clone(there, vm="other"))
        order(there, "StopVm", "other")
        cloned(there, vm="other")
        vms = there.vms()
        assert vms["other"].spec.HasField("fault_tolerance")
        assert not vms["copy"].spec.HasField("fault_tolerance")


def test_a_cancelled_order_leaves_nothing() -> None:
    with served() as there:
        for moment_s in (0.0, 0.002, 0.004):
            task = clone(there, count=100)
            there.wait(moment_s)
            request = vrm_pb2.CancelTaskRequest(id=task.id)
            there.ask(lambda request=request: there.vrm.CancelTask(request))
            assert there.end(task).status == vrm_pb2.TASK_STATUS_CANCELLED
            assert there.vms().keys() == {"web", "other"}
        there.wait(1.0)
        assert snapshots(there) == []
        check(there)


def test_an_image_is_protected_until_its_last_clone_is_gone() -> None:
    with served() as there:
        snapshot = Orders(there)
        snapshot.done("Create")
        cloned(there, "old", linked=True, snapshot="s1")
        cloned(there, "new", linked=True, count=2)
        assert "delete those first" in snapshot.refusal("Delete")
        change(there, "StopVm")
        assert (
            "holds the base image for VM old (i-00000003), VM new-1 (i-00000004), VM new-2"
            in refusal(lambda: order(there, "DeleteVm", "web"))
        )
        for name in ("new-1", "new-2"):
            order(there, "DeleteVm", name)
        there.until(lambda: len(snapshots(there)) == 1, "the hidden snapshot to be deleted")
        order(there, "DeleteVm", "old")
        there.wait(1.0)
        snapshot.done("Delete")
        order(there, "DeleteVm", "web")
        assert there.finish() == []


def test_impossible_orders_change_nothing() -> None:
    with served() as there:
        before = there.vms().keys()
        for settings, reason in (
            ({"vm": "wbe"}, "did you mean web?"),
            ({"snapshot": "s1"}, "snapshot 's1' not found"),
            ({"count": 0}, "must be from 1 to 1000"),
            ({"count": 1001}, "must be from 1 to 1000"),
            ({"name": "web"}, "there is already a VM named web"),
            ({"name": "no name"}, "is not a valid name"),
            ({"cluster": "nowhere"}, "cluster 'nowhere' not found"),
            ({"datastore": "ds-9"}, "'ds-9' not found"),
            ({"datastore": "ds-2"}, "an array can only clone to its own datastores"),
        ):
            assert reason in refusal(lambda settings=settings: clone(there, **settings))
        change(there, "HibernateVm")
        assert "is hibernated; clone it while it is running" in refusal(lambda: clone(there))
        assert there.vms().keys() == before
        assert snapshots(there) == []


def test_a_vm_with_a_gpu_is_not_cloned() -> None:
    plain = datacenter()
    web, other = plain.vms
    other = replace(other, spec=replace(other.spec, gpu="gpu-0"))
    with site(replace(plain, vms=(web, other), clients=())) as there:
        assert "which can't be shared with another VM" in refusal(lambda: clone(there, vm="other"))


def test_a_full_datastore_leaves_no_clone() -> None:
    with served() as there:
        there.world.arrays["san-1"].fill("ds-1", 100.0)
        task = there.end(clone(there, count=3))
        assert "datastore ds-1 is full" in task.reason
        assert there.vms().keys() == {"web", "other"}
        there.until(lambda: snapshots(there) == [], "the hidden snapshot to be deleted")
        there.world.arrays["san-1"].fill("ds-1", 0.0)
        check(there)


def kill_array_and_vrm(there: Site) -> None:
    """Kill an array, and then the VRM while that is away."""
    there.world.kill_array("san-1")
    there.wait(1.0)
    kill_vrm(there)
    there.world.run(there.world.start_array("san-1"))


#: Failures with instants after the request, and whether the clones are linked. An order takes about
#: 10 ms, and its VMs boot for 2 s.
FAILURES = [
    (kill_vrm, 0.004, False),
    (kill_vrm, 0.006, True),
    (kill_array, 0.006, False),
    (kill_host, 1.0, True),
    (kill_all, 0.0, False),
    (kill_array_and_vrm, 0.006, True),
]
SWEEP = [
    (failure, moment_s, linked)
    for failure in (kill_vrm, kill_array, kill_host, kill_all, kill_array_and_vrm)
    for moment_s in (0.0, 0.002, 0.004, 0.006, 0.008, 1.0)
    for linked in (False, True)
    if (failure, moment_s, linked) not in FAILURES
]


@pytest.mark.parametrize(("failure", "moment_s", "linked"), [*FAILURES, *at_night(*SWEEP)])
def test_all_clones_exist_or_none(
    failure: Callable[[Site], None], moment_s: float, linked: bool
) -> None:
    with served() as there:
        task = clone(there, count=3, linked=linked, start=True)
        there.wait(moment_s)
        failure(there)
        task = there.end(task)
        there.wait(25.0)
        states = [vm.state for name, vm in there.vms().items() if name.startswith("copy")]
        assert len(states) in (0, 3), task.reason
        assert (task.status == SUCCEEDED or "all clones were created" in task.reason) is bool(
            states
        )
        assert len(snapshots(there)) == (1 if linked and states else 0)
        check(there)
