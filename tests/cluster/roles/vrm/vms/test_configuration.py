"""CPU settings whose order is under way while the VM comes to an end and starts elsewhere."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import grpc
import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.live.actors.stores import LiveStores
from cluster.roles.vrm.agents.client import AgentClient, AgentUnavailable
from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.tasks import Task, TaskStatus
from cluster.roles.vrm.vms.configuration import VmConfiguration, _restored, _stored
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.errors import FusionError, NotFound
from fusion.spec import GIB, Constant, CpuQos, PlannedVm, Trace
from fusion.vms.states import VmState
from tests.cluster.roles.vrm.tasks.test_tasks import failed
from tests.support.stand_ins import stands_in_for
from tests.support.worlds.stopped_clock import StoppedClock
from tests.support.worlds.virtual_time import in_virtual_time, until
from tests.support.worlds.vrm_world import World, datacenter, host, launched, vm


@stands_in_for(AgentClient)
class SlowHost:
    """Takes one order, and fails it when it is told to."""

    def __init__(self) -> None:
        self.taken = asyncio.Event()
        self.failing: asyncio.Future[FusionError] = asyncio.get_running_loop().create_future()

    async def reconfigure(self, host: Host, vm: Vm) -> None:
        self.taken.set()
        raise await self.failing


def configured(
    tmp_path: Path,
    error: FusionError,
    meanwhile: Callable[[Inventory, Vm], None],
) -> tuple[Vm, Task]:
    """Return the VM and the task of an order that fails after ``meanwhile`` happened."""

    async def run() -> tuple[Vm, Task]:
        store = VrmStore.open(LiveStores(tmp_path), failed)
        facts = datacenter([host("cna-01"), host("cna-02")], [])
        work: list[Awaitable[None]] = []
        core = Core.open(
            facts, store, StoppedClock(), lambda order: work.append(asyncio.ensure_future(order))
        )
        inventory = core.inventory
        (web,) = inventory.catalog.create([(vm("web"), "")])
        inventory.assignments.assign(web, inventory.hosts[0])
        inventory.vm_states.set_state(web, VmState.RUNNING)
        slow = SlowHost()
        configuration = VmConfiguration(
            core,
            agents=slow,
            admission=AdmissionControl(inventory, HostResync(inventory)),
            check_cards=lambda spec, vm: None,
        )
        values = common_pb2.VmSpec(cpu=common_pb2.CpuQos(shares=77))
        task = configuration.reconfigure(web, values, FieldMask(paths=["cpu.shares"]), "r1")
        await slow.taken.wait()
        meanwhile(inventory, web)
        slow.failing.set_result(error)
        await asyncio.gather(*work)
        return web, task

    return asyncio.run(run())


GONE = NotFound("VM i-00000001 is not on host cna-01; start it there first")
SILENT = AgentUnavailable("host cna-01 is not responding to requests")


def stops(inventory: Inventory, web: Vm) -> None:
    inventory.vm_states.set_state(web, VmState.STOPPED)


def starts_on(number: int) -> Callable[[Inventory, Vm], None]:
    def starts(inventory: Inventory, web: Vm) -> None:
        inventory.vm_states.set_state(web, VmState.STOPPED)
        inventory.assignments.assign(web, inventory.hosts[number])
        inventory.vm_states.set_state(web, VmState.STARTING)

    return starts


@pytest.mark.parametrize("error", [GONE, SILENT])
@pytest.mark.parametrize("meanwhile", [stops, starts_on(0), starts_on(1)])
def test_a_vm_that_stopped_meanwhile_starts_with_the_new_settings(
    tmp_path: Path, error: FusionError, meanwhile: Callable[[Inventory, Vm], None]
) -> None:
    web, task = configured(tmp_path, error, meanwhile)
    assert web.spec.cpu.shares == 77
    assert not web.cpu_unsure
    assert task.status is TaskStatus.SUCCEEDED


@pytest.mark.parametrize(("error", "unsure"), [(GONE, False), (SILENT, True)])
def test_a_vm_that_is_still_there_keeps_its_settings(
    tmp_path: Path, error: FusionError, unsure: bool
) -> None:
    web, task = configured(tmp_path, error, lambda *_: None)
    assert web.spec.cpu == vm("web").cpu
    assert web.cpu_unsure is unsure
    assert (task.status, task.reason) == (TaskStatus.FAILED, str(error))


def reconfigure(
    which: str, mask: Sequence[str], request_id: str = "", **values: Any
) -> vrm_pb2.ReconfigureVmOrder:
    return vrm_pb2.ReconfigureVmOrder(
        request_id=request_id,
        vm=which,
        spec=common_pb2.VmSpec(**values),
        mask=FieldMask(paths=mask),
    )


def in_a_lab(scenario: Callable[[World], Awaitable[None]]) -> None:
    """Run ``scenario`` in a datacenter with the running VM ``web`` and the stopped VM ``spare``."""
    vms = [PlannedVm(vm("web"), "web", start=True), PlannedVm(vm("spare"), "spare", start=False)]

    async def run() -> None:
        async with launched(datacenter([host("cna-01"), host("cna-02")], vms)) as world:
            await world.launched()
            await scenario(world)

    in_virtual_time(run())


def test_a_stopped_vm_starts_with_its_new_size() -> None:
    async def scenario(world: World) -> None:
        change = reconfigure("spare", ["vcpus", "memory_bytes"], vcpus=3, memory_bytes=5 * GIB)
        task = await world.end(await world.stub.ReconfigureVm(change))
        assert (task.kind, task.status) == ("vm.reconfigure", vrm_pb2.TASK_STATUS_SUCCEEDED)
        messages = [event.message for event in await world.events()]
        assert "VM spare (i-00000002): vcpus 3, memory 5 GiB" in messages
        start = vrm_pb2.VmOrder(vm="spare")
        assert (await world.end(await world.stub.StartVm(start))).status == task.status
        spec = (await world.vms())["spare"].spec
        assert (spec.vcpus, spec.memory_bytes, spec.name) == (3, 5 * GIB, "spare")

    in_a_lab(scenario)


def test_cpu_settings_and_priorities_change_while_a_vm_runs() -> None:
    async def scenario(world: World) -> None:
        cpu = common_pb2.CpuQos(limit_mhz=300.0)
        limit = reconfigure("web", ["cpu.limit_mhz"], "r1", cpu=cpu)
        task = await world.end(await world.stub.ReconfigureVm(limit))
        assert (task.kind, task.status) == ("vm.set-cpu", vrm_pb2.TASK_STATUS_SUCCEEDED)
        assert (await world.stub.ReconfigureVm(limit)).id == task.id
        high = common_pb2.RESTART_PRIORITY_HIGH
        both = reconfigure("web", ["ha", "restart_priority"], restart_priority=high)
        assert (await world.end(await world.stub.ReconfigureVm(both))).status == task.status
        spec = (await world.vms())["web"].spec
        assert (spec.cpu.limit_mhz, spec.ha, spec.restart_priority) == (300.0, False, high)

        async def limited() -> bool:
            return 0 < (await world.vms())["web"].cpu_used_mhz <= 300.0

        await until(limited)

    in_a_lab(scenario)


def test_what_cannot_change_is_refused_by_name() -> None:
    invalid, failed = grpc.StatusCode.INVALID_ARGUMENT, grpc.StatusCode.FAILED_PRECONDITION
    wrong = [
        (reconfigure("web", []), invalid, "mask: empty"),
        (reconfigure("web", ["cores"]), invalid, "mask: 'cores' is not a VM field"),
        (reconfigure("web", ["name"], name="db"), invalid, "name: can't be changed"),
        (reconfigure("spare", ["vcpus", "cluster"], vcpus=1), invalid, "cluster: can't"),
        (reconfigure("web", ["boot_s"], boot_s=4), failed, "boot_s: can only be changed while"),
        (reconfigure("web", ["vcpus"], vcpus=99), invalid, "vm.vcpus: 99 vCPUs is more than"),
        (
            reconfigure("web", ["memory_bytes"], memory_bytes=70 << 20),
            failed,
            "memory can't be removed",
        ),
        (reconfigure("web", ["memory_bytes"], memory_bytes=7 << 20), invalid, "did you mean 7GiB"),
        (reconfigure("spare", ["vcpus"], vcpus=0), invalid, "vm.vcpus: 0 is too few"),
        (reconfigure("spare", ["memory_bytes"], memory_bytes=99 * GIB), invalid, "vm.memory: 99"),
    ]

    async def scenario(world: World) -> None:
        before = {name: each.spec for name, each in (await world.vms()).items()}
        for order, status, sentence in wrong:
            with pytest.raises(grpc.aio.AioRpcError) as caught:
                await world.stub.ReconfigureVm(order)
            assert caught.value.code() is status, sentence
            assert sentence in str(caught.value.details())
        assert {name: each.spec for name, each in (await world.vms()).items()} == before

    in_a_lab(scenario)


def test_a_task_of_an_earlier_version_keeps_its_old_values() -> None:
    spec = vm("older")
    assert _restored("[7, Infinity, 100.0]", spec) == spec.with_cpu(
        CpuQos(7, reservation_mhz=100.0)
    )


def test_a_task_keeps_the_old_values_of_changed_fields_alone() -> None:
    before = vm("web", workload=Trace.of([7] * 10_000, 300.0))
    for change in ({"vcpus": 7, "ha": False}, {"cpu": CpuQos(7)}, {"pinned_to": "cna-01"}, {}):
        after = replace(before, **change)
        text = _stored(before, after)
        assert _restored(text, after) == before
        assert len(text) < 200
    after = replace(before, workload=Constant(5))
    assert _restored(_stored(before, after), after) == before
