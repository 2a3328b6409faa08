"""Time that a process has had for its work, for limits that a busy machine must not use up."""

from __future__ import annotations

from cluster.runtime import wall_clock
from cluster.system.processes import thread_activity

#: A longer time between two readings was a stall of the machine.
_LONGEST_STEP_S = 0.3


class ProcessStopwatch:
    """Time for which a thread has computed or slept: its waits for a processor do not count.

    It has to be read several times a second. Without /proc, only stalls are left out.
    """

    def __init__(self, pid: int, thread: int | None = None) -> None:
        self._ids = pid, thread or pid
        self._wall_s = wall_clock.monotonic()
        self._used_s = thread_activity(*self._ids).used_s
        self._own_s = 0.0

    def read_s(self) -> float:
        wall_s, activity = wall_clock.monotonic(), thread_activity(*self._ids)
        if activity.is_runnable:
            self._own_s += activity.used_s - self._used_s
        else:
            self._own_s += min(wall_s - self._wall_s, _LONGEST_STEP_S)
        self._wall_s, self._used_s = wall_s, activity.used_s
        return self._own_s
