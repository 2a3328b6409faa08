"""Reading and compression of pages, which go on while earlier pages are sent."""

from __future__ import annotations

from cluster.roles.agent.migration.packing_load import PackingLoad
from cluster.runtime.clock import Clock
from fusion.migration.wire import Cost

#: Share of a round by which both may be ahead of the link. Each group of pages has one content, so
#: single messages vary much more than real ones; without a lead the stages would wait in turn.
LEAD_SHARE = 0.05


class PagePreparation:
    """Progress of the two stages of ``Path.seconds`` beside the link, in a round of ``whole``."""

    def __init__(self, whole: Cost, threads: int, load: PackingLoad, clock: Clock) -> None:
        self._whole, self._threads, self._load, self._clock = whole, threads, load, clock
        #: Instant up to which the work of both stages has been subtracted.
        self._counted_s = clock.now()
        # Work that is due, at full speed; negative where the stage is ahead.
        self._packing_s = self._reading_s = 0.0

    def add(self, cost: Cost) -> None:
        """Note that a message of ``cost`` is due."""
        self._packing_s += cost.packing_s
        self._reading_s += cost.reading_s

    def left_s(self) -> float:
        """Return the time until all messages that are due are ready, at the present pace."""
        lasting_s, self._counted_s = self._clock.now() - self._counted_s, self._clock.now()
        self._reading_s = max(self._reading_s - lasting_s, -LEAD_SHARE * self._whole.reading_s)
        if not self._whole.packing_s:
            return self._reading_s
        threads = self._threads * self._load.pace
        done_s = min(lasting_s * threads, self._packing_s + LEAD_SHARE * self._whole.packing_s)
        self._packing_s -= done_s
        self._load.packed(done_s)
        return max(self._reading_s, self._packing_s / threads)
