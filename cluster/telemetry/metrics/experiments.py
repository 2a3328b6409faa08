"""Metrics of chaos experiments that are running in a datacenter."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector


class ExperimentMetrics(Collector):
    """Renders the running experiments and manual faults that ``names`` returns.

    It is safe in any thread if ``names`` is.
    """

    def __init__(self, datacenter: str, names: Callable[[], Sequence[str]]) -> None:
        self._datacenter = datacenter
        self._names = names

    def describe(self) -> Iterator[Metric]:
        return iter(())

    def collect(self) -> Iterator[Metric]:
        running = GaugeMetricFamily(
            "fusion_experiment_running",
            "Running chaos experiments and active manual faults",
            labels=("datacenter", "experiment"),
        )
        for name, count in Counter(self._names()).items():
            running.add_metric((self._datacenter, name), count)
        yield running
