"""Faults that have begun, with their instants."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

from fusion.chaos.faults.schedule import Fault


@dataclass(slots=True)
class FaultSpan:
    """A fault from its beginning. ``ends_s`` is the planned end, and ``ended_s`` the real one."""

    fault: Fault
    began_s: float
    ends_s: float | None = None
    ended_s: float | None = None

    @property
    def dated(self) -> Fault:
        """The fault with the instant at which it really began."""
        return replace(self.fault, at_s=self.began_s)

    def lasts_at(self, at_s: float) -> bool:
        return self.began_s <= at_s and (self.ended_s is None or at_s < self.ended_s)

    def changes_s(self, from_s: float, to_s: float) -> list[float]:
        """Return the instants of a period at which it began, ended, or changed its effect."""
        ended_s = math.inf if self.ended_s is None else self.ended_s
        instants_s = [self.began_s, ended_s]
        for after_s in self.fault.turns_s(max(from_s - self.began_s, 0.0)):
            if self.began_s + after_s > min(to_s, ended_s):
                break
            instants_s.append(self.began_s + after_s)
        return [at_s for at_s in instants_s if from_s <= at_s <= to_s]
