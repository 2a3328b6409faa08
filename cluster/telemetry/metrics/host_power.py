"""Metric of the power that hosts draw."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import numpy as np
from prometheus_client.core import Metric, Sample

from cluster.telemetry.metrics.exposition import LabelSet
from fusion.fleet.view import HostColumns
from fusion.spec import HostSpec
from fusion.studies.fleet_measures import power_watts


class HostPower:
    """Renders the power of those hosts whose power curve is known, in the order of ``hosts``."""

    def __init__(self, hosts: Sequence[HostSpec], labels: Sequence[LabelSet]) -> None:
        self._rows = np.array([r for r, host in enumerate(hosts) if host.power_watts], np.int64)
        self._curves = np.array([host.power_watts for host in hosts if host.power_watts])
        self._labels = [labels[row] for row in self._rows.tolist()]

    def collect(self, hosts: HostColumns) -> Iterator[Metric]:
        """Yield the metric, unless no curve is known. Hosts that are off draw nothing."""
        if not self._labels:
            return
        rows = self._rows
        load = hosts.cpu_used_mhz[rows] / np.maximum(hosts.cpu_capacity_mhz[rows], 1.0)
        watts = np.where(hosts.on[rows], power_watts(self._curves, load), 0.0).tolist()
        family = Metric("fusion_host_power_watts", "The host's current power draw", "gauge")
        family.samples = [
            Sample(family.name, labels, value)
            for labels, value in zip(self._labels, watts, strict=True)
        ]
        yield family
