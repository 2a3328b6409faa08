"""Snapshots of VMs in a whole datacenter, with clients and failures."""

from __future__ import annotations

from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

import grpc
import pytest
from grpc import StatusCode

from cluster.roles.storage.layer_store import LayerStore
from cluster.roles.storage.snapshot_service import SnapshotService
from cluster.roles.vrm.snapshots.clients import SnapshotArrays
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc.v1 import common_pb2, service_pb2, vrm_pb2
from cluster.rpc.v1 import snapshots_pb2 as pb
from cluster.rpc.v1.service_pb2_grpc import GatewayStub
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY
from cluster.simulated.runs.availability import measure, read_back
from fusion.spec import ClientSpec, Datacenter, Durability
from tests.support.availability.ha_world import SAN_1, SAN_2, disk_vm, stored
from tests.support.worlds.site import Site, site

RUNNING, STOPPED = common_pb2.VM_STATE_RUNNING, common_pb2.VM_STATE_STOPPED
SUCCEEDED = vrm_pb2.TASK_STATUS_SUCCEEDED


def datacenter() -> Datacenter:
    """Return three hosts and two arrays, with a VM whose client appends 50 entries a second."""
    vms = [disk_vm("web", SAN_1, SAN_2), disk_vm("other")]
    client = ClientSpec("client", "web", every_s=0.02, time_limit_s=1.0, durability=Durability.DISK)
    return replace(stored(vms, arrays=(SAN_1, SAN_2)), clients=(client,))


@contextmanager
def served() -> Iterator[Site]:
    """Yield the datacenter once the client has been answered for a while."""
    with site(datacenter()) as there:
        there.wait(4.0)
        yield there


class Orders:
    """Orders about snapshots of a VM, each with an id of its own."""

    def __init__(self, there: Site, vm: str = "web") -> None:
        self._there, self._vm = there, vm
        self._stub = VmSnapshotsStub(there.channel)

    def ask(self, method: str, name: str = "s1", **settings: bool) -> vrm_pb2.Task:
        request_id = f"{method} {name} at {self._there.world.loop.now_s}"
        order = pb.SnapshotOrder(request_id=request_id, vm=self._vm, name=name, **settings)
        return self._there.ask(lambda: getattr(self._stub, f"{method}Snapshot")(order))

    def done(self, method: str, name: str = "s1", **settings: bool) -> vrm_pb2.Task:
        task = self._there.end(self.ask(method, name, **settings))
        assert task.status == SUCCEEDED, task.reason
        return task

    def refusal(self, method: str, name: str = "s1", **settings: bool) -> str:
        with pytest.raises(grpc.aio.AioRpcError) as refused:
            self.ask(method, name, **settings)
        return refused.value.details() or ""

    def states(self) -> dict[str, int]:
        async def asked() -> pb.ListVmSnapshotsReply:
            return await self._stub.ListVmSnapshots(pb.ListVmSnapshotsRequest(vm=self._vm))

        return {each.name: each.state for each in self._there.world.run(asked()).snapshots}


def change(there: Site, method: str, vm: str = "web", **settings: object) -> vrm_pb2.Task:
    request_id = f"{method} {vm} at {there.world.loop.now_s}"
    order = vrm_pb2.VmOrder(request_id=request_id, vm=vm, **settings)
    return there.order(lambda: getattr(there.vrm, method)(order))


def client_of(there: Site) -> service_pb2.ReadClientsReply.Client:
    """Return the results of the client, compared with the ledger."""

    async def asked() -> service_pb2.ReadClientsReply:
        stub = GatewayStub(there.world.network("operator").channel(GATEWAY, Plane.SERVICE))
        return await stub.ReadClients(service_pb2.ReadClientsRequest(verify=True), timeout=10.0)

    (client,) = there.world.run(asked()).clients
    assert client.verified
    return client


def check(there: Site) -> None:
    """Check that nothing is lost, and that all invariants hold."""
    there.wait(3.0)
    after = measure(there.world, there.world.run(read_back(there.world)))
    assert (after.read_back.lost, after.read_back.unread) == (0, 0)
    assert there.finish() == []


def test_a_vm_returns_to_the_instant_of_its_snapshot() -> None:
    with served() as there:
        orders = Orders(there)
        orders.done("Create")
        there.wait(2.0)
        assert client_of(there).longest_gap_s < 0.2
        assert "stop it first" in orders.refusal("Restore")
        change(there, "StopVm")
        orders.done("Create", "s2")
        orders.done("Restore")
        change(there, "StartVm")
        there.wait(2.0)
        client = client_of(there)
        assert (client.lost, client.rolled_back > 90) == (0, True)
        change(there, "StopVm")
        orders.done("Restore", "s2")
        orders.done("Delete")
        assert orders.states() == {"s2": pb.SNAPSHOT_STATE_READY}
        change(there, "StartVm")
        check(there)


def test_invalid_orders_change_nothing() -> None:
    with served() as there:
        orders = Orders(there)
        assert "not found on VM" in orders.refusal("Restore")
        assert "1 to 100 characters" in orders.refusal("Create", "")
        task = orders.ask("Create")
        assert f"is busy with task {task.id}" in orders.refusal("Create", "s2")
        assert there.end(task).status == SUCCEEDED
        assert "did you mean s1?" in orders.refusal("Delete", "s12")
        assert "already has a snapshot named s1" in orders.refusal("Create")
        change(there, "HibernateVm")
        assert "is hibernated" in orders.refusal("Create", "s2")
        assert "is hibernated" in orders.refusal("Restore")
        change(there, "WakeVm")
        check(there)


