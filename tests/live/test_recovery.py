"""A live VRM dies during operations, and hosts die and are switched on again.

The datacenter has no clients, hence no gateway.
"""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path

import grpc
import pytest

from cluster.live.run.processes import alive, processes_of
from cluster.rpc.enumerations import VM_STATE_OF
from cluster.rpc.v1 import vrm_pb2, vrm_pb2_grpc
from fusion.vms.states import VmState
from tests.support.launches.live_launch import (
    Launched,
    becomes,
    brought_up,
    datacenter_file,
    eventually,
)

pytestmark = pytest.mark.live


VMS = 40
BROKEN = (
    grpc.StatusCode.UNAVAILABLE,
    grpc.StatusCode.DEADLINE_EXCEEDED,
    grpc.StatusCode.CANCELLED,
)
ENDED = (
    vrm_pb2.TASK_STATUS_SUCCEEDED,
    vrm_pb2.TASK_STATUS_FAILED,
    vrm_pb2.TASK_STATUS_CANCELLED,
)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("recovery")


@pytest.fixture(scope="module")
def up(folder: Path) -> Iterator[Launched]:
    # No host may count as silent while all start many VMs.
    with brought_up(folder, datacenter_file(folder, "small", misses=10)) as launched:
        yield launched


async def tenaciously[T](call: Callable[[], Awaitable[T]]) -> T:
    """Retry until there is a response, as a client does if the VRM may die."""
    while True:
        try:
            return await call()
        except grpc.aio.AioRpcError as failure:
            assert failure.code() in BROKEN, failure
            await asyncio.sleep(0.1)


async def create(stub: vrm_pb2_grpc.VrmStub, like: vrm_pb2.Vm, number: int) -> vrm_pb2.Task:
    order = vrm_pb2.CreateVmRequest(request_id=f"r{number}", spec=like.spec, start=True)
    order.spec.name = f"made-{number:02}"
    return await tenaciously(lambda: stub.CreateVm(order, timeout=30))


async def ended_tasks(stub: vrm_pb2_grpc.VrmStub) -> list[vrm_pb2.Task]:
    """Return all tasks when every one has ended."""
    query = vrm_pb2.ListTasksQuery()
    while True:
        tasks = list((await tenaciously(lambda: stub.ListTasks(query, timeout=30))).tasks)
        if all(task.status in ENDED for task in tasks):
            return tasks
        await asyncio.sleep(0.2)


def test_migration_and_maintenance_end_no_process(up: Launched) -> None:
    becomes(up.vm_states, ["running"] * 3)
    pids = {name: host.pid for name, host in up.hosts().items()}
    (record,) = up.told("vm", "migrate", "web-01")["migrations"]
    assert record["outcome"] == "moved", record
    for host in pids:
        up.told("host", "maintenance", "enter", host)
        assert host not in {vm["host"] for vm in up.told("vm", "list")["vms"]}
        up.told("host", "maintenance", "exit", host, "--return")
    # After a crash, a host would have another process, or none, and its VMs a failover.
    assert {name: host.pid for name, host in up.hosts().items()} == pids
    assert up.host_states() == ["normal"] * 3
    assert up.vm_states() == ["running"] * 3
    assert up.told("failover", "list")["failovers"] == []
    assert up.told("client", "list")["clients"] == []
    assert "host.error" not in {event["kind"] for event in up.told("events")["events"]}


def test_a_vm_goes_through_a_file_with_its_memory(up: Launched, folder: Path) -> None:
    (vm, *_), file = up.told("vm", "list")["vms"], str(folder / "vm")
    assert up.told("vm", "export", vm["name"], file, "--memory")["memory"]
    tasks = up.told("vm", "import", file, "copy", "--start")["tasks"]
    assert [task["kind"] for task in tasks] == ["vm.import", "vm.wake"]
    up.told("vm", "stop", "copy", "--mode", "force")
    up.told("vm", "delete", "copy")


def test_a_stopped_vm_is_found_where_it_was_last(up: Launched) -> None:
    """It starts on the host that the order names, and another VRM has its last host."""
    text, victim = "<domain/>", up.pid_of("vrm")

    async def ask[T](question: Callable[[vrm_pb2_grpc.VrmStub], Awaitable[T]]) -> T:
        async with grpc.aio.insecure_channel(up.state.vrm_address) as channel:
            return await tenaciously(lambda: question(vrm_pb2_grpc.VrmStub(channel)))

    for host in ("cna-02", "cna-01"):
        up.told("vm", "stop", "web-01")
        up.told("vm", "start", "web-01", "--host", host)
        (vm,) = [each for each in up.told("vm", "list")["vms"] if each["name"] == "web-01"]
        assert vm["host"] == host
    up.told("vm", "stop", "web-01")
    order = vrm_pb2.ReconfigureVmOrder(vm="web-01", definition=text)
    asyncio.run(ask(lambda stub: stub.ReconfigureVm(order, timeout=30)))
    os.kill(victim, signal.SIGKILL)
    query = vrm_pb2.ListVmsQuery(last_hosts=["cna-01"], definitions=True)
    (found,) = asyncio.run(ask(lambda stub: stub.ListVms(query, timeout=30))).vms
    assert (found.spec.name, found.last_host, found.definition) == ("web-01", "cna-01", text)
    eventually(
        "the run's record names the VRM that came back",
        lambda: any(p.what == "vrm" and p.pid != victim for p in up.state.processes),
    )
    up.told("vm", "start", "web-01")


