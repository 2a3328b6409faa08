"""Metrics of the GPUs of hosts, as recorded by the VRM."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from prometheus_client.core import GaugeMetricFamily, Metric


@dataclass(frozen=True, slots=True)
class GpusInUse:
    """GPUs of a host with one ``use``: ``passthrough`` or ``shared``.

    VMs want ``wanted`` of them and have ``used``.
    """

    host: str
    model: str
    use: str
    there: int
    wanted: float
    used: float


_LABELS = ("datacenter", "host", "model", "use")


def gpus_in_use(datacenter: str, gpus: Sequence[GpusInUse]) -> Iterator[Metric]:
    """Yield the metrics of ``gpus``; nothing without any."""
    for name, text, column in (
        ("fusion_vrm_host_gpus", "GPUs in the host", "there"),
        ("fusion_vrm_host_gpus_wanted", "Current GPU demand of the host's VMs", "wanted"),
        ("fusion_vrm_host_gpus_used", "GPUs currently used by the host's VMs", "used"),
    ):
        if gpus:
            family = GaugeMetricFamily(name, text, labels=_LABELS)
            for each in gpus:
                labels = [datacenter, each.host, each.model, each.use]
                family.add_metric(labels, getattr(each, column))
            yield family
