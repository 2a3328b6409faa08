"""Clients of hibernated VMs: their first request wakes the VM, if its plan allows that."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

import pytest

from cluster.roles.vrm.inventory import history
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.simulated.runs.availability import measure, read_back
from fusion.settings.hibernation import HibernationPlan, WakeOnRequest
from fusion.spec import ClientSpec, Durability
from tests.simulated.hibernation.test_hibernation_plans import AT_S, NIGHT, desks, order, until_s
from tests.support.worlds.site import Site, site

RUNNING, HIBERNATED = common_pb2.VM_STATE_RUNNING, common_pb2.VM_STATE_HIBERNATED


@contextmanager
def served(
    wakes: WakeOnRequest, *, clients: int = 1, every_s: float = 60.0, time_limit_s: float = 30.0
) -> Iterator[Site]:
    """Yield a VM that hibernates a minute after the launch, and has clients."""
    plan = HibernationPlan(at=NIGHT.at, wake_on_request=wakes)
    specs = tuple(
        ClientSpec(
            f"user-{n}",
            "desk-0",
            every_s=every_s,
            time_limit_s=time_limit_s,
            durability=Durability.RAM,
        )
        for n in range(clients)
    )
    with site(replace(desks(plan, 2), clients=specs)) as there:
        yield there


def wakes_of(there: Site) -> list[vrm_pb2.Task]:
    return [task for task in there.tasks() if task.kind == "vm.wake"]


def test_the_first_request_is_answered_after_the_wake() -> None:
    with served(WakeOnRequest.YES, clients=5, every_s=10.0) as there:
        until_s(there, AT_S + 90.0)
        assert [task.entity_name for task in wakes_of(there)] == ["desk-0"]
        assert there.vms()["desk-1"].state == HIBERNATED
        after = measure(there.world, there.world.run(read_back(there.world)))
        assert (after.read_back.lost, after.read_back.unread) == (0, 0)
        assert after.counts.answered == after.counts.requests > 50, "a request waited for the wake"
        assert 10.0 < after.longest_gap_s < 20.0
        assert there.found == []


@pytest.mark.parametrize("wakes", list(WakeOnRequest))
def test_a_vm_that_an_operator_hibernated_wakes_only_if_always(wakes: WakeOnRequest) -> None:
    with served(wakes, every_s=1.0, time_limit_s=1.0) as there:
        there.wait(3.0)
        order(there, "HibernateVm", "desk-0")
        there.wait(15.0)
        expected = RUNNING if wakes is WakeOnRequest.ALWAYS else HIBERNATED
        assert there.vms()["desk-0"].state == expected
        if expected == HIBERNATED:
            order(there, "WakeVm", "desk-0")


def test_requests_wake_a_vm_once_the_vrm_is_back() -> None:
    with served(WakeOnRequest.ALWAYS, every_s=5.0, time_limit_s=40.0) as there:
        there.wait(3.0)
        request = vrm_pb2.VmOrder(request_id="hibernate", vm="desk-0")
        there.ask(lambda: there.vrm.HibernateVm(request))
        there.wait(1.0)
        there.world.kill_vrm()
        there.wait(10.0)
        there.world.run(there.world.start_vrm())
        there.until(lambda: there.vms()["desk-0"].state == HIBERNATED, "the end of the order")
        there.until(lambda: there.vms()["desk-0"].state == RUNNING, "a request to wake the VM")
        there.wait(10.0)
        after = measure(there.world, there.world.run(read_back(there.world)))
        assert after.read_back.lost == 0
        assert after.counts.requests - after.counts.answered == 2, (
            "those without the VRM, which finds the VM"
        )


def test_the_reason_for_a_hibernation_is_kept_as_long_as_that(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(history, "KEPT", 4)
    with served(WakeOnRequest.YES, every_s=500.0) as there:
        both = lambda: {vm.state for vm in there.vms().values()} == {HIBERNATED}  # noqa: E731
        there.until(both, "the VMs to hibernate")
        for _ in range(3):
            order(there, "WakeVm", "desk-1")
            order(there, "HibernateVm", "desk-1")
        there.world.kill_vrm()
        there.world.run(there.world.start_vrm())

        async def located() -> vrm_pb2.LocateReply:
            return await there.vrm.Locate(vrm_pb2.LocateRequest(vms=["desk-0", "desk-1"]))

        assert list(there.world.run(located()).waits) == [True, False]
