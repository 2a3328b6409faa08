"""Queue of the syncs of a VM, each of which takes as long as a write of the model.

A sync waits for a write that the VM's host sends to the array afterwards. The way to the host and
back takes longer than a healthy write, though. So while the disk is *healthy*, a sync only waits
for the duration of the last write, and writes go on as samples. The supervisor ends that before
each fault of storage. A late sample ends it too, for all other causes.

Two limits follow. If storage stalls without an injected fault, as in an array switchover, syncs
still succeed for up to 1 s. An IOPS limit above 50 applies to each syncing thread separately, not
to their total.
"""

from __future__ import annotations

TYPE_CHECKING = False

if TYPE_CHECKING:
    from cluster.programs.init.sync_calls import SyncCall

#: Least time between two samples, and the age at which one is late.
SAMPLE_S = 0.05

#: Without syncs, samples follow at this interval and for so long. Two intervals outdate a sample.
IDLE_SAMPLE_S, IDLE_S = 0.5, 60.0

#: Writes under way at once. Further syncs share the next write.
MOST_WRITES = 16


class SyncQueue:
    """Decides when each held sync returns. All instants are those of the monotonic clock."""

    def __init__(self) -> None:
        #: Duration of the last write; None if the disk is not known to be healthy.
        self._healthy_write_s: float | None = None
        #: Whether a write is due, for waiting syncs or as a sample.
        self._wants_write = True
        #: Number and beginning of the latest write.
        self._last_write, self._last_began_s = 0, -SAMPLE_S
        #: Arrival of the latest sync. Samples stop ``IDLE_S`` after it.
        self._last_sync_s = -IDLE_S
        #: Syncs that wait for the next write to begin.
        self._waiting: list[SyncCall] = []
        #: Writes under way by number, each with its beginning and the syncs that wait for it.
        self._writes: dict[int, tuple[float, list[SyncCall]]] = {}
        #: Syncs that only wait for an instant, each after that instant.
        self._timed: list[tuple[float, SyncCall]] = []

    @property
    def held(self) -> list[SyncCall]:
        writing = (call for _, calls in self._writes.values() for call in calls)
        return [*self._waiting, *writing, *(call for _, call in self._timed)]

    @property
    def next_change_s(self) -> float:
        """Instant at which a sync ends or a sample is due; it may be infinite."""
        return min([self._next_sample_s, *(end_s for end_s, _ in self._timed)])

    @property
    def _next_sample_s(self) -> float:
        due_s = self._last_began_s + IDLE_SAMPLE_S
        is_wanted = self._healthy_write_s is not None and due_s < self._last_sync_s + IDLE_S
        return due_s if is_wanted and not self._writes else float("inf")

    def add(self, call: SyncCall, now_s: float) -> None:
        self._last_sync_s = now_s
        if now_s - self._last_began_s > 2 * IDLE_SAMPLE_S:
            self._healthy_write_s = None
        is_late = any(now_s - began_s >= SAMPLE_S for began_s, _ in self._writes.values())
        if self._healthy_write_s is None or is_late:
            self._waiting.append(call)
            self._wants_write = True
        else:
            self._timed.append((now_s + self._healthy_write_s, call))
            self._wants_write |= now_s - self._last_began_s >= SAMPLE_S

    def measure_anew(self) -> None:
        """Let syncs wait for writes of their own, until one shows that the disk is healthy."""
        self._healthy_write_s, self._wants_write = None, True

    def begin_write(self, now_s: float) -> int:
        """Return the number of a write that has to be requested now, or 0."""
        self._wants_write |= now_s >= self._next_sample_s
        if len(self._writes) >= MOST_WRITES or not self._wants_write:
            return 0
        self._last_write, self._last_began_s = self._last_write + 1, now_s
        self._writes[self._last_write] = now_s, self._waiting
        self._waiting, self._wants_write = [], False
        return self._last_write

    def end_write(self, write: int, took_s: float, *, is_healthy: bool) -> None:
        began_s, calls = self._writes.pop(write)
        # A simulation that catches up with the wall clock answers too early.
        self._timed += [(began_s + took_s, call) for call in calls]
        self._healthy_write_s = took_s if is_healthy else None

    def take_ended(self, now_s: float) -> list[SyncCall]:
        ended = [call for end_s, call in self._timed if end_s <= now_s]
        self._timed = [each for each in self._timed if each[0] > now_s]
        return ended
