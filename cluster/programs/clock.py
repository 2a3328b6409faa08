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
        self._at_s = self._last_s = 0.0
        self._wall_s: float | None = None

    def now(self) -> float:
        """Return the emulated instant; it never goes back."""
        runs = self._wall_s is not None and not self.paused
        passed_s = time.monotonic() - self._wall_s if self._wall_s is not None and runs else 0.0
        self._last_s = max(self._last_s, self._at_s + passed_s)
        return self._last_s

    def set(self, at_s: float, wall_s: float, *, paused: bool, waited_s: float) -> None:
        """Note that it was ``at_s`` when the monotonic clock showed ``wall_s``."""
        self._at_s, self._wall_s, self.waited_s = at_s, wall_s, waited_s
        if paused != self.paused:
            self.paused = paused
            self.pauses += paused
            self.changed()
