"""The result of a completed migration, which events, commands and the console all show."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.migration.wire import DEVICE_STATE_BYTES, Cost
from fusion.settings.migration import Compression
from fusion.units import format_count, format_duration, format_percent, format_size


@dataclass(frozen=True, slots=True)
class MigrationResult:
    """Measurements of a migration that moved its VM."""

    duration_s: float
    downtime_s: float | None  # None if the destination never confirmed that the VM runs
    rounds: int  # including the last one, in which the guest is paused; 0 for a container
    sent: Cost  # the memory of all rounds, and the device state
    compression: Compression
    disk_bytes: int = 0
    throttle_share: float = 0.0

    @property
    def compression_ratio(self) -> float | None:
        """Ratio that the codec achieved; None if it had nothing to compress.

        Zero pages never reach the codec, so they don't count. Nor do headers and the device state.
        """
        compressed_bytes = self.sent.payload_bytes - DEVICE_STATE_BYTES
        if self.compression is Compression.NONE or compressed_bytes <= 0:
            return None
        return self.sent.data_bytes / compressed_bytes


def timing_phrase(duration_s: float, downtime_s: float | None) -> str:
    """Return the duration and the downtime, to follow "moved from A to B"."""
    downtime = "unknown" if downtime_s is None else f"{format_duration(downtime_s)} of"
    return f"in {format_duration(duration_s)}, with {downtime} downtime"


def transfer_phrases(result: MigrationResult) -> list[str]:
    """Return what the migration copied, and how."""
    if not result.rounds:
        disks = [f"{format_size(result.disk_bytes)} of local volumes copied"]
        return ["restarted as a container", *(disks if result.disk_bytes else ())]
    phrases = [
        f"pre-copy in {format_count(result.rounds, 'round')}",
        f"{format_size(result.sent.zero_bytes)} of zero pages skipped",
        _compression_phrase(result),
        f"{format_size(result.sent.wire_bytes)} sent",
    ]
    if result.disk_bytes:
        phrases.append(f"{format_size(result.disk_bytes)} of local volumes copied first")
    if result.throttle_share:
        phrases.append(f"guest throttled by up to {format_percent(result.throttle_share)}")
    return phrases


def format_ratio(ratio: float) -> str:
    """Return a compression ratio: ``2.9:1``."""
    return f"{ratio:.1f}:1"


def _compression_phrase(result: MigrationResult) -> str:
    ratio = result.compression_ratio
    if ratio is None:
        return "no compression"
    return f"{result.compression} compression {format_ratio(ratio)}"
