"""Times in which a process did not run."""

from __future__ import annotations

from collections import deque

#: A process that is starved may pause again and again.
KEPT = 64


class Pauses:
    """The last pauses. They do not count as time of a black box, which so keeps what led to one."""

    def __init__(self) -> None:
        self._pauses: deque[tuple[float, float]] = deque(maxlen=KEPT)

    def add(self, from_s: float, until_s: float) -> None:
        self._pauses.append((from_s, until_s))

    def age(self, by_s: float) -> None:
        self._pauses = deque(((one - by_s, other - by_s) for one, other in self._pauses), KEPT)

    def window(self, until_s: float, span_s: float) -> tuple[float, list[tuple[float, float]]]:
        """Return the instant since which the process has run for ``span_s``, and its pauses."""
        from_s = until_s - span_s
        within: list[tuple[float, float]] = []
        for pause in reversed(self._pauses):
            if pause[1] <= from_s:
                break
            from_s -= pause[1] - pause[0]
            within.insert(0, pause)
        return from_s, within
