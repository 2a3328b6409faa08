"""Settings of live migrations of a cluster, which a request can override."""

from __future__ import annotations

import math
from dataclasses import dataclass
from enum import StrEnum


class Compression(StrEnum):
    """Compressor of pages that are sent."""

    NONE = "none"
    LZ4 = "lz4"
    ZSTD = "zstd"


class NoConvergence(StrEnum):
    """Action if a guest writes pages faster than they are sent."""

    AUTO_CONVERGE = "auto-converge"  # slow the guest down, in steps
    STOP_AND_COPY = "stop-and-copy"  # pause it while the rest is sent
    GIVE_UP = "give-up"


@dataclass(frozen=True, slots=True)
class AdaptiveRate:
    """Rate limits of the rounds (Clark et al., "Live migration of virtual machines", NSDI 2005).

    The first round is sent at the floor. Each later one is sent at the rate at which pages were
    written in the last round plus ``step_bps``; if that is above the ceiling, the last round
    follows. The last round goes at full speed.
    """

    floor_bps: float
    step_bps: float
    ceiling_bps: float


@dataclass(frozen=True, slots=True)
class MigrationSettings:
    """Limits and means of live migrations.

    The last round follows as soon as the rest can be sent within ``downtime_s``. After ``rounds``,
    or once ``sent_share`` times the memory of the VM was sent, ``no_convergence`` decides; zero
    pages do not count. With ``skip_hot``, pages that were written again before their turn wait for
    the next round.
    """

    compression: Compression = Compression.ZSTD
    compression_threads: int = 2
    downtime_s: float = 0.3
    rounds: int = 30
    sent_share: float = 3.0
    no_convergence: NoConvergence = NoConvergence.AUTO_CONVERGE
    skip_hot: bool = False
    rate: AdaptiveRate | None = None
    per_host: int = 8  # at the same time, in and out (white paper 3.6.1)
    per_cluster: int = 0  # at the same time; 0: no limit
    stream_bps: float = 0.0  # highest payload rate of one migration; 0: no limit
    overhead_s: float = 0.0  # it holds its slots for this long before it copies

    @property
    def stream_bytes_s(self) -> float:
        return self.stream_bps / 8 or math.inf


#: Time to activate devices at the destination, resume the VM and announce it.
HANDOVER_S = 0.1
