"""Emulated time within the supervisor."""

from __future__ import annotations

import time

from cluster.runtime.hooks import Event


class EmulatedClock:
    """Follows the wall clock from the last instant that the owner of the supervisor has sent."""

    def __init__(self) -> None:
        #: Whether the datacenter is paused; all programs are stopped then.
        self.paused = False
        #: Number of pauses so far.
        self.pauses = 0
        #: Wall time for which emulated time has waited for the machine.
        self.waited_s = 0.0
        #: Called when a pause begins or ends.
        self.changed = Event[[]]()
        self._at_s = self._until_s = self._last_s = self._wall_s = 0.0

    def now(self) -> float:
        """Return the emulated instant; it never goes back."""
        passed_s = 0.0 if self.paused else time.monotonic() - self._wall_s
        self._last_s = max(self._last_s, min(self._at_s + passed_s, self._until_s))
        return self._last_s

    def set(
        self, at_s: float, wall_s: float, until_s: float, *, paused: bool, waited_s: float
    ) -> None:
        """Note that it was ``at_s`` at a monotonic instant, and that it stops at ``until_s``."""
        self._at_s, self._wall_s, self._until_s, self.waited_s = at_s, wall_s, until_s, waited_s
        if paused != self.paused:
            self.paused = paused
            self.pauses += paused
            self.changed()
