"""Account of quiet time that a simulation has skipped, and of the causes for the rest."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from fusion.units import format_duration

if TYPE_CHECKING:
    from fusion.arrays import Floats, Ints

#: Causes that a sentence names.
NAMED = 3


@dataclass(frozen=True, slots=True)
class Obstacle:
    """Cause for which time was simulated exactly, as a clause, and that time."""

    why: str
    lasted_s: float


@dataclass(frozen=True, slots=True)
class SkippedTime:
    """Time that was left out. ``not_skipped`` has the rest by its causes, the longest first."""

    skipped_s: float = 0.0
    not_skipped: tuple[Obstacle, ...] = ()
    #: The part of ``skipped_s`` in which changing loads were only sampled.
    sampled_s: float = 0.0

    @staticmethod
    def of(skipped_s: float, obstacles: Iterable[Obstacle], sampled_s: float = 0.0) -> SkippedTime:
        lasted_s = defaultdict[str, float](float)
        for each in obstacles:
            lasted_s[each.why] += each.lasted_s
        longest_first = sorted(lasted_s.items(), key=lambda each: -each[1])
        not_skipped = tuple(Obstacle(*each) for each in longest_first if each[1] > 1e-6)
        return SkippedTime(skipped_s, not_skipped, sampled_s)

    def __add__(self, other: SkippedTime) -> SkippedTime:
        skipped_s, sampled_s = self.skipped_s + other.skipped_s, self.sampled_s + other.sampled_s
        return SkippedTime.of(skipped_s, self.not_skipped + other.not_skipped, sampled_s)

    def __sub__(self, earlier: SkippedTime) -> SkippedTime:
        less = tuple(Obstacle(each.why, -each.lasted_s) for each in earlier.not_skipped)
        return self + SkippedTime(-earlier.skipped_s, less, -earlier.sampled_s)

    def __str__(self) -> str:
        skipped = format_duration(round(self.skipped_s)) if self.skipped_s else "nothing"
        causes = format_obstacles(self.not_skipped[:NAMED])
        text = f"{skipped} was skipped" + (f"; not skipped: {causes}" if causes else "")
        if self.sampled_s:
            text += (
                "; in skips longer than an hour, loads were only sampled, so CPU results are "
                "estimates and short load alarms may be missing"
            )
        return text


def format_obstacles(obstacles: Iterable[Obstacle]) -> str:
    return "; ".join(f"{format_duration(round(it.lasted_s))} because {it.why}" for it in obstacles)


class HostDemand(NamedTuple):
    """Processor demand ``[K, N]`` of the N VMs on a host, at K instants of skipped time."""

    host: str
    vm_numbers: Ints
    demand_mhz: Floats
