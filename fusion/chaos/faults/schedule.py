"""Schedules of faults: each with its kind, its targets, its beginning and its duration."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from fusion.base.periods import ROUNDING_S
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LateForwarding, Parameters, Turns


@dataclass(frozen=True, slots=True)
class Fault:
    """``targets`` (parties, VMs or datastores) suffer ``kind`` for ``lasts_s`` from ``at_s``.

    A kind without a duration does not end after ``lasts_s``, which is then 0 or the boot time of a
    guest, unless the fault ``is_timed``. The duration of a fault which lasts ``to_the_end`` of an
    experiment is only an upper limit.
    """

    kind: FaultKind
    at_s: float
    lasts_s: float
    targets: tuple[str, ...]
    parameters: Parameters = None
    to_the_end: bool = False
    is_timed: bool = False  # only for kinds that ``can_be_timed``
    #: Whether its targets crash because their site or their rack loses power.
    is_power_cut: bool = False

    @property
    def has_duration(self) -> bool:
        """Whether its effect lasts until it is healed."""
        return self.kind.spec.has_duration or self.is_timed

    @property
    def ends_s(self) -> float:
        return self.at_s + self.lasts_s

    def is_lasting_crash_of(self, host: str) -> bool:
        """Return whether it crashes only ``host``, for no set time, as ``host crash`` does.

        Such a fault also ends when an operator powers that host on or off, or removes it.
        """
        return self.kind is FaultKind.HOST_CRASH and self.targets == (host,) and not self.lasts_s

    @property
    def links_up_s(self) -> float:
        """Time from its beginning until its switch has links but doesn't forward, or infinity."""
        late = self.parameters
        delay_s = late.delay_s if isinstance(late, LateForwarding) else 0.0
        return max(self.lasts_s - delay_s, 0.0) if delay_s else math.inf

    @property
    def at_its_worst(self) -> Fault:
        """The fault with its worst effect at instant 0. Flapping begins with a cut."""
        return replace(self, at_s=-self.links_up_s if self.links_up_s < math.inf else 0.0)

    def has_links_after(self, after_s: float) -> bool:
        """Return whether the links of its switch are up, ``after_s`` the fault began."""
        return after_s + ROUNDING_S >= self.links_up_s

    def turns_s(self, after_s: float = 0.0) -> Iterator[float]:
        """Yield the times from its beginning, later than ``after_s``, when its effect changes."""
        if isinstance(self.parameters, Turns):
            yield from self.parameters.turns_s(after_s)
        elif after_s < self.links_up_s < math.inf:
            yield self.links_up_s

    def acts_at(self, now_s: float) -> bool:
        """Return whether it acts at an instant: a flapping one only does while it is down."""
        return not isinstance(self.parameters, Turns) or self.parameters.is_down(now_s - self.at_s)

    def __str__(self) -> str:
        parameters = f" {self.parameters or ''}".rstrip()
        period = f"from {self.at_s:g} s for {self.lasts_s:g} s"
        return f"{self.kind} on {', '.join(self.targets)}{parameters}, {period}"


#: Faults in the order of their beginning.
Schedule = tuple[Fault, ...]


def in_order(faults: Iterable[Fault]) -> Schedule:
    """Return ``faults`` as a schedule; those of one instant by kind and target."""
    kinds = list(FaultKind)
    return tuple(sorted(faults, key=lambda f: (f.at_s, kinds.index(f.kind), f.targets)))