def test_a_vrm_killed_while_vms_are_created_finishes_each_of_them(up: Launched) -> None:
    victim = up.pid_of("vrm")

    async def scenario() -> tuple[set[str], list[vrm_pb2.Task], list[vrm_pb2.Vm]]:
        async with grpc.aio.insecure_channel(up.state.vrm_address) as channel:
            stub = vrm_pb2_grpc.VrmStub(channel)
            like = (await stub.ListVms(vrm_pb2.ListVmsQuery(), timeout=30)).vms[0]
            given = [asyncio.create_task(create(stub, like, number)) for number in range(VMS)]
            await asyncio.wait(given, return_when=asyncio.FIRST_COMPLETED)
            os.kill(victim, signal.SIGKILL)
            answered = {task.id for task in await asyncio.gather(*given)}
            tasks = await ended_tasks(stub)
            vms = list((await stub.ListVms(vrm_pb2.ListVmsQuery(), timeout=30)).vms)
            return answered, tasks, vms

    answered, tasks, vms = asyncio.run(asyncio.wait_for(scenario(), 180))
    eventually(
        "the run's record names the VRM that came back",  # which may have ended all tasks by then
        lambda: any(p.what == "vrm" and p.pid != victim for p in up.state.processes),
    )
    created = [task for task in tasks if task.kind == "vm.create"]
    assert {task.id for task in created} == answered
    assert [(task.status, task.reason) for task in created] == [
        (vrm_pb2.TASK_STATUS_SUCCEEDED, "")
    ] * VMS
    known = {vm.id: (vm.host, VM_STATE_OF[vm.state]) for vm in vms}
    assert len({vm.spec.name for vm in vms}) == len(known) == VMS + 3
    assert {state for _, state in known.values()} == {VmState.RUNNING}
    assert up.held() == known


def test_a_crashed_host_has_no_process_until_it_is_switched_on(up: Launched) -> None:
    (process,) = [each for each in processes_of(up.state) if each.pid == up.pid_of("cna-02")]
    crash = up.fusion("host", "crash", "cna-02")
    assert crash.returncode == 0, crash.stderr
    assert not alive(process)
    eventually("the VRM misses it", lambda: up.host_states()[1] in {"disconnected", "faulty"})
    on = up.fusion("host", "on", "cna-02")
    assert on.returncode == 0, on.stderr
    assert "cna-02: normal" in on.stdout
    assert up.hosts()["cna-02"].incarnation == 2
    assert up.hosts()["cna-02"].pid == up.pid_of("cna-02")
    assert up.told("chaos", "status") == {"faults": []}


@pytest.mark.parametrize("is_fault", [True, False], ids=["host crash", "kill"])
def test_healing_brings_a_crashed_host_back(up: Launched, is_fault: bool) -> None:
    if is_fault:
        assert up.fusion("host", "crash", "cna-02").returncode == 0
    else:
        os.kill(up.pid_of("cna-02"), signal.SIGKILL)
    eventually("the VRM misses it", lambda: up.host_states()[1] in {"disconnected", "faulty"})
    status = up.told("chaos", "status")
    assert (len(status["faults"]), status["crashed_hosts"]) == (is_fault, [{"name": "cna-02"}])
    assert up.told("chaos", "heal")["crashed_hosts"] == [{"name": "cna-02", "failure": ""}]
    becomes(up.host_states, ["normal"] * 3)
    assert up.told("chaos", "status") == {"faults": []}


def test_a_killed_host_is_switched_on_again(up: Launched) -> None:
    os.kill(up.pid_of("cna-03"), signal.SIGKILL)
    eventually("the VRM misses it", lambda: up.host_states()[2] in {"disconnected", "faulty"})
    on = up.fusion("host", "on", "cna-03")
    assert on.returncode == 0, on.stderr
    assert up.hosts()["cna-03"].incarnation == 2
    becomes(up.host_states, ["normal"] * 3)


def test_a_host_that_was_switched_off_stays_off_over_a_death_of_the_vrm(up: Launched) -> None:
    off = up.fusion("host", "off", "cna-01", "--force")
    assert off.returncode == 0, off.stderr
    assert "cna-01: powered-off" in off.stdout
    assert "cna-01" not in {process.what for process in up.state.processes}
    victim = up.pid_of("vrm")
    os.kill(victim, signal.SIGKILL)
    eventually(
        "another process is the VRM",
        lambda: any(p.what == "vrm" and p.pid != victim for p in up.state.processes),
    )
    becomes(up.host_states, ["powered-off", "normal", "normal"])
    refused = up.fusion("host", "off", "cna-01")
    assert refused.returncode != 0
    assert "it is already off" in refused.stderr
