"""Overhead of checkpoints: the pause of the guest, the delay of its output, and traffic.

A guest runs for T between two checkpoints, and writes U bytes of distinct pages. It pauses for
p = p0 + U / copy rate, while they are copied. They are sent in x, the acknowledgement takes a round
trip d, and the next checkpoint waits for it. Output waits for the end of its interval on average
half of that, and then for p + x + d.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

from fusion.hosts.memory.ram import GuestRam
from fusion.migration.page_cost import cost_of
from fusion.migration.wire import DEVICE_STATE_BYTES, Path
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.migration import Compression


@dataclass(frozen=True, slots=True)
class CopySpeed:
    """Time of every pause, to suspend and resume the guest, and rate at which its pages are copied.

    The defaults are nominal for present processors. Remus had 1 to 10 ms (NSDI 2008).
    """

    pause_s: float = 0.001
    bytes_s: float = 8e9

    def pause_of(self, raw_bytes: float) -> float:
        """Return the pause of a guest for a checkpoint with ``raw_bytes`` of pages."""
        return self.pause_s + raw_bytes / self.bytes_s


PRESENT = CopySpeed()

#: Iterations until the interval is found; each is closer by the share of pages written again.
_ITERATIONS = 64
_CLOSE_S = 1e-6


@dataclass(frozen=True, slots=True)
class Overhead:
    """Effects of a pair on its guest. ``interval_s`` is longer than wanted if checkpoints cannot be
    sent as often.
    """

    interval_s: float
    pause_s: float
    latency_s: float
    wire_bytes_s: float

    @property
    def slowdown(self) -> float:
        """Time that a task of the guest takes longer, as a share."""
        return slowdown(self.interval_s, self.pause_s)


def slowdown(interval_s: float, pause_s: float) -> float:
    """Return the time that a task takes longer in a guest that pauses in every interval."""
    return pause_s / (interval_s - pause_s) if interval_s > pause_s else math.inf


def overhead(
    memory: GuestMemory,
    memory_bytes: int,
    interval_s: float,
    *,
    pace: float,
    path: Path,
    round_trip_s: float,
    compression: Compression = Compression.LZ4,
    speed: CopySpeed = PRESENT,
) -> Overhead:
    """Return the overhead for a guest that writes at ``pace`` (0 to 1) times its full rates."""
    runs_s = interval_s
    for _ in range(_ITERATIONS):
        ram = GuestRam(memory, memory_bytes)
        ram.write(runs_s, pace)
        cost = cost_of(ram.left(), compression)
        pause_s = speed.pause_of(cost.raw_bytes)
        sent_s = path.seconds(cost) + DEVICE_STATE_BYTES / path.rate_bytes_s
        whole_s = max(interval_s, pause_s + sent_s + round_trip_s)
        before_s, runs_s = runs_s, max(whole_s - pause_s, 0.0)
        if abs(runs_s - before_s) < _CLOSE_S:
            break
    return Overhead(
        interval_s=whole_s,
        pause_s=pause_s,
        latency_s=whole_s / 2 + pause_s + sent_s + round_trip_s,
        wire_bytes_s=(cost.wire_bytes + DEVICE_STATE_BYTES) / whole_s,
    )
