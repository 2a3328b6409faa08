"""Messages on each link in quiet time, so that later ones get the latencies of the exact run."""

from __future__ import annotations

from itertools import zip_longest

from cluster.simulated.network.wires import Wires

#: Readings that are kept.
_KEPT = 4000


class MessageCounts:
    """Readings of ``wires`` since the effects of the last change have ended."""

    def __init__(self, wires: Wires) -> None:
        self._wires = wires
        self._counts: dict[float, list[int]] = {}

    def read(self, now_s: float) -> None:
        self._counts[round(now_s, 6)] = self._wires.messages()
        if len(self._counts) > _KEPT:
            del self._counts[next(iter(self._counts))]

    def clear(self) -> None:
        self._counts.clear()

    def in_period(self, now_s: float, period_s: float) -> list[int] | None:
        """Return the messages of the last period, if it was read."""
        before = self._counts.get(round(now_s - period_s, 6))
        if before is None:
            return None
        pairs = zip_longest(self._wires.messages(), before, fillvalue=0)
        return [count - earlier for count, earlier in pairs]
