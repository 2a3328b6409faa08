"""Metrics of hosts that overcommit memory, and of what that costs their VMs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from prometheus_client.core import Metric, Sample

from cluster.telemetry.metrics.exposition import LabelSet
from cluster.telemetry.metrics.vm_gauges import vm_gauges
from fusion.arrays import Floats, Ints, sums
from fusion.fleet.frames import MemoryUse
from fusion.hosts.memory.places import Mechanism
from fusion.settings.guest_memory import PAGE_BYTES


def host_memory(use: MemoryUse, labels: Sequence[LabelSet]) -> Iterator[Metric]:
    """Yield the frames of hosts, and what they take from VMs; ``labels`` are by row of the host."""
    of_hosts = [labels[row] for row in use.host_row.tolist()]
    for name, documentation, frames in (
        ("fusion_host_frames_bytes", "Physical host memory available to VMs", use.frames),
        ("fusion_host_frames_used_bytes", "Physical memory used by VMs", use.used()),
    ):
        family = Metric(name, documentation, "gauge")
        values = (frames * PAGE_BYTES).tolist()
        family.samples = [Sample(name, *each) for each in zip(of_hosts, values, strict=True)]
        yield family
    family = Metric(
        "fusion_host_memory_reclaimed_bytes",
        "Memory the host has reclaimed from its VMs, by mechanism: sharing, ballooning, swapping",
        "gauge",
    )
    columns = use.places.shared, use.places.ballooned, use.places.swapped
    for mechanism, pages in zip(Mechanism, columns, strict=True):
        taken = sums(use.guests.host, pages, len(use.frames)) * PAGE_BYTES
        family.samples += [
            Sample(family.name, LabelSet({**of_host, "mechanism": mechanism.name.lower()}), value)
            for of_host, value in zip(of_hosts, taken.tolist(), strict=True)
        ]
    yield family


def vm_memory(
    use: MemoryUse, labels: Sequence[LabelSet], rows: Mapping[tuple[int, int], int]
) -> Iterator[Metric]:
    """Yield what hosts take from VMs, and the cost; ``rows`` has the place of a VM's labels."""
    taken: Ints = (use.places.ballooned + use.places.swapped) * PAGE_BYTES
    columns: tuple[tuple[str, str, Ints | Floats], ...] = (
        (
            "fusion_vm_memory_reclaimed_bytes",
            "Memory reclaimed from the VM by ballooning and swapping",
            taken,
        ),
        (
            "fusion_vm_memory_lost_ratio",
            "Share of time the guest loses because its memory was reclaimed",
            use.slowdown.lost,
        ),
        (
            "fusion_vm_swap_reads_per_second",
            "Pages swapped back in for the guest",
            use.slowdown.reads_s,
        ),
    )
    yield from vm_gauges(columns, use.host_row[use.guests.host], use.vm_number, labels, rows)
