"""The course of a simulated fault: when it begins and ends, and when the simulation may end."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.simulated.stability_watch import GUARD_S, HORIZON_S, StabilityWatch
from cluster.tools.chaos.simulated.time_skips import ExtrapolatingSkips, acting_by_chance
from fusion.chaos.experiment.evidence import Measurement
from fusion.chaos.experiment.recovery import all_answered
from fusion.chaos.experiment.service_outages import SERVICE_GAUGE
from fusion.chaos.faults.parameters import Turns

#: Time between two measurements.
SAMPLE_EVERY_S = 1.0

#: Time after which a fault that acts by chance has shown what it does.
CHANCE_S = 300.0

#: The first part of that time has effects that do not recur, such as restarts.
_ONSET_S = 120.0

#: Guard under such a fault, where no time can be skipped.
_CHANCE_GUARD_S = 3 * CHANCE_S


@dataclass(frozen=True, slots=True)
class FaultInstants:
    """Instants of a simulation."""

    began_s: float
    #: Infinite if the fault lasts until it is healed.
    healed_s: float
    ended_s: float
    #: Whether nothing would have changed after the end, so that the outages there last for good.
    is_final: bool
    #: Time of a fault by chance that was not simulated, and the last time that stands for it.
    rest_s: float = 0.0
    sample_s: float = 0.0

    def in_rest_s(self, periods: Iterable[tuple[float, float, float]]) -> float:
        """Return the time that ``periods``, each with a weight, would take of ``rest_s``."""
        from_s = self.ended_s - self.sample_s
        parts = ((min(b, self.ended_s) - max(a, from_s), weight) for a, b, weight in periods)
        sampled_s = sum(max(lasted_s, 0.0) * weight for lasted_s, weight in parts)
        return self.rest_s * sampled_s / self.sample_s if sampled_s else 0.0

    def last_of(self, to_s: float) -> float:
        """Return the end of a period that the simulation has seen until ``to_s``."""
        return math.inf if self.is_final and to_s >= self.ended_s else min(to_s, self.ended_s)


class FaultCourse:
    """Leads a run through a fault from ``began_s`` to ``healed_s``, and on until it is stable.

    Earlier faults end by themselves until ``others_end_s``.
    """

    def __init__(
        self, world: SimulatedWorld, began_s: float, healed_s: float, others_end_s: float
    ) -> None:
        self.began_s = began_s
        self.healed_s = healed_s
        self.skips = ExtrapolatingSkips(world, SAMPLE_EVERY_S)
        self._others_end_s = others_end_s
        self._world = world
        self._watch = StabilityWatch(world, self.skips)
        self._rest_s = 0.0
        self._sample_s = 0.0

    @property
    def now_s(self) -> float:
        return self._world.loop.now_s - self.skips.began_s

    @property
    def unfinished(self) -> str:
        """Clause on the guard that has ended the run; empty if it came to rest."""
        return self._watch.unfinished

    def is_finished(self, samples: Sequence[Measurement]) -> bool:
        """Return whether nothing would happen any more."""
        now_s = self.now_s
        has_begun = now_s > self.began_s + SAMPLE_EVERY_S
        is_harmed = has_begun and not _is_all_up(samples)
        self._watch.guard_s = _CHANCE_GUARD_S if acting_by_chance(self._world) else GUARD_S
        is_stable = self._watch.is_stable(awaits_plans=is_harmed, awaits_late_effects=is_harmed)
        if has_begun and self._has_sampled_chance():
            return True
        awaits_healing = now_s <= self.healed_s + SAMPLE_EVERY_S < math.inf
        awaits_others = is_harmed and now_s <= self._others_end_s + SAMPLE_EVERY_S
        if is_stable and (not has_begun or awaits_healing or awaits_others):
            self.skips.until_s = math.inf  # the timetable ends the skip
            return bool(self.unfinished)
        is_left_to_chance = math.isinf(self.healed_s) and bool(acting_by_chance(self._world))
        return (is_stable and not is_left_to_chance) or bool(self.unfinished)

    def instants(self, ended_s: float) -> FaultInstants:
        is_final = not (self.unfinished or self._rest_s)
        return FaultInstants(
            self.began_s, self.healed_s, ended_s, is_final, self._rest_s, self._sample_s
        )

    def _has_sampled_chance(self) -> bool:
        """Return whether a fault by chance has shown enough to stand for much more of its time."""
        spans = acting_by_chance(self._world)
        faults = (span.fault.parameters for span in spans)
        turn_s = max((it.down_s + it.up_s for it in faults if isinstance(it, Turns)), default=1.0)
        sample_s = math.ceil((CHANCE_S - _ONSET_S) / turn_s) * turn_s
        if not spans or self._watch.since_change_s < _ONSET_S + sample_s:
            return False
        chance_ends_s = max(span.began_s + span.fault.lasts_s for span in spans)
        chance_left_s = chance_ends_s - self._world.loop.now_s
        rest_s = self.healed_s - self.now_s
        # What follows the end of an earlier fault has to be simulated, and so has a short rest.
        if rest_s < CHANCE_S or chance_left_s < min(rest_s, HORIZON_S) - SAMPLE_EVERY_S:
            return False
        self._rest_s = rest_s
        self._sample_s = sample_s
        self.skips.why_extrapolated = f"the effect of a {spans[0].fault.kind} fault is random"
        return True


def _is_all_up(samples: Sequence[Measurement]) -> bool:
    values = samples[-1].values
    all_run = values.get("vms_running_share", 0.0) == 1.0
    return all_run and values.get(SERVICE_GAUGE, 1.0) == 1.0 and all_answered(samples, 0.0)
