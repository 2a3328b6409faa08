"""Ends of the leases that faults have cut off, for the search for quiet time.

Many parts of the VRM act about a lease after a party has fallen silent, and poll for that instant.
So the time around it runs exactly, and none of them has to declare its wait.
"""

from __future__ import annotations

import math
from collections import deque

from cluster.runtime.quiet import SkipConditions
from cluster.simulated.runs.skip_conditions import silence_s
from cluster.simulated.world.world import SimulatedWorld
from fusion.hosts.states import HostState

#: Renewals by which effects can come before a whole lease has passed since the fault: the last
#: renewal was earlier, and a host counts as dead when it is about to lose its lease.
_EARLY_RENEWALS = 3

_PLANNED = (HostState.NORMAL, HostState.MAINTENANCE, HostState.POWERED_OFF, HostState.BOOTING)
_RUNNING_OUT = "leases were running out"


class LeaseEnds:
    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        #: A fault that is noticed has come after this.
        self._looked_s = -math.inf
        #: For each recent fault, the first and the last instant of the effects of its leases.
        self._spans = deque[tuple[float, float]]()
        self._was_orderly = False

    def note(self, *, is_fault: bool) -> None:
        """Note a look at the world, and whether a fault has begun or ended since the last one."""
        now_s, sites = self._world.loop.now_s, self._world.sites
        while self._spans and self._spans[0][1] <= now_s:
            self._spans.popleft()
        if is_fault:
            if self._was_orderly:
                self._spans.clear()
            files = (site.datacenter for site in sites)
            least_s = min(it.lease_s - _EARLY_RENEWALS * it.renewal_s for it in files)
            self._spans.append((self._looked_s + least_s, now_s + silence_s(self._world)))
        self._looked_s = now_s
        self._was_orderly = bool(self._spans) and all(map(self._is_orderly, sites))

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        conditions.leases_may_end = bool(self._spans)
        if self._spans and not self._was_orderly:
            left_s = self._spans[0][0] - self._world.loop.now_s
            conditions.expect(_RUNNING_OUT, left_s)
            if left_s <= 0.0:
                conditions.busy_with(_RUNNING_OUT)

    def _is_orderly(self, site: SimulatedWorld) -> bool:
        """Return whether processes have only come and gone as planned, as in a reboot."""
        since_s, facts = site.loop.now_s - silence_s(self._world), site.vrm_facts
        if facts is None or any(it.ended_s is None or it.ended_s > since_s for it in site.faults):
            return False
        return all(host.state in _PLANNED for host in facts.hosts())
