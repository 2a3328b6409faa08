"""Metrics of snapshots that the hosts of an agent's process took of running VMs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from prometheus_client.core import CounterMetricFamily, Metric


@dataclass(slots=True)
class SnapshotCounters:
    """Pauses of guests for snapshots, and what their memory cost."""

    pauses: int = 0
    pause_s: float = 0.0
    pages_saved_first: int = 0
    memory_bytes: int = 0  # stored on arrays


def snapshot_metrics(labels: Mapping[str, str], counters: SnapshotCounters) -> Iterator[Metric]:
    """Yield the counters with ``labels``."""
    for name, documentation, value in (
        ("pauses", "Guest pauses for snapshots", counters.pauses),
        (
            "pause_seconds",
            "Time guests spent paused for snapshots (emulated seconds)",
            counters.pause_s,
        ),
        (
            "pages_saved_first",
            "Pages saved because the guest was about to overwrite them",
            counters.pages_saved_first,
        ),
        ("memory_bytes", "Guest memory stored in snapshots", counters.memory_bytes),
    ):
        family = CounterMetricFamily(f"fusion_snapshot_{name}", documentation)
        family.add_sample(f"fusion_snapshot_{name}_total", dict(labels), value)
        yield family
