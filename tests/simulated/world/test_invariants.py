"""Invariants hold in the product, and violations are reported precisely."""

from __future__ import annotations

from collections.abc import Awaitable, Iterator
from contextlib import contextmanager

import pytest

from cluster.rpc.v1 import common_pb2, vrm_pb2, vrm_pb2_grpc
from cluster.runtime.network import Plane
from cluster.runtime.parties import VRM
from cluster.simulated.invariants import Violation, Watch, settling_s
from cluster.simulated.invariants.watch import INVARIANTS
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.plan import FaultPlan
from fusion.fleet.room import Room
from fusion.spec import Datacenter
from fusion.vms.states import VmState
from tests.simulated.bugs.replacing import replaced
from tests.support.worlds.come_to_rest import come_to_rest
from tests.support.worlds.trial import (
    GAP_S,
    PLAN,
    STORED_PLAN,
    STRAGGLING,
    run_trial,
    small_datacenter,
    stored_datacenter,
)

ALONE, PACKED = small_datacenter(), small_datacenter(hosts=6, vms=16, hosts_per_actor=3)


@pytest.mark.seeds(101)
@pytest.mark.parametrize("packed", [False, True], ids=["alone", "packed"])
@pytest.mark.parametrize(
    ("plan", "gap_s"), [(PLAN, GAP_S), (STRAGGLING, 0.3)], ids=["plan", "straggling"]
)
def test_nothing_is_wrong_with_the_product(
    plan: FaultPlan, gap_s: float, packed: bool, seed: int, is_listed: bool
) -> None:
    trial = run_trial(seed, PACKED if packed else ALONE, plan=plan, gap_s=gap_s)
    assert not trial.found, "\n".join([trial.found, *trial.history])
    if is_listed:
        done = sum(count for (_, status), count in trial.outcomes.items() if status == "OK")
        assert done > 20, "operators had no chance"
    assert trial.checks > 200


# With 112, the outcome of a hibernation arrived after the loss of its host. With 172, one failed
# start left a VM that should run stopped. With 186, a host returned before the VRM had recorded
# that it missed settings.
@pytest.mark.seeds(112, 172, 186)
def test_nothing_is_wrong_with_high_availability(seed: int, is_listed: bool) -> None:
    """Hosts here share a process; ``test_host_clocks.py`` has hosts with a process each."""
    trial = run_trial(seed, stored_datacenter(hosts_per_actor=3), plan=STORED_PLAN)
    assert not trial.found, "\n".join([trial.found, *trial.history])
    if is_listed:
        assert trial.failovers > 0, "nothing was lost"
        assert trial.attempts > 400, "clients had no chance"


def test_looking_on_changes_nothing() -> None:
    first = run_trial(101, busy_until_s=50.0)
    again = run_trial(101, busy_until_s=50.0, unwatched_until_s=first.ended_s)
    assert (first.digest, first.outcomes) == (again.digest, again.outcomes)


def test_orders_and_faults_are_a_matter_of_the_seed() -> None:
    first, other = (run_trial(seed, unwatched_until_s=40.0) for seed in (7, 8))
    assert first.digest != other.digest
    assert first.outcomes != other.outcomes


@contextmanager
def watched(
    until_s: float = 12.0, datacenter: Datacenter | None = None
) -> Iterator[tuple[SimulatedWorld, Watch, list[Violation]]]:
    """Return a small datacenter at ``until_s``, with its VMs running, and the violations so far."""
    found: list[Violation] = []
    with SimulatedWorld(datacenter or small_datacenter(hosts=3, vms=6), seed=1) as world:
        watch = Watch(world, found.append)
        world.launch()
        world.run_until(until_s)
        yield world, watch, found


def test_a_datacenter_at_rest_has_converged() -> None:
    with watched() as (world, watch, found):
        world.run_until(settling_s(world.datacenter) + 1.0)
        watch.finish()
        assert found == []
        # The watch has found the invariants of all subjects.
        subjects = {invariant.__module__.split(".")[3] for invariant in INVARIANTS}
        assert subjects == {
            "availability",
            "convergence",
            "hosts",
            "images",
            "networks",
            "sites",
            "storage",
            "vms",
        }


def test_what_does_not_heal_is_found_once_there_was_time_for_it() -> None:
    with watched() as (world, watch, found):
        world.wires.cut("h-2", VRM, Plane.MANAGEMENT)
        world.run_until(60.0)
        watch.finish(calm_since_s=59.0)
        assert found == []
        watch.finish(calm_since_s=12.0)
        assert ("h-2",) in {violation.entities for violation in found}
        told = {violation.text for violation in found}
        assert "host h-2 is up, and the VRM has it disconnected" in told
        assert {violation.invariant for violation in found} == {"the datacenter converges"}


def test_a_vrm_that_never_came_back_is_found() -> None:
    with watched() as (world, watch, found):
        world.kill_vrm()
        world.run_until(60.0)
        watch.finish(calm_since_s=12.0)
        assert [violation.text for violation in found] == [
            "everything has healed, and there is no VRM"
        ]


