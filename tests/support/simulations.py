"""The library's ``Datacenter`` for a specification, and the means to look inside its world."""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from cluster import Datacenter
from cluster.api.worlds.simulation import Simulation
from cluster.runtime.parties import VRM
from cluster.simulated.invariants import Violation
from cluster.simulated.world.world import SimulatedWorld
from fusion import spec
from tests.support.come_to_rest import come_to_rest
from tests.support.site import PATIENCE_S


def launching(described: spec.Datacenter, seed: int = 1) -> Datacenter:
    """Return a datacenter whose launch has just begun."""
    return Datacenter(Simulation(SimulatedWorld(described, seed)))


@contextmanager
def simulate(described: spec.Datacenter, seed: int = 1) -> Iterator[Datacenter]:
    """Yield a datacenter once all its VMs run."""
    with launching(described, seed) as dc:
        settle(dc)
        yield dc


def settle(dc: Datacenter) -> None:
    """Wait until the VRM answers, and every VM runs."""
    dc.wait_until(
        lambda: {vm["state"] for vm in dc.vms.to_dicts()} == {"running"},
        timeout=PATIENCE_S,
        every=0.5,
    )


def world_of(dc: Datacenter) -> SimulatedWorld:
    """Return its world, for facts of its parties and for failures at exact instants."""
    return _simulation(dc).world


def send(dc: Datacenter, stub: type, method: str, request: object) -> Any:
    """Return the VRM's answer to a message that the library would not send, or that has more."""
    world = world_of(dc)

    async def asked() -> Any:
        return await getattr(stub(world.network("operator").channel(VRM)), method)(request)

    return world.run(asked())


def violations(dc: Datacenter, *, settled: bool = False) -> list[Violation]:
    """Return the violations at an end without open orders: now, or once all has ``settled``."""
    simulation, calm_since_s = _simulation(dc), dc.now
    watch, found = simulation._watch, simulation._violations
    if settled:
        come_to_rest(watch, found, calm_since_s)
        calm_since_s = -math.inf  # everything has to be in order by now
    watch.finish(calm_since_s)
    taken = found.copy()
    found.clear()
    simulation.has_failed |= bool(taken)  # the end of its block does not raise them again
    return taken


def _simulation(dc: Datacenter) -> Simulation:
    assert dc._simulation is not None
    return dc._simulation
