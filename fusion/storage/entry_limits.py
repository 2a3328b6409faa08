"""Pace of the entries that a guest writes to a volume with limits. Each entry is one write."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import NamedTuple

from fusion.settings.disk_loads import NO_QOS, VolumeQos

#: Share of a second's limit that a volume may take at once after a pause.
BURST_S = 0.1


class Written(NamedTuple):
    """Writes with their bytes: in all, or per second."""

    writes: float = 0.0
    size_bytes: float = 0.0


def cost_s(qos: VolumeQos, size_bytes: int) -> float:
    """Return the time for which an entry uses up the limits; 0 if writes have none."""
    return max(
        1.0 / min(qos.write_iops, qos.total_iops),
        size_bytes / min(qos.write_bytes_s, qos.total_bytes_s),
    )


class EntryPace:
    """Virtual scheduling: each entry puts off the next one by its cost.

    Within ``t`` seconds, entries pass for at most ``t + BURST_S`` seconds of the limits, and one
    more.
    """

    __slots__ = ("_free_s", "_qos", "_since_s", "_written")

    def __init__(self, since_s: float) -> None:
        self._free_s = -math.inf
        self._qos = NO_QOS  # under which the last entries were written
        self._since_s = since_s
        self._written = Written()

    def free_s(self, qos: VolumeQos) -> float:
        """Return the instant from which the next entry may be written; new limits begin anew."""
        return self._free_s if qos == self._qos else -math.inf

    def idle(self, now_s: float) -> bool:
        """Return whether no entry would have to wait."""
        return self._free_s <= now_s

    def admit(self, qos: VolumeQos, sizes: Iterable[int], now_s: float, *, all_: bool) -> int:
        """Count the first of the entries of these ``sizes``, and those after it that may be written
        now, or ``all_``; return their number.
        """
        self._free_s, self._qos = max(self.free_s(qos), now_s - BURST_S), qos
        count = total_bytes = 0
        for size_bytes in sizes:
            if count and self._free_s > now_s and not all_:
                break
            self._free_s += cost_s(qos, size_bytes)
            count, total_bytes = count + 1, total_bytes + size_bytes
        self._written = Written(
            self._written.writes + count, self._written.size_bytes + total_bytes
        )
        return count

    def take_rate(self, now_s: float) -> Written:
        """Return the entries per second since the last call."""
        if now_s <= self._since_s:
            return Written()
        lasted_s, written = now_s - self._since_s, self._written
        self._since_s, self._written = now_s, Written()
        return Written(written.writes / lasted_s, written.size_bytes / lasted_s)
