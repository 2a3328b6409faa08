"""Effects of a pair on its guest at the present load, also while no output waits."""

from __future__ import annotations

import math
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.migration.request import MigrationRequest
from fusion.availability.fault_tolerance.overhead import Overhead, overhead
from fusion.errors import NotFound
from fusion.migration.wire import Path
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.migration import Compression

#: Time between two updates, and the smallest change that is worth one.
UPDATE_S, LEAST_CHANGE = 1.0, 0.01

#: Most of its time that a guest pauses.
MOST_SHARE = 0.95


class GuestPauses:
    """Withholds from a guest the processor time of its pauses, at its present load.

    Intervals in which no output waits have no checkpoint here, but they would pause a real guest as
    well.
    """

    def __init__(
        self, request: MigrationRequest, interval_s: float, bytes_s: float, host_group: HostGroup
    ) -> None:
        self.share = 0.0  # of the guest's time
        self.expected = Overhead(interval_s, pause_s=0.0, latency_s=0.0, wire_bytes_s=0.0)
        self._request = request
        self._interval_s = interval_s
        self._bytes_s = bytes_s
        self._host_group = host_group
        self._due_s = -math.inf

    @property
    def slowdown(self) -> float:
        """Time that a task of the guest takes longer, as a share."""
        return self.share / (1.0 - self.share)

    def limit(self, bytes_s: float) -> None:
        """Note the rate at which the standby receives."""
        self._bytes_s = min(self._bytes_s, bytes_s)

    def update(self, now_s: float, lossy_bytes_s: Callable[[], float]) -> None:
        """Follow the load of the guest, and the rate that packet loss leaves; called often."""
        if now_s < self._due_s:
            return
        self._due_s = now_s + UPDATE_S
        request = self._request
        pace = self._host_group.write_pace(request.host, request.vm) / (1.0 - self.share)
        spec, compression = request.spec, request.settings.compression
        expected = self.expected = _overhead(
            spec.memory,
            spec.memory_bytes,
            self._interval_s,
            round(min(pace, 1.0), 2),
            path=Path(min(self._bytes_s, lossy_bytes_s()), request.settings.compression_threads),
            compression=compression,
        )
        share = min(expected.pause_s / expected.interval_s, MOST_SHARE)
        if abs(share - self.share) >= LEAST_CHANGE:
            self._set(share)

    def end(self) -> None:
        """Return all of its time to the guest, if it is still here."""
        if self.share:
            self._set(0.0)

    def _set(self, share: float) -> None:
        self.share = share
        with suppress(NotFound), self._host_group.change() as fleet:
            fleet.slow_down(self._request.host, self._request.vm, share)


@lru_cache(maxsize=1024)
def _overhead(
    memory: GuestMemory,
    memory_bytes: int,
    interval_s: float,
    pace: float,
    *,
    path: Path,
    compression: Compression,
) -> Overhead:
    return overhead(
        memory,
        memory_bytes,
        interval_s,
        pace=pace,
        path=path,
        round_trip_s=0.0,
        compression=compression,
    )
