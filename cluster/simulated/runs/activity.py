"""Whether a world is busy, by the same declarations of its roles that allow skips of quiet time.

Surveys and forecasts ask for it, so that they need not know which timers a fault sets off. A role
declares each wait that can outlast a keepalive. Shorter waits follow a change, so the world also
counts as busy for that long after one, and for a whole lease after a fault.
"""

from __future__ import annotations

import math
from typing import NamedTuple

from cluster.runtime.quiet import SkipConditions
from cluster.simulated.runs.skip_conditions import (
    CHANGES,
    add_conditions_of_roles,
    add_conditions_of_timers,
    conditions_of_world,
    own_timers,
    rehearse,
    silence_s,
)
from cluster.simulated.world.fingerprints import fingerprint_of_entities, fingerprint_of_silences
from cluster.simulated.world.world import SimulatedWorld
from fusion.base.packet_loss import KEEPALIVE_S


class Busy(NamedTuple):
    """Something is under way that ends by itself, such as a migration or the boot of a host."""

    why: str
    #: Time that may be skipped without missing the end of the work; 0 unless it only waits.
    waits_s: float = 0.0


class Activity:
    """Follows the changes of ``world``. The caller asks about once a tick."""

    def __init__(self, world: SimulatedWorld, *, extrapolates: bool) -> None:
        self._world = world
        self._extrapolates = extrapolates
        self._silences: object = None
        self._entities: object = None
        self._changed_s = world.loop.now_s
        #: Instant until which the last changes may have effects that no role declares.
        self.settled_s = world.loop.now_s

    def busy(self) -> Busy | None:
        """Return what is under way; None if nothing changes before the next scheduled event."""
        self._follow_changes()
        if self._world.loop.now_s < self.settled_s:
            return Busy(CHANGES, self.settled_s - self._world.loop.now_s)
        conditions = self._conditions()
        if conditions.work:
            return Busy(conditions.work)
        if conditions.expected:
            return Busy(conditions.expected, max(conditions.most_s, 0.0))
        return None

    def next_effect_s(self) -> float:
        """Return the time until the next scheduled event that is no routine; else infinite."""
        return self._conditions().next_effect_s

    def next_plan_s(self, within_s: float) -> float:
        """Return the time until a plan of DRS or power management acts, or another event comes.

        It is infinite if neither happens ``within_s``.
        """
        conditions = self._conditions()
        conditions.end_within(within_s)
        rehearse(self._world, conditions)
        return conditions.most_s if conditions.most_s < within_s else math.inf

    def lasting_obstacle(self) -> str:
        """Return a clause on what prevents skips even when nothing is under way; else empty."""
        return self._conditions().lasting_obstacle

    def _follow_changes(self) -> None:
        world, now_s = self._world, self._world.loop.now_s
        silences = [fingerprint_of_silences(site) for site in world.sites]
        entities = fingerprint_of_entities(world)
        if (silences, entities) != (self._silences, self._entities):
            lasting_s = KEEPALIVE_S if silences == self._silences else silence_s(world)
            self.settled_s = max(self.settled_s, now_s + lasting_s)
            self._silences = silences
            self._entities = entities
            self._changed_s = now_s

    def _conditions(self) -> SkipConditions:
        world = self._world
        unchanged_s = world.loop.now_s - self._changed_s
        conditions = conditions_of_world(
            world, unchanged_s, counts_messages=False, extrapolates=self._extrapolates
        )
        add_conditions_of_roles(world, conditions)
        # Calls to silent parties may be older than the last change.
        longest_interval_s = max(silence_s(world), *conditions.intervals_s)
        add_conditions_of_timers(world, own_timers(world), conditions, longest_interval_s)
        return conditions
