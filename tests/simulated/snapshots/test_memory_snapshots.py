"""Snapshots with the memory of running VMs, in a whole datacenter with clients and failures."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace

import grpc
import pytest

from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.hosts.memory.profiles import PROFILES
from fusion.spec import GIB, ClientSpec, Datacenter, Dom0, Durability, Vnic
from tests.simulated.snapshots.test_snapshots import (
    Orders,
    change,
    check,
    client_of,
    kill_all,
    kill_host,
    kill_vrm,
)
from tests.support.availability.ha_world import SAN_1, SAN_2, disk_vm, stored
from tests.support.worlds.site import Site, site

RUNNING, STOPPED = common_pb2.VM_STATE_RUNNING, common_pb2.VM_STATE_STOPPED
HIBERNATED, NORMAL = common_pb2.VM_STATE_HIBERNATED, common_pb2.HOST_STATE_NORMAL


def datacenter(durability: Durability = Durability.RAM) -> Datacenter:
    """Return three hosts and two arrays, with a VM whose client appends 50 entries a second."""
    web = replace(disk_vm("web", SAN_1, SAN_2), memory=PROFILES["web-server"].of(2 * GIB))
    client = ClientSpec("client", "web", every_s=0.02, time_limit_s=1.0, durability=durability)
    facts = stored([web, disk_vm("other")], arrays=(SAN_1, SAN_2))
    return replace(facts, clients=(client,))


@contextmanager
def served(durability: Durability = Durability.RAM, seed: int = 1) -> Iterator[Site]:
    """Yield the datacenter once the client has been answered for a while."""
    with site(datacenter(durability), seed) as there:
        there.wait(4.0)
        yield there


def test_a_running_vm_returns_to_the_instant_with_its_memory() -> None:
    with served() as there:
        orders = Orders(there)
        orders.done("Create", memory=True)
        assert client_of(there).longest_gap_s < 0.2
        there.wait(3.0)
        orders.done("Restore")
        assert there.vms()["web"].state == RUNNING
        there.wait(1.0)
        client = client_of(there)
        assert (client.lost, client.rolled_back > 100) == (0, True)
        assert "vm.discarded" not in {event.kind for event in there.events()}
        check(there)


def test_pages_saved_first_cost_their_host_processor_time() -> None:
    with served() as there:
        agent = there.world.agent(there.vms()["web"].host)
        assert agent is not None

        def capacity_mhz() -> float:
            return float(agent.view.hosts.cpu_capacity_mhz.sum())

        idle_mhz = capacity_mhz()
        task = Orders(there).ask("Create", memory=True)
        there.wait(1.8)
        assert capacity_mhz() < idle_mhz
        there.end(task)
        assert capacity_mhz() == idle_mhz
        counters = agent.counters.snapshots
        assert (counters.pauses, counters.pages_saved_first > 0) == (1, True)
        assert 0.0 < counters.pause_s < 0.15


def test_the_memory_survives_other_states_of_the_vm() -> None:
    """A VM returns to its memory from every state, and on a host with room."""
    with served() as there:
        orders = Orders(there)
        orders.done("Create", memory=True)
        first = there.vms()["web"].host
        change(there, "HibernateVm")
        orders.done("Restore")
        change(there, "StopVm")
        there.world.kill_host(first)
        there.until(lambda: there.host_states()[first] != NORMAL, "the host to be lost")
        orders.done("Restore")
        assert there.vms()["web"].host not in ("", first)
        assert "stop it first" in orders.refusal("Restore", without_memory=True)
        change(there, "StopVm")
        orders.done("Restore", without_memory=True)
        assert there.vms()["web"].state == STOPPED
        assert "only running VMs have memory" in orders.refusal("Create", "s2", memory=True)
        change(there, "StartVm")
        assert there.finish() == []


@pytest.mark.parametrize("consistent", [False, True])
def test_a_consistent_snapshot_has_what_was_only_in_memory(consistent: bool) -> None:
    with served() as there:
        orders = Orders(there)
        there.wait(2.5)  # the last flush was some time ago
        orders.done("Create", consistent=consistent)
        assert client_of(there).longest_gap_s < 0.2
        change(there, "StopVm")
        orders.done("Restore")
        change(there, "StartVm")
        there.wait(1.0)
        assert (client_of(there).lost == 0) is consistent
        assert there.finish() == []


def test_a_cancelled_snapshot_is_undone() -> None:
    with served() as there:
        orders = Orders(there)
        task = orders.ask("Create", memory=True)
        there.wait(1.5)
        (running,) = [each for each in there.tasks() if each.id == task.id]
        assert 10 < running.progress_percent < 90
        assert f"is busy with task {task.id}" in orders.refusal("Create", "s2")
        there.ask(lambda: there.vrm.CancelTask(vrm_pb2.CancelTaskRequest(id=task.id)))
        assert there.end(task).status == vrm_pb2.TASK_STATUS_CANCELLED
        there.until(lambda: orders.states() == {}, "the snapshot to be undone")
        orders.done("Create", memory=True)
        check(there)


def test_a_vm_stays_as_it_is_while_its_restore_waits_for_an_array() -> None:
    with served() as there:
        orders = Orders(there)
        orders.done("Create", memory=True)
        array = there.world.array_process("san-2")
        array.hang()
        task = orders.ask("Restore")
        with pytest.raises(grpc.aio.AioRpcError, match=f"with task {task.id}"):
            change(there, "HibernateVm")
        array.wake()
        assert there.end(task).status == vrm_pb2.TASK_STATUS_SUCCEEDED
        change(there, "HibernateVm")
        change(there, "WakeVm")
        check(there)


def test_a_full_datastore_costs_only_the_snapshot() -> None:
    with served() as there:
        orders = Orders(there)
        there.world.arrays["san-1"].fill("ds-1", 100.0)
        assert "datastore ds-1 is full" in there.end(orders.ask("Create", memory=True)).reason
        there.world.arrays["san-1"].fill("ds-1", 0.0)
        there.until(lambda: orders.states() == {}, "the snapshot to be undone")
        check(there)


def kill_home(there: Site) -> None:
    """Kill the array that gets the memory."""
    there.world.kill_array("san-1")
    there.wait(2.0)
    there.world.run(there.world.start_array("san-1"))


KILLS = (kill_vrm, kill_home, kill_host, kill_all)

#: Orders, what happens during them, and the instant after the request. Memory is stored for 2 s; a
#: restore waits 9 s for the end of leases, and then reads it for 2 s.
FAILURES = [
    *(("Create", failure, 1.0) for failure in KILLS),
    *(("Restore", failure, 10.0) for failure in KILLS),
    ("Restore", kill_vrm, 1.0),
    ("Restore", kill_home, 1.0),
    ("Delete", kill_home, 0.002),
]


@pytest.mark.parametrize(("method", "failure", "moment_s"), FAILURES)
@pytest.mark.usefixtures("slow_restores")
def test_nothing_is_lost_by_a_second_failure(
    method: str, failure: Callable[[Site], None], moment_s: float
) -> None:
    with served(Durability.DISK) as there:
        orders = Orders(there)
        orders.done("Create", "s0", memory=True)
        orders.done("Create", "s1")
        there.wait(1.0)
        task = orders.ask(method, "s2" if method == "Create" else "s0", memory=method == "Create")
        there.wait(moment_s)
        failure(there)
        there.wait(25.0)
        there.end(task)
        if there.vms()["web"].state in (STOPPED, HIBERNATED):
            change(there, "StartVm")
        there.until(lambda: there.vms()["web"].state == RUNNING, "the VM to run")
        check(there)


def test_memory_that_cannot_be_stored_is_refused() -> None:
    """A GPU keeps its memory to itself, and five network cards are too many for a small Dom0."""
    facts = datacenter()
    web, other = facts.vms
    with_gpu = replace(web, spec=replace(web.spec, gpu="gpu-0"))
    wide = replace(other, spec=replace(other.spec, vnics=(Vnic("lan"),) * 5))
    hosts = tuple(replace(host, dom0=Dom0()) for host in facts.hosts)
    with site(replace(facts, hosts=hosts, vms=(with_gpu, wide), clients=())) as there:
        assert "and GPU memory can't be saved" in Orders(there).refusal("Create", memory=True)
        orders = Orders(there, "other")
        assert "needs 6 vCPUs and 3 GiB" in orders.refusal("Create", memory=True)
        orders.done("Create")
