"""Metrics of the emulated time of a launched datacenter."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from fusion.base.time_status import TimeStatus


class TimeMetrics(Collector):
    """Renders what ``read`` returns; it is safe in any thread if ``read`` is."""

    def __init__(self, datacenter: str, read: Callable[[], TimeStatus]) -> None:
        self._datacenter = datacenter
        self._read = read

    def describe(self) -> Iterator[Metric]:
        return iter(())

    def collect(self) -> Iterator[Metric]:
        status, here = self._read(), (self._datacenter,)
        for name, text, value in (
            ("seconds", "Emulated time since the launch", status.now_s),
            (
                "speed",
                "Emulated seconds per real second over the last 10 s; 0 while paused",
                status.reached_speed,
            ),
            ("speed_limit", "Speed set by the operator", status.speed),
        ):
            gauge = GaugeMetricFamily(f"fusion_time_{name}", text, labels=("datacenter",))
            gauge.add_metric(here, value)
            yield gauge
        waited = CounterMetricFamily(
            "fusion_time_waited_seconds",
            "Wall-clock time during which emulated time was stopped",
            labels=("datacenter", "cause"),
        )
        for cause, waited_s in status.waited_s.items():
            waited.add_metric((*here, cause), waited_s)
        yield waited
