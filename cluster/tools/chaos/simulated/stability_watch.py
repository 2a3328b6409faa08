"""Finds the instant at which the effects of a fault are over, for surveys and forecasts.

No timer is added up here. The world says whether it is busy, and when its next event is due. The
run goes on, skipping the time in which it only waits, until neither is the case. A limit on the
time that is simulated exactly is only a guard: a run that reaches it has no complete answer.
"""

from __future__ import annotations

import math

from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.simulated.time_skips import TimeSkips
from fusion.units import format_duration

#: Emulated time that may be simulated exactly after a fault has begun or ended.
GUARD_S = 3600.0

#: Time after the last change of faults within which a late effect counts, such as a rebuild.
HORIZON_S = 365 * 86_400.0

#: A time that no run reaches.
NEVER_S = 100 * HORIZON_S

#: Plans of DRS after a fault that can still be its effect. Later ones only follow the loads.
PLANS = 3


class StabilityWatch:
    """Watches ``world`` once for each measurement, and sets how far its ``skips`` may go."""

    def __init__(self, world: SimulatedWorld, skips: TimeSkips) -> None:
        self.guard_s = GUARD_S
        #: Clause on the guard, once that is reached; empty before.
        self.unfinished = ""
        self._world = world
        self._skips = skips
        #: Time after a change of faults in which the plans of each cluster count.
        self._plans_s = {
            cluster.name: PLANS * cluster.balancing.interval_s if cluster.planned else 0.0
            for cluster in world.datacenter.clusters
        }
        #: The faults that have begun and ended, and when that last changed.
        self._faults: object = None
        self._changed_s = world.loop.now_s
        self._skipped_before_s = world.loop.skipped_s
        #: Instant of the scheduled event for which the run waits.
        self._awaited_s = -math.inf

    @property
    def since_change_s(self) -> float:
        """Time since a fault last began or ended."""
        return self._world.loop.now_s - self._changed_s

    @property
    def exact_s(self) -> float:
        """Time that was simulated exactly since a fault last began or ended."""
        return self.since_change_s - (self._world.loop.skipped_s - self._skipped_before_s)

    def is_stable(self, *, awaits_plans: bool, awaits_late_effects: bool) -> bool:
        """Return whether nothing is under way; if it ``awaits_late_effects``, nor scheduled.

        If it ``awaits_plans``, DRS may yet help, so its next plans count as events in any case.
        Otherwise DRS only makes room for VMs that wait, since its other moves need never end.
        """
        now_s, skips = self._world.loop.now_s, self._skips
        self._follow_faults()
        left_s = {
            cluster: self._changed_s + plans_s - now_s if awaits_plans else 0.0
            for cluster, plans_s in self._plans_s.items()
        }
        plans_left_s = max(left_s.values())
        skips.quiet.follows_plans = plans_left_s > 0
        self._world.policies.hold_vms({cluster for cluster in left_s if left_s[cluster] <= 0})
        busy = skips.activity.busy()
        if self.exact_s > self.guard_s and not self.unfinished:
            why = busy.why if busy else skips.activity.lasting_obstacle() or skips.quiet.cause
            after = format_duration(round(self.since_change_s))
            self.unfinished = f"the simulation hadn't settled after {after} because {why}"
        if busy:
            self._awaited_s = -math.inf
            skips.until_s = now_s + busy.waits_s
            return False
        if now_s >= self._awaited_s:
            next_s = self._next_event_s(plans_left_s, awaits_late_effects)
            if math.isinf(next_s):
                skips.until_s = now_s
                return True
            self._awaited_s = now_s + next_s
        skips.until_s = self._awaited_s
        return False

    def next_effect_s(self) -> float:
        """Return the time until the next late effect; infinite if the horizon has none."""
        in_s = self._skips.activity.next_effect_s()
        is_within_horizon = self._world.loop.now_s + in_s < self._changed_s + HORIZON_S
        return in_s if is_within_horizon else math.inf

    def _next_event_s(self, plans_left_s: float, with_late_effects: bool) -> float:
        return min(
            self._skips.activity.next_plan_s(plans_left_s) if plans_left_s > 0 else math.inf,
            self.next_effect_s() if with_late_effects else math.inf,
        )

    def _follow_faults(self) -> None:
        loop = self._world.loop
        if (faults := [span.ended_s for span in self._world.faults]) != self._faults:
            self._faults = faults
            self._changed_s = loop.now_s
            self._skipped_before_s = loop.skipped_s
            self._awaited_s = -math.inf
