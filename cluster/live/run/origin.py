"""Instant of a launch, at which the time of all processes of a datacenter starts."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import UTC, datetime

from cluster.live.run.machine import clock_space
from cluster.runtime import wall_clock


@dataclass(frozen=True, slots=True)
class Origin:
    """An instant on two clocks: the monotonic one of a machine, and the calendar clock.

    Processes on that machine use the monotonic clock, so they agree after a sleep of the machine
    or a correction of the calendar. Except on Windows, that clock stops during a sleep. Other
    machines get an origin on their own clock from the supervisor, since their calendars may be
    wrong.
    """

    clock: str  # identity of the monotonic clock
    monotonic_s: float
    unix_s: float

    @staticmethod
    def now() -> Origin:
        return Origin(clock_space(), wall_clock.monotonic(), wall_clock.unix())

    @staticmethod
    def ago(elapsed_s: float) -> Origin:
        """Return the instant ``elapsed_s`` of wall time ago."""
        return Origin.now().earlier(elapsed_s)

    def earlier(self, by_s: float) -> Origin:
        return replace(self, monotonic_s=self.monotonic_s - by_s, unix_s=self.unix_s - by_s)

    def elapsed_s(self) -> float:
        """Return the wall time since the instant."""
        return wall_clock.monotonic() - self.here()

    def here(self) -> float:
        """Return the instant on the monotonic clock of this process."""
        if self.clock == clock_space():
            return self.monotonic_s
        return wall_clock.monotonic() - (wall_clock.unix() - self.unix_s)

    def date(self) -> datetime:
        """Return the date of the instant, in UTC."""
        return datetime.fromtimestamp(self.unix_s, UTC).replace(tzinfo=None)

    def refreshed(self) -> Origin:
        """Return the origin with a calendar time corrected by the sleep of the machine."""
        return replace(self, unix_s=wall_clock.unix() - (wall_clock.monotonic() - self.here()))
