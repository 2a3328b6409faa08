"""Time that a process has had for its work, for limits that a busy machine must not use up."""

from __future__ import annotations

import time

from cluster.live.run.process_table import waited_for_processor_s

#: A longer time between two readings was a stall of the machine.
_LONGEST_STEP_S = 0.5


class ProcessStopwatch:
    """Wall time since its creation, without stalls and without the waits of a process for a
    processor. It has to be read several times a second.
    """

    def __init__(self, pid: int) -> None:
        self._pid = pid
        self._wall_s = time.monotonic()
        self._queued_s = waited_for_processor_s(pid, pid)
        self._own_s = 0.0

    def read_s(self) -> float:
        wall_s = time.monotonic()
        queued_s = max(self._queued_s, waited_for_processor_s(self._pid, self._pid))
        self._own_s += min(wall_s - self._wall_s - (queued_s - self._queued_s), _LONGEST_STEP_S)
        self._wall_s, self._queued_s = wall_s, queued_s
        return self._own_s