@pytest.mark.parametrize("at_the_end", [False, True])
def test_changes_that_agents_and_vrm_hide_are_found_later(at_the_end: bool) -> None:
    with watched() as (world, watch, found):
        agent, vrm = world.agent("h-1"), world.vrm
        assert agent is not None
        assert vrm is not None
        assert vrm.facts is not None
        agent._host_group.viewed.clear()
        with agent._host_group.change() as fleet:
            fleet.start("h-1", 99, world.datacenter.vms[0].spec, seed=1)
        on = vrm.facts._inventory.vm_figures.host_row
        number = vrm.facts._inventory.vm_named("v-01").number
        on[number] = 2 if on[number] != 2 else 1  # without a new revision
        world.run_until(20.0)
        assert found == []
        if at_the_end:
            watch.finish()
        else:
            world.run_until(90.0)
        wrong = {entity for violation in found for entity in violation.entities}
        assert {"i-00000099", f"i-{number:08}"} <= wrong


def test_no_two_invariants_have_the_same_name() -> None:
    # The watch reports a violation once for each name, so one would hide the other.
    names = [make().name for make in INVARIANTS]
    assert len(set(names)) == len(names)


def test_an_instance_that_nobody_ordered_is_found_at_once_and_told_once() -> None:
    with watched() as (world, watch, found):
        agent = world.agent("h-1")
        assert agent is not None
        spec = world.datacenter.vms[0].spec
        with agent._host_group.change() as fleet:
            fleet.start("h-1", 99, spec, seed=1)
        world.run_until(20.0)
        (violation,) = [each for each in found if each.invariant != "agents and VRM agree on VMs"]
        assert violation.invariant == "at most one instance of a VM acts"
        assert violation.entities == ("i-00000099", "h-1")
        assert violation.text == "host h-1 holds VM i-00000099, but the VRM has it on no host"
        assert violation.at_s <= 13.0  # the next tick
        history = watch.history(violation.entities)
        assert any("VM i-00000099 is starting on host h-1" in line for line in history)
        assert any("has VM number 99, which is not in the inventory" in line for line in history)
        assert not any("h-2" in line for line in history)


async def _asked(call: Awaitable[object]) -> None:
    await call


def test_a_fenced_copy_of_a_vm_that_was_deleted_since_is_nothing_wrong() -> None:
    with watched(datacenter=stored_datacenter()) as (world, watch, found):
        assert world.vrm is not None
        assert world.vrm.facts is not None
        inventory = world.vrm.facts._inventory
        vm = next(vm for vm in inventory.vms.values() if vm.state is VmState.RUNNING)
        assert vm.host is not None
        host = vm.host
        process, agent = world.supply.process(host.name), world.agent(host.name)
        assert process is not None
        assert agent is not None
        process.hang()
        while not vm.failing_over:
            world.run_until(world.loop.now_s + 0.1)
        stub = vrm_pb2_grpc.VrmStub(world.network("operator").channel(VRM))
        stop = vrm_pb2.VmOrder(vm=vm.id, mode=common_pb2.STOP_MODE_FORCE)
        world.run(_asked(stub.StopVm(stop)))
        while vm.failing_over or vm.state is not VmState.STOPPED:
            world.run_until(world.loop.now_s + 0.1)
        world.run(_asked(stub.DeleteVm(vrm_pb2.VmOrder(vm=vm.id))))
        assert agent.copies.get(host.name, vm.number) is not None
        process.wake()
        come_to_rest(watch, found, calm_since_s=world.loop.now_s)
        assert agent.copies.get(host.name, vm.number) is None
        assert found == []


def test_memory_beyond_what_was_built_in_is_found() -> None:
    with (
        replaced(Room, "admit_memory", lambda _: lambda *claim: None),
        watched() as (world, watch, found),
    ):
        agent = world.agent("h-1")
        assert agent is not None
        with agent._host_group.change() as fleet:
            for number in range(90, 96):
                fleet.start("h-1", number, world.datacenter.vms[0].spec, seed=1)
        world.run_until(14.0)
        watch.finish(calm_since_s=14.0)
        texts = [
            each.text for each in found if each.invariant == "hosts stay within their capacity"
        ]
        assert texts == ["the VMs on host h-1 hold 23 GiB of memory and it has 11 GiB"]


def test_a_vm_that_vanishes_from_the_inventory_is_missed() -> None:
    with watched() as (world, _, found):
        assert world.vrm is not None
        assert world.vrm.facts is not None
        inventory = world.vrm.facts._inventory
        vm = next(vm for vm in inventory.vms.values() if vm.state is VmState.STOPPED)
        inventory.catalog.delete(vm)
        world.run_until(14.0)
        assert [each.text for each in found] == [
            f"VM {vm.id} is no longer in the inventory, and was not deleted"
        ]
