"""Counters of routine work in skipped time, where they grow as they did just before it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice

from cluster.runtime.routine_counters import RoutineCounters
from cluster.simulated.world.world import SimulatedWorld


def read_counters(world: SimulatedWorld) -> list[float]:
    """Return the counters of all living roles, in an order that lasts while nothing changes."""
    return [value for counters in _all_counters(world) for value in counters.read()]


def grow_counters(world: SimulatedWorld, by: Sequence[float]) -> None:
    """Add to each value of ``read_counters``. A record of another version may not fit."""
    if len(by) == len(read_counters(world)):
        rest = iter(by)
        for counters in _all_counters(world):
            counters.grow(list(islice(rest, len(counters.read()))))


def _all_counters(world: SimulatedWorld) -> Iterator[RoutineCounters]:
    pairs = filter(None, (world.vrm_pair, *world.storage.pairs.values()))
    nodes = (node for pair in pairs for node in pair.nodes.values())
    for role in (world.living_vrm, *world.arrays.values(), *nodes, *world.supply.living_agents()):
        if role is not None:
            yield from role.routine_counters()
