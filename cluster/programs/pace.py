"""Pace of the wall clock, for a world whose time is virtual."""

from __future__ import annotations

from cluster.runtime import wall_clock

#: Lag that a world makes up for. Beyond it, emulated time has waited for the machine.
LONGEST_LAG_S = 0.25


class WallPace:
    """Ties emulated time to the wall clock, from the instant ``now_s`` on."""

    def __init__(self, now_s: float) -> None:
        #: Wall time that emulated time has lost outside pauses.
        self.waited_s = 0.0
        self.paused = False
        self._at_s, self._wall_s = now_s, wall_clock.monotonic()

    def due_s(self) -> float:
        """Return the emulated instant that the wall clock has reached."""
        return self._at_s if self.paused else self._at_s + wall_clock.monotonic() - self._wall_s

    def wall_s_at(self, at_s: float) -> float:
        """Return the monotonic instant at which an emulated one is due."""
        return self._wall_s + at_s - self._at_s

    def keep(self, now_s: float) -> None:
        """Sleep until the wall clock has reached ``now_s``, or give up a long lag."""
        ahead_s = now_s - self.due_s()
        if ahead_s > 0:
            wall_clock.sleep(ahead_s)
        elif -ahead_s > LONGEST_LAG_S:
            self.waited_s -= ahead_s
        if self.paused or -ahead_s > LONGEST_LAG_S:
            self._at_s, self._wall_s = now_s, wall_clock.monotonic()

    def set_paused(self, paused: bool, now_s: float) -> None:
        self.paused = paused
        self._at_s, self._wall_s = now_s, wall_clock.monotonic()
