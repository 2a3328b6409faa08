"""Queue of the syncs of a VM, each of which takes as long as a write of the model.

A sync waits for a write that the VM's host sends to the array afterwards; syncs that wait together
share one. The way to the host and back takes longer than a healthy write, though. So while the disk
is *healthy*, a sync only waits for the duration of the last write, and writes go on as samples. The
supervisor ends that before each fault of storage. A late sample ends it too, for all other causes.
"""

from __future__ import annotations

TYPE_CHECKING = False

if TYPE_CHECKING:
    from cluster.programs.init.sync_calls import SyncCall

#: Least time between two samples, and the age at which one is late.
SAMPLE_S = 0.05


class SyncQueue:
    """Has at most one write under way. All instants are monotonic."""

    def __init__(self) -> None:
        self._healthy_write_s: float | None = None  # None: the disk is not known to be healthy
        self._wants_write = True
        self._is_writing = False
        self._write_began_s = -SAMPLE_S
        self._waiting: list[SyncCall] = []  # for the next write
        self._covered: list[SyncCall] = []  # by the write under way
        self._timed: list[tuple[float, SyncCall]] = []  # with the instants of their ends

    @property
    def held(self) -> list[SyncCall]:
        return [*self._waiting, *self._covered, *(call for _, call in self._timed)]

    @property
    def next_end_s(self) -> float | None:
        return min(self._timed)[0] if self._timed else None

    def add(self, call: SyncCall, now_s: float) -> None:
        is_old = now_s - self._write_began_s >= SAMPLE_S
        if self._healthy_write_s is None or (self._is_writing and is_old):
            self._waiting.append(call)
            self._wants_write = True
        else:
            self._timed.append((now_s + self._healthy_write_s, call))
            self._wants_write |= is_old

    def measure_anew(self) -> None:
        """Let syncs wait for writes of their own, until one shows that the disk is healthy."""
        self._healthy_write_s, self._wants_write = None, True

    def begin_write(self, now_s: float) -> bool:
        """Return whether a write has to be requested now."""
        if self._is_writing or not self._wants_write:
            return False
        self._covered, self._waiting = self._waiting, []
        self._is_writing, self._wants_write, self._write_began_s = True, False, now_s
        return True

    def end_write(self, took_s: float, *, is_healthy: bool) -> None:
        # A simulation that catches up with the wall clock answers too early.
        self._timed += [(self._write_began_s + took_s, call) for call in self._covered]
        self._covered, self._is_writing = [], False
        self._healthy_write_s = took_s if is_healthy else None

    def take_ended(self, now_s: float) -> list[SyncCall]:
        ended = [call for end_s, call in self._timed if end_s <= now_s]
        self._timed = [each for each in self._timed if each[0] > now_s]
        return ended
