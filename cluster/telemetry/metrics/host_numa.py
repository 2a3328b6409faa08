"""Metrics of hosts with several NUMA nodes, and of how far their VMs are from their memory."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from prometheus_client.core import Metric, Sample

from cluster.telemetry.metrics.exposition import LabelSet
from cluster.telemetry.metrics.vm_gauges import vm_gauges
from fusion.fleet.numa import NumaUse


def host_numa(use: NumaUse, labels: Sequence[LabelSet]) -> Iterator[Metric]:
    """Yield the load of the nodes of hosts; ``labels`` are by row of the host."""
    nodes = [
        (place, node, LabelSet({**labels[row], "node": str(node)}))
        for place, row in enumerate(use.host_row.tolist())
        for node in range(int(use.nodes[place]))
    ]
    demand_mhz, used_bytes = use.demand_at(), use.memory_at()
    for name, documentation, values in (
        ("fusion_host_numa_cpu_mhz", "NUMA node CPU capacity available to VMs", use.node_mhz),
        ("fusion_host_numa_cpu_demand_mhz", "CPU demand of the VMs on the NUMA node", demand_mhz),
        ("fusion_host_numa_memory_bytes", "NUMA node memory available to VMs", use.node_bytes),
        (
            "fusion_host_numa_memory_used_bytes",
            "Memory allocated to VMs on the NUMA node",
            used_bytes,
        ),
    ):
        family = Metric(name, documentation, "gauge")
        family.samples = [
            Sample(name, of_node, float(values[place] if values.ndim == 1 else values[place, node]))
            for place, node, of_node in nodes
        ]
        yield family


def vm_numa(
    use: NumaUse, labels: Sequence[LabelSet], rows: Mapping[tuple[int, int], int]
) -> Iterator[Metric]:
    """Yield what distant memory costs VMs; ``rows`` has the place of a VM's labels."""
    columns = (
        (
            "fusion_vm_numa_remote_ratio",
            "Share of the guest's memory accesses that go to other NUMA nodes",
            use.remote,
        ),
        (
            "fusion_vm_numa_lost_ratio",
            "Share of CPU time the guest spends waiting for remote or contended memory",
            use.stalls / (1.0 + use.stalls),
        ),
    )
    yield from vm_gauges(columns, use.host_row[use.host], use.vm_number, labels, rows)
