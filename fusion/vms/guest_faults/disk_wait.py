"""The time for which a guest has waited for its disks, as its disk timeout counts it."""

from __future__ import annotations

from dataclasses import dataclass

#: Two waits with a shorter break are one. Hosts date the return of storage no better.
LEAST_BREAK_S = 1.0


@dataclass(slots=True)
class DiskWait:
    """One wait of one guest, which its host checks again and again while it lasts.

    A check covers the time since the last one. That time does not count if the guest sent no I/O,
    or if the check is later than ``longest_gap_s``: then the host itself has hung, with its guests.
    The wait moves with the guest to another host.
    """

    boot: int  # a guest that boots again begins a new wait
    checked_s: float
    waited_s: float = 0.0

    def has_ended(self, last_served_s: float) -> bool:
        """Return whether storage has served the guest since the last check."""
        return last_served_s > self.checked_s + LEAST_BREAK_S

    def count_until(self, now_s: float, longest_gap_s: float, *, sends_io: bool) -> None:
        gap_s = now_s - self.checked_s
        host_has_hung = gap_s > longest_gap_s
        if sends_io and not host_has_hung:
            self.waited_s += gap_s
        self.checked_s = now_s
