"""Steps: the expected parts of a VM's return that have not begun yet."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass

from fusion.health.accounts.causes import WaitCause


@dataclass(frozen=True, slots=True)
class Step:
    """One expected wait, which begins when the one before it ends."""

    cause: WaitCause
    #: Host, VM or array that the words of the cause name.
    subject: str
    #: Infinite if no timer ends it.
    lasts_s: float = 0.0
    #: Instant before which it cannot end, if it waits for something that is under way.
    until_s: float = -math.inf
    #: Clause for people. No code reads it.
    detail: str = ""

    def ends_s(self, begins_s: float) -> float:
        return max(begins_s + self.lasts_s, self.until_s)


def time_of(cause: WaitCause, steps: Iterable[Step]) -> float:
    """Return the time of those ``steps`` that have ``cause``."""
    return sum((step.lasts_s for step in steps if step.cause is cause), 0.0)
