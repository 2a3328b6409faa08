"""Faults that take management down, while the process of the VRM goes on."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from cluster.roles.vrm.vrm import Vrm
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.management import leaves_node_up, why_down
from fusion.chaos.faults.schedule import Fault


@asynccontextmanager
async def management_down(world: SimulatedWorld, fault: Fault) -> AsyncIterator[None]:
    """Keep management down within the block, also in VRMs that start meanwhile."""
    taken_down: list[Vrm] = []

    def reasons() -> list[str]:
        return [] if leaves_active_node_up(world, fault) else [why_down(fault)]

    def notify() -> None:
        for vrm in taken_down:
            vrm.management_faults.changed.notify()

    def take_down(vrm: Vrm) -> None:
        taken_down.append(vrm)
        vrm.management_faults.sources.append(reasons)
        vrm.management_faults.changed.notify()

    if world.vrm is not None:
        take_down(world.vrm)
    world.vrm_made.follow(take_down)
    if world.vrm_pair is not None:
        world.vrm_pair.address_moved.follow(notify)
    yield
    if world.vrm_pair is not None:
        world.vrm_pair.address_moved.unfollow(notify)
    world.vrm_made.unfollow(take_down)
    for vrm in taken_down:
        vrm.management_faults.sources.remove(reasons)
    notify()


def leaves_active_node_up(world: SimulatedWorld, fault: Fault) -> bool:
    return world.vrm_pair is not None and leaves_node_up(fault, world.vrm_pair.addressed)
