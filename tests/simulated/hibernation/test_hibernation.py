"""Hibernation and wake in a whole datacenter, with clients and failures."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

import grpc
import pytest

from cluster.roles.agent.hibernation import waking
from cluster.roles.vrm.hibernation import procedure as image_procedure
from cluster.roles.vrm.hibernation.procedure import ImageProcedure
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.roles.vrm.inventory.image_orders import ImageOrder
from cluster.rpc.v1 import agent_pb2, common_pb2, vrm_pb2
from cluster.simulated.runs.availability import measure, read_back
from cluster.simulated.world.process import SimulatedProcess
from cluster.simulated.world.world import SimulatedWorld
from fusion.hosts.memory.profiles import PROFILES
from fusion.spec import GIB, ClientSpec, Datacenter, Durability
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.vms.hibernation_trial import (
    GAP_S,
    KINDS,
    PLAN,
    hibernating_datacenter,
)
from tests.support.worlds.site import Site, site
from tests.support.worlds.trial import run_trial

RUNNING, HIBERNATED = common_pb2.VM_STATE_RUNNING, common_pb2.VM_STATE_HIBERNATED
REFUSED = grpc.StatusCode.FAILED_PRECONDITION


def datacenter(durability: Durability = Durability.RAM, **settings: object) -> Datacenter:
    """Return three hosts with a web server, whose client appends 50 entries a second."""
    web = replace(disk_vm("web"), memory=PROFILES["web-server"].of(2 * GIB), **settings)
    client = ClientSpec("client", "web", every_s=0.02, time_limit_s=1.0, durability=durability)
    return replace(stored([web, disk_vm("other")]), clients=(client,))


@contextmanager
def served(durability: Durability = Durability.RAM) -> Iterator[Site]:
    """Yield the datacenter once the client has been answered for a while."""
    with site(datacenter(durability)) as there:
        there.wait(4.0)
        yield there


def order(name: str) -> vrm_pb2.VmOrder:
    return vrm_pb2.VmOrder(request_id=f"request {name}", vm="web")


def hibernate(there: Site, name: str = "1") -> vrm_pb2.Task:
    return there.order(lambda: there.vrm.HibernateVm(order(f"hibernate {name}")))


def wake(there: Site, name: str = "1") -> vrm_pb2.Task:
    return there.order(lambda: there.vrm.WakeVm(order(f"wake {name}")))


def check_entries(there: Site) -> float:
    """Check that no entry is lost; return the longest gap that the client saw."""
    there.wait(3.0)
    after = measure(there.world, there.world.run(read_back(there.world)))
    assert (after.read_back.lost, after.read_back.unread) == (0, 0)
    assert there.found == []
    return after.longest_gap_s


@pytest.mark.parametrize("durability", list(Durability))
def test_a_vm_wakes_on_another_host_as_it_was(durability: Durability) -> None:
    with served(durability) as there:
        source = there.vms()["web"].host
        hibernate(there)
        vm = there.vms()["web"]
        assert (vm.state, vm.host) == (HIBERNATED, "")
        there.order(
            lambda: there.vrm.EnterMaintenance(
                vrm_pb2.MaintenanceOrder(
                    request_id="m", host=source, vms=vrm_pb2.VMS_OF_HOST_MIGRATE
                )
            )
        )
        there.wait(10.0)
        wake(there)
        vm = there.vms()["web"]
        assert vm.state == RUNNING
        assert vm.host not in ("", source)
        assert check_entries(there) > 10.0


def state_of(there: Site) -> int:
    vm = there.vms().get("web")
    return vm.state if vm is not None else -1


def refusal(there: Site, method: str, vm: str = "web") -> str:
    """Return the reason for which the VRM refuses an order."""
    with pytest.raises(grpc.aio.AioRpcError) as refused:
        request = vrm_pb2.VmOrder(request_id=f"refused {method} {vm}", vm=vm)
        there.ask(lambda: getattr(there.vrm, method)(request))
    assert refused.value.code() is REFUSED
    return refused.value.details() or ""


def settled(there: Site) -> None:
    """Wait until the VM rests; wake it if it is hibernated."""
    there.until(lambda: state_of(there) in (RUNNING, HIBERNATED), "the VM to rest")
    if state_of(there) == HIBERNATED:
        wake(there, "at the end")
    there.until(lambda: state_of(there) == RUNNING, "the VM to run")


def test_start_wakes_and_other_requests_are_refused() -> None:
    with served() as there:
        assert "can't wake VM web (i-00000001) while it is running" in refusal(there, "WakeVm")
        hibernation = there.ask(lambda: there.vrm.HibernateVm(order("hibernate")))
        busy = f"is busy with task {hibernation.id} (vm.hibernate)"
        for method in ("HibernateVm", "WakeVm", "StopVm", "DeleteVm", "StartVm", "PauseVm"):
            assert busy in refusal(there, method)
        assert there.end(hibernation).status == vrm_pb2.TASK_STATUS_SUCCEEDED
        for method in ("HibernateVm", "StopVm", "ResumeVm"):
            assert "while it is hibernated" in refusal(there, method)
        task = there.order(lambda: there.vrm.StartVm(order("start")))
        assert task.kind == "vm.wake"
        assert there.ask(lambda: there.vrm.StartVm(order("start"))).id == task.id, "a repetition"
        check_entries(there)


def test_a_vm_with_a_gpu_or_without_a_guest_is_refused() -> None:
    plain = datacenter()
    with_gpu = replace(plain.vms[0], spec=replace(plain.vms[0].spec, gpu="gpu-0"))
    off = replace(plain.vms[1], start=False)
    with site_of(replace(plain, vms=(with_gpu, off), clients=())) as there:
        assert "and GPU memory can't be saved" in refusal(there, "HibernateVm")
        assert "can't hibernate VM other (i-00000002) while it is stopped" in refusal(
            there, "HibernateVm", "other"
        )


@contextmanager
def site_of(plain: Datacenter) -> Iterator[Site]:
    """Yield a datacenter of which not all VMs start."""
    with SimulatedWorld(plain, seed=1) as world:
        there = Site(world)
        world.launch()
        there.until(lambda: state_of(there) == RUNNING, "the first VM to run")
        yield there


def test_a_cancelled_hibernation_loses_nothing() -> None:
    with served() as there:
        task = there.ask(lambda: there.vrm.HibernateVm(order("hibernate")))
        there.wait(1.0)
        there.ask(lambda: there.vrm.CancelTask(vrm_pb2.CancelTaskRequest(id=task.id)))
        assert there.end(task).status == vrm_pb2.TASK_STATUS_CANCELLED
        assert state_of(there) == RUNNING
        assert 1.0 < check_entries(there) < 2.0
        hibernate(there, "again")
        wake(there)
        check_entries(there)


def test_a_full_datastore_keeps_the_vm_running() -> None:
    with served() as there:
        there.world.arrays["san-1"].fill("ds-1", 100.0)
        task = there.end(there.ask(lambda: there.vrm.HibernateVm(order("hibernate"))))
        assert "datastore ds-1 is full" in task.reason
        there.world.arrays["san-1"].fill("ds-1", 0.0)
        there.until(lambda: state_of(there) == RUNNING, "the VM to go on")
        check_entries(there)


#: Instants after a request; a hibernation and a wake take about 2 s each.
MOMENTS_S = (0.0, 0.01, 1.0, 1.9, 2.2)


@pytest.mark.parametrize("moment_s", MOMENTS_S)
@pytest.mark.parametrize("wakes", [False, True], ids=["hibernate", "wake"])
@pytest.mark.parametrize("party", ["VRM", "array", "host"])
def test_nothing_is_lost_if_a_party_dies(party: str, wakes: bool, moment_s: float) -> None:
    with served(Durability.DISK if party == "host" else Durability.RAM) as there:
        if wakes:
            hibernate(there)
            method = there.vrm.WakeVm
        else:
            method = there.vrm.HibernateVm
        there.ask(lambda: method(order("disturbed")))
        there.wait(moment_s)
        host = there.vms()["web"].host
        match party:
            case "VRM":
                there.world.kill_vrm()
                there.wait(3.0)
                there.world.run(there.world.start_vrm())
            case "array":
                there.world.kill_array("san-1")
                there.wait(3.0)
                there.world.run(there.world.start_array("san-1"))
            case "host" if host:
                there.world.kill_host(host)
        there.wait(20.0)
        settled(there)
        check_entries(there)


def kill_at_grant(there: Site, host: str) -> None:
    """Kill ``host`` at the instant at which the array grants the next epoch of the VM."""
    array = there.world.arrays["san-1"].facts
    assert array is not None
    number, loop = 1, there.world.loop
    before = array.epoch(number)

    def look() -> None:
        if array.epoch(number) != before:
            loop.after_instant.unfollow(look)
            there.world.kill_host(host)

    loop.after_instant.follow(look)


def test_a_vm_stays_hibernated_if_its_host_dies_at_the_commit() -> None:
    with served(Durability.RAM) as there:
        host = there.vms()["web"].host
        kill_at_grant(there, host)
        task = there.end(there.ask(lambda: there.vrm.HibernateVm(order("hibernate"))))
        assert task.status == vrm_pb2.TASK_STATUS_SUCCEEDED
        assert state_of(there) == HIBERNATED
        there.wait(30.0)
        assert state_of(there) == HIBERNATED
        wake(there)
        assert there.vms()["web"].host != host
        check_entries(there)


def test_a_vm_restarts_from_disk_if_its_host_dies_as_it_wakes() -> None:
    with served(Durability.DISK) as there:
        hibernate(there)
        task = there.ask(lambda: there.vrm.WakeVm(order("wake")))
        kill_at_grant(there, there.vms()["web"].host)
        assert there.end(task).status == vrm_pb2.TASK_STATUS_FAILED
        there.until(lambda: state_of(there) == RUNNING, "the VM to run again")
        check_entries(there)


def test_a_vm_stays_hibernated_if_its_host_is_judged_dead_at_the_commit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    follow = ImageProcedure._follow

    async def judge(
        procedure: ImageProcedure, order: ImageOrder
    ) -> agent_pb2.ImageOrderProgress | None:
        progress = await follow(procedure, order)
        if progress is None or progress.outcome != agent_pb2.IMAGE_ORDER_OUTCOME_DONE:
            return progress
        procedure.host_lost(order.vm, FailoverCause.DEAD, 0.0)  # before the VRM has the outcome
        return agent_pb2.ImageOrderProgress()

    monkeypatch.setattr(ImageProcedure, "_follow", judge)
    with served(Durability.RAM) as there:
        hibernate(there)
        assert state_of(there) == HIBERNATED
        monkeypatch.undo()
        wake(there)
        check_entries(there)


def test_a_vm_that_wakes_after_its_host_was_judged_dead_is_found(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def judge(_: ImageProcedure, order: ImageOrder) -> image_procedure._Outcome:
        return image_procedure._Outcome(image_procedure._End.IN_IMAGE, order.epoch, "judged dead")

    with served(Durability.RAM) as there:
        hibernate(there)
        monkeypatch.setattr(ImageProcedure, "_wake_outcome", judge)
        task = there.end(there.ask(lambda: there.vrm.WakeVm(order("wake"))))
        assert (task.reason, state_of(there)) == ("judged dead", HIBERNATED)
        monkeypatch.undo()
        there.until(lambda: state_of(there) == RUNNING, "the VM to be found")
        there.wait(2.0)
        assert all("no host" in violation.text for violation in there.found), "it was unknown"
        there.found.clear()
        hibernate(there, "again")
        wake(there, "again")
        check_entries(there)


def test_a_vm_keeps_its_memory_if_an_earlier_wake_is_granted() -> None:
    """The first host hangs before its request, and goes on just before that of the second."""
    hung: dict[str, SimulatedProcess] = {}

    def make(true: Any) -> Any:
        async def request(arrays: Any, home: str, message: Any, *, clock: Any, **named: Any) -> Any:
            if not hung:
                process = there.world.supply.process(message.host)
                assert process is not None
                hung[message.host] = process
                process.hang()
                await clock.sleep(0.01)
            elif message.host not in hung:
                for process in hung.values():
                    process.wake()
                await clock.sleep(0.5)
            return await true(arrays, home, message, clock=clock, **named)

        return request

    with served(Durability.RAM) as there, replaced(waking, "request_hand_over", make):
        hibernate(there)
        first = there.end(there.ask(lambda: there.vrm.WakeVm(order("wake"))))
        assert "was lost before it had loaded the VM" in first.reason
        wake(there, "again")
        vm = there.vms()["web"]
        assert vm.state == RUNNING
        assert vm.host in hung
        assert all("but the VRM gave it to" in each.text for each in there.found), "it was unknown"
        there.found.clear()
        check_entries(there)


@pytest.mark.seeds(1)
def test_hibernation_under_random_faults(seed: int, is_listed: bool) -> None:
    trial = run_trial(seed, hibernating_datacenter(), plan=PLAN, gap_s=GAP_S, kinds=KINDS)
    assert not trial.found, "\n".join(trial.history)
    if is_listed:
        assert trial.outcomes["hibernate", "OK"]
