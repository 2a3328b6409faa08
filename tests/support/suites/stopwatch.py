"""Measurement of processor time and waiting, which a busy machine changes little."""

from __future__ import annotations

import os
import threading
import time
from pathlib import Path

from tests.support.suites.times import Time

_TICK_S = 1 / os.sysconf("SC_CLK_TCK")
#: Reading all processes takes longer than most tests, so a reading is used this long.
_FRESH_S = 0.05
_SAMPLE_S = 0.25


class Stopwatch:
    """Measures from its creation on. Time in the queue for a core counts for nothing."""

    def __init__(self, descendants: Descendants) -> None:
        self._descendants = descendants
        self._start = self._readings()

    def read(self) -> Time:
        own_s, counted_s, sampled_s, elapsed_s = (
            now - start for now, start in zip(self._readings(), self._start, strict=True)
        )
        processor_s = own_s + max(counted_s, sampled_s)
        return Time(processor_s, max(elapsed_s - processor_s, 0.0))

    def _readings(self) -> tuple[float, float, float, float]:
        counted_s, sampled_s = self._descendants.read()
        try:
            queued_s = int(Path("/proc/thread-self/schedstat").read_bytes().split()[1]) / 1e9
        except OSError:
            queued_s = 0.0
        return time.process_time(), counted_s, sampled_s, time.perf_counter() - queued_s


class Descendants:
    """Processor time of all processes that descend from this one, by two methods.

    The kernel's count lacks each ended process that its parent did not wait for, as in a launch.
    The sum of samples lacks the last moments of each process. So the larger figure is the better.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._sampler: threading.Thread | None = None
        self._read_s = -_FRESH_S
        self._counted_s = self._sampled_s = 0.0
        self._ticks: dict[int, int] = {}

    def keep_sampling(self) -> None:
        """Sample between readings too, in a thread."""
        if self._sampler is None:
            self._sampler = threading.Thread(target=self._sample_forever, daemon=True)
            self._sampler.start()

    def read(self) -> tuple[float, float]:
        """Return the kernel's count, and the sum of the samples."""
        with self._lock:
            if time.perf_counter() - self._read_s >= _FRESH_S:
                self._sample()
                self._read_s = time.perf_counter()
            return self._counted_s, self._sampled_s

    def _sample_forever(self) -> None:
        while True:
            self.read()
            time.sleep(_SAMPLE_S)

    def _sample(self) -> None:
        ticks, of_ended = {}, 0
        for pid in sorted(int(it.name) for it in Path("/proc").glob("[0-9]*")):
            try:
                # The second field is a name in brackets, which may contain anything.
                fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2].split()
                parent, user, system, *children = map(int, (fields[1], *fields[11:15]))
            except OSError, IndexError:  # it has ended
                continue
            # A daemon has lost its parent, but was seen before that.
            if parent in ticks or parent == os.getpid() or {pid, parent} & self._ticks.keys():
                ticks[pid] = user + system
                of_ended += sum(children)
        used = os.times()
        self._counted_s = used.children_user + used.children_system
        self._counted_s += (sum(ticks.values()) + of_ended) * _TICK_S
        new = sum(max(now - self._ticks.get(pid, 0), 0) for pid, now in ticks.items())
        self._sampled_s += new * _TICK_S
        self._ticks = ticks
