"""Outages whose begin or end the VRM does not see, because it is down itself."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from cluster.roles.vrm.inventory.failover_log import Failover, FailoverCause
from cluster.simulated.world.world import SimulatedWorld
from fusion.vms.guest.client_log import RequestOutcome
from tests.support.availability.outages import EVERY_S, HEARTBEAT_S, compare, watched_datacenter

VM = "v-05"
STEP_S = 0.01


@pytest.fixture
def world() -> Iterator[SimulatedWorld]:
    with SimulatedWorld(watched_datacenter(), 1) as world:
        world.launch()
        yield world


def run_until(world: SimulatedWorld, met: Callable[[], object]) -> None:
    """Run until ``met`` returns a true value, for a minute at most."""
    until_s = world.loop.now_s + 60.0
    while not met():
        assert world.loop.now_s < until_s
        world.run_until(world.loop.now_s + STEP_S)


def failovers(world: SimulatedWorld) -> list[Failover]:
    """Return the failovers of ``VM``."""
    assert world.vrm is not None and world.vrm.facts is not None
    return [each for each in world.vrm.facts.failovers() if each.vm.name == VM]


def holder(world: SimulatedWorld) -> str:
    """Return the host that has ``VM`` by the VRM's inventory."""
    assert world.vrm is not None and world.vrm.facts is not None
    return next((each.host for each in world.vrm.facts.vms() if each.spec.name == VM), "")


def answered_after(world: SimulatedWorld, instant_s: float) -> bool:
    """Return whether the client of ``VM`` got an answer after ``instant_s``."""
    assert world.gateway is not None and world.gateway.facts is not None
    (client,) = (k for k, each in enumerate(world.datacenter.clients) if each.vm == VM)
    attempts = world.gateway.facts.attempts()[client]
    answered = attempts["outcome"] == RequestOutcome.ANSWERED
    return bool((answered & (attempts["ended_s"] > instant_s)).any())


def check(world: SimulatedWorld, count: int) -> list[Failover]:
    """Wait until ``count`` failovers of ``VM`` have ended, and compare them with the gaps."""
    run_until(world, lambda: [each.ended for each in failovers(world)] == [True] * count)
    world.run_until(world.loop.now_s + 5.0)
    measured, _ = compare(world)
    ours = [outage for outage in measured if outage.vm == VM]
    assert len(ours) == count
    for outage in ours:
        assert abs(outage.gap_s - outage.failover_s) <= HEARTBEAT_S + 2 * EVERY_S, outage
    return failovers(world)


def restart_without_vrm(world: SimulatedWorld) -> str:
    """Kill the host of ``VM``, and the VRM as soon as another host starts it; return that host."""
    run_until(world, lambda: world.gateway is not None and answered_after(world, 0.0))
    world.run_until(10.0)  # all others run as well
    world.kill_host(holder(world))
    run_until(world, lambda: any(each.started_s > 0 for each in failovers(world)))
    placed = holder(world)
    world.kill_vrm()
    return placed


def test_clients_find_a_restarted_vm_though_the_vrm_died_at_once(world: SimulatedWorld) -> None:
    restart_without_vrm(world)
    world.run_until(world.loop.now_s + 10.0)
    world.run(world.start_vrm())
    check(world, 1)


def test_a_vm_that_ran_between_two_losses_had_two_outages(world: SimulatedWorld) -> None:
    second = restart_without_vrm(world)
    killed_s = world.loop.now_s
    run_until(world, lambda: answered_after(world, killed_s))
    world.run_until(world.loop.now_s + 2.0)
    world.kill_host(second)
    world.run_until(world.loop.now_s + 1.0)
    world.run(world.start_vrm())
    first, last = check(world, 2)
    assert first.to_host is not None
    assert first.to_host.name == last.from_host.name == second


def test_an_outage_during_the_deployment_is_a_failover(world: SimulatedWorld) -> None:
    run_until(world, lambda: world.gateway is not None and answered_after(world, 0.0))
    assert world.vrm is not None and world.vrm.facts is not None
    assert not all(task.ended for task in world.vrm.facts.tasks()), "other VMs still boot"
    lost = holder(world)
    world.kill_vrm()
    world.kill_host(lost)
    world.run(world.supply.on(lost))
    world.run(world.start_vrm())
    (failover,) = check(world, 1)
    assert (failover.from_host.name, failover.cause) == (lost, FailoverCause.HALTED)
