"""The links of the service plane during a run, for the services that it measures itself."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from fusion.chaos.faults.spans import FaultSpan
from fusion.chaos.splits.lanes import SERVICE, Lanes
from fusion.chaos.splits.reachability import Reachability
from fusion.spec import Datacenter


class ServiceLinks:
    """Replays the recorded faults, so that also those between two measurements count."""

    def __init__(
        self, spans: Callable[[], Sequence[FaultSpan]], present: Callable[[], Datacenter]
    ) -> None:
        self._spans = spans
        self._present = present
        self._read_s: float | None = None

    def changes(self, now_s: float) -> Iterator[tuple[float, Lanes]]:
        """Yield the lanes at each change since the last call, and last those at ``now_s``."""
        from_s = now_s if self._read_s is None else self._read_s
        self._read_s = now_s
        spans = [span for span in self._spans() if span.ended_s is None or span.ended_s > from_s]
        if not spans:
            yield now_s, Lanes()
            return
        datacenter = self._present()
        changes_s = {at_s for span in spans for at_s in span.changes_s(from_s, now_s)}
        for at_s in sorted({*changes_s, now_s}):
            in_force = [span.dated for span in spans if span.lasts_at(at_s)]
            yield at_s, Reachability(datacenter, in_force, at_s).lanes(SERVICE)