def test_a_silent_array_delays_the_snapshot_and_no_client() -> None:
    with served() as there:
        orders = Orders(there)
        there.world.kill_array("san-2")
        task = orders.ask("Create")
        there.wait(2.0)
        assert client_of(there).longest_gap_s < 0.2
        (waiting,) = [each for each in there.tasks() if each.id == task.id]
        assert waiting.reason == "waiting to retry: storage san-2 is not responding"
        there.world.run(there.world.start_array("san-2"))
        assert there.end(task).status == SUCCEEDED
        assert orders.states() == {"s1": pb.SNAPSHOT_STATE_READY}
        there.world.kill_array("san-2")
        task = there.end(orders.ask("Create", "s2"))
        assert "storage san-2 is not responding, and now the VM is paused" in task.reason
        there.world.run(there.world.start_array("san-2"))
        there.until(lambda: list(orders.states()) == ["s1"], "the snapshot to be undone")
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
    host = there.vms()["web"].host
    if host:
        there.world.kill_host(host)


def kill_all(there: Site) -> None:
    """Kill the host and an array, and then the VRM during the failover."""
    kill_host(there)
    there.world.kill_array("san-2")
    there.wait(5.0)
    kill_vrm(there)
    there.world.run(there.world.start_array("san-2"))


def migrate(there: Site) -> None:
    there.ask(lambda: there.vrm.MigrateVm(vrm_pb2.MigrateVmOrder(request_id="m", vm="web")))


def delete(there: Site) -> None:
    there.ask(lambda: there.vrm.DeleteVm(vrm_pb2.VmOrder(request_id="d", vm="web")))


def start(there: Site) -> None:
    there.ask(lambda: there.vrm.StartVm(vrm_pb2.VmOrder(request_id="s", vm="web")))


KILLS = (kill_vrm, kill_array, kill_host, kill_all)

#: What happens during each order, and the instant after its request. A slow restore first waits
#: for the end of leases.
FAILURES = [
    *(("Create", failure, 0.002) for failure in (*KILLS, migrate)),
    *(("Create at rest", failure, 0.002) for failure in (*KILLS, start, delete)),
    *(("Restore", failure, 0.002) for failure in (*KILLS, start, delete)),
    *(("Restore slowly", failure, 1.0) for failure in (*KILLS, start, delete)),
    *(("Delete", failure, 0.002) for failure in (*KILLS, migrate)),
]


@pytest.mark.parametrize(("method", "failure", "moment_s"), FAILURES)
def test_nothing_is_lost_by_a_second_failure(
    method: str,
    failure: Callable[[Site], Awaitable[None] | None],
    moment_s: float,
    request: pytest.FixtureRequest,
) -> None:
    if method == "Restore slowly":
        request.getfixturevalue("slow_restores")
        method = "Restore"
    with served() as there:
        orders = Orders(there)
        orders.done("Create", "s0")
        there.wait(1.0)
        if method in ("Create at rest", "Restore"):
            change(there, "StopVm")
        name = "s0" if method in ("Restore", "Delete") else "s1"
        task = orders.ask(method.partition(" ")[0], name)
        there.wait(moment_s)
        try:
            failure(there)
        except grpc.aio.AioRpcError as refusal:
            assert refusal.code() is grpc.StatusCode.FAILED_PRECONDITION
        there.wait(25.0)
        there.end(task)
        vm = there.vms().get("web")
        if vm is not None:
            if vm.state == STOPPED:
                change(there, "StartVm")
            there.until(lambda: there.vms()["web"].state == RUNNING, "the VM to run")
            check(there)
        else:
            assert there.finish() == []


def test_orders_cost_the_same_at_any_depth(monkeypatch: pytest.MonkeyPatch) -> None:
    """The VRM writes and requests as much for the last snapshot of a chain as for the first."""
    counted: Counter[str] = Counter()
    for owner, name in ((VrmStore, "write"), (SnapshotArrays, "_call"), (LayerStore, "apply")):
        monkeypatch.setattr(owner, name, counting(counted, name, getattr(owner, name)))
    with served() as there:
        orders, costs = Orders(there), []
        for method in ("Create", "Delete"):
            for number in range(1, 13):
                counted.clear()
                orders.done(method, f"s{number}")
                costs.append((method, dict(counted)))
    first, last = costs[0], costs[11]
    assert first == last
    first, last = costs[12], costs[22]  # the VM is at the one after that
    assert first == last


def counting(counted: Counter[str], name: str, true: Callable[..., Any]) -> Callable[..., Any]:
    """Return ``true``, with its calls counted under ``name``."""

    def call(*arguments: Any) -> Any:
        counted[name] += 1
        return true(*arguments)

    return call


@pytest.mark.parametrize("status", [StatusCode.DEADLINE_EXCEEDED, StatusCode.CANCELLED])
def test_an_array_that_is_late_is_named_as_such_whoever_notices_it(
    monkeypatch: pytest.MonkeyPatch, status: StatusCode
) -> None:
    async def late(_: object, __: object, context: grpc.aio.ServicerContext) -> None:
        await context.abort(status, "")

    monkeypatch.setattr(SnapshotService, "TakeSnapshot", late)
    with served() as there:
        task = there.end(Orders(there).ask("Create"))
        assert "its arrays took longer than" in task.reason
