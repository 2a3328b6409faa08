"""Downtime of services in a run, as the VRM has measured it."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.services.watch import ServiceWatch
from cluster.simulated.world.world import SimulatedWorld


@dataclass(frozen=True, slots=True)
class ServiceMeasures:
    """A service at the end of a run. ``lost_s`` is the time without answers, times the share of its
    users that had none.
    """

    name: str
    state: str
    lost_s: float


def service_measures(world: SimulatedWorld) -> tuple[ServiceMeasures, ...]:
    """Return the measures of each service; none while the VRM starts."""
    facts = world.vrm_facts
    if facts is None or not world.datacenter.services:
        return ()
    states = facts.part(ServiceWatch).states()
    return tuple(ServiceMeasures(name, str(one.state), one.lost_s) for name, one in states.items())
