"""Clocks of hosts, as they display the time; durations are measured by another clock."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.runtime.clock import Clock, calendar_s


class HostClocks:
    """Clock of each host of a process: the datacenter's time plus an offset.

    It only dates what hosts report. Leases, time limits and heartbeats are durations on the steady
    ``Clock`` of the process, which is independent of the offset: no timer jumps, and no lease lasts
    longer than its array assumes.
    """

    def __init__(self, hosts: Iterable[str], clock: Clock) -> None:
        self._clock = clock
        self._ahead_s = dict.fromkeys(hosts, 0.0)

    def set_ahead(self, host: str, ahead_s: float) -> bool:
        """Set ``host``'s clock ahead by ``ahead_s`` (negative: behind).

        Returns whether that is a change.
        """
        changed = self._ahead_s[host] != ahead_s
        self._ahead_s[host] = ahead_s
        return changed

    def ahead_s(self, host: str) -> float:
        """Return the offset of ``host``'s clock from the datacenter's time."""
        return self._ahead_s[host]

    @property
    def steady_s(self) -> float:
        """Present instant on the clock that measures durations for all hosts."""
        return self._clock.now()

    def now(self, host: str) -> float:
        """Return the time that ``host``'s clock displays."""
        return calendar_s(self._clock) + self._ahead_s[host]
