"""Metrics of guests that are slowed down by the processors of their hosts."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

import numpy as np
from prometheus_client.core import Metric, Sample

from cluster.telemetry.metrics.exposition import LabelSet
from cluster.telemetry.metrics.vm_gauges import vm_gauges
from fusion.arrays import Floats
from fusion.fleet.paces import GuestPaces


def host_paces(paces: GuestPaces, labels: Sequence[LabelSet]) -> Iterator[Metric]:
    """Yield the longest wait of realtime VMs by host; ``labels`` are by row of the host."""
    longest_s = np.zeros(len(labels))
    np.maximum.at(longest_s, paces.host_row[paces.realtime], paces.wake_s[paces.realtime])
    family = Metric(
        "fusion_host_realtime_wake_seconds",
        "Highest mean time that a realtime VM's vCPUs wait for a CPU after waking",
        "gauge",
    )
    there = np.unique(paces.host_row[paces.realtime]).tolist()
    family.samples = [Sample(family.name, labels[row], float(longest_s[row])) for row in there]
    yield family


def vm_paces(
    paces: GuestPaces, labels: Sequence[LabelSet], rows: Mapping[tuple[int, int], int]
) -> Iterator[Metric]:
    """Yield the speed of guests; ``rows`` has the place of a VM's labels."""
    columns: tuple[tuple[str, str, Floats], ...] = (
        (
            "fusion_vm_cpu_speed_ratio",
            "Speed of a busy vCPU, relative to one with a dedicated core and local memory",
            paces.speed,
        ),
        (
            "fusion_vm_cpu_wake_seconds",
            "Mean time a vCPU waits for a CPU after waking",
            paces.wake_s,
        ),
    )
    yield from vm_gauges(columns, paces.host_row, paces.vm_number, labels, rows)
