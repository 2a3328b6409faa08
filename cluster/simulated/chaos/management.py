"""Faults that take management down, while the process of the VRM goes on."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from cluster.roles.vrm.vrm import Vrm
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.management import REASONS
from fusion.chaos.faults.schedule import Fault


@asynccontextmanager
async def management_down(world: SimulatedWorld, fault: Fault) -> AsyncIterator[None]:
    """Keep management down within the block, also in VRMs that start meanwhile."""
    struck: list[Vrm] = []

    def reasons() -> list[str]:
        return [REASONS[fault.kind]]

    def strike(vrm: Vrm) -> None:
        struck.append(vrm)
        vrm.management_faults.sources.append(reasons)
        vrm.management_faults.changed.notify()

    if world.vrm is not None:
        strike(world.vrm)
    world.vrm_made.follow(strike)
    yield
    world.vrm_made.unfollow(strike)
    for vrm in struck:
        vrm.management_faults.sources.remove(reasons)
        vrm.management_faults.changed.notify()
