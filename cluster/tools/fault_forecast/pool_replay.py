"""Pools during the simulation of a fault.

They serve all volumes during the launch, so that blocked VMs run, too. Then they stand still in
their present state while earlier faults are replayed, and go on when the new fault begins.
"""

from __future__ import annotations

from dataclasses import replace

from cluster.simulated.world.pool_access import SimulatedPools
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.fault_forecast.course import SAMPLE_EVERY_S, FaultCourse
from cluster.tools.fault_forecast.pools import with_states
from fusion.spec import Datacenter
from fusion.storage.pool_spec import Condition, PoolState

#: Time before the fault at which pools go on, so that they surely notice it.
_BEFORE_S = 0.1


def with_paused_pools(datacenter: Datacenter) -> Datacenter:
    """Return the datacenter that the simulation launches."""
    return with_states(datacenter, dict.fromkeys(datacenter.pools, PoolState(paused=True)))


class PoolReplay:
    """Leads the pools of ``world`` through ``course``, from the states in ``datacenter``."""

    def __init__(self, world: SimulatedWorld, datacenter: Datacenter, course: FaultCourse) -> None:
        self.pools = SimulatedPools(world)
        #: VMs that are blocked at the end of the fault, each with the datastore.
        self.blocked: dict[str, str] = {}
        self._course = course
        self._states = {name: datacenter.pools[name].state for name in world.datacenter.pools}
        self._has_states = False
        self._goes_on = False

    def follow(self) -> None:
        """Check the pools before a step of the run. The first call is at its beginning."""
        course, states = self._course, self._states
        if not states:
            return
        if not self._has_states:
            self._has_states = True
            self.pools.impose({name: replace(it, paused=True) for name, it in states.items()})
        until_fault_s = course.began_s - _BEFORE_S - course.now_s
        if not self._goes_on and until_fault_s < SAMPLE_EVERY_S:
            self._goes_on = True
            self.pools.impose(states, until_fault_s)
        if course.now_s < course.healed_s:
            self.blocked = self.pools.vms_with(Condition.BLOCKED)
