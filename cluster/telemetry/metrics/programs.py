"""Metrics of real programs and of probes."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

Rows = Sequence[Mapping[str, Any]]

#: States of programs, from the best to the worst.
PROGRAM_STATES = ("ready", "starting", "stopping", "paused", "off", "ended")

_OF_VM, _OF_PROBE = ("datacenter", "vm", "vm_name"), ("datacenter", "probe")


class ProgramMetrics(Collector):
    """Renders the programs and the probes that ``read`` returns; without any, no metric."""

    def __init__(self, datacenter: str, read: Callable[[], tuple[Rows, Rows]]) -> None:
        self._datacenter = datacenter
        self._read = read

    def describe(self) -> Iterator[Metric]:
        return iter(())

    def collect(self) -> Iterator[Metric]:
        programs, probes = self._read()
        found = (*self._of_programs(programs), *self._of_probes(probes))
        return (metric for metric in found if metric.samples)

    def _of_programs(self, programs: Rows) -> Iterator[Metric]:
        state = GaugeMetricFamily(
            "fusion_program_state",
            "1 for a real program's current state",
            labels=(*_OF_VM, "state"),
        )
        starts = CounterMetricFamily(
            "fusion_program_starts", "Times a real program has started", labels=_OF_VM
        )
        for row in programs:
            labels = self._datacenter, row["id"] or "", row["vm"]
            state.add_metric((*labels, row["state"]), 1)
            starts.add_metric(labels, row["starts"])
        yield from (state, starts)

    def _of_probes(self, probes: Rows) -> Iterator[Metric]:
        up = GaugeMetricFamily(
            "fusion_probe_up", "1 if a probe's last attempt succeeded", labels=_OF_PROBE
        )
        attempts = CounterMetricFamily(
            "fusion_probe_attempts", "Probe attempts", labels=(*_OF_PROBE, "outcome")
        )
        unsent = CounterMetricFamily(
            "fusion_probe_unsent_attempts",
            "Attempts that a waiting probe could not make during outages",
            labels=_OF_PROBE,
        )
        gap = GaugeMetricFamily(
            "fusion_probe_longest_gap_seconds",
            "Longest gap between a probe's responses, or since the last one",
            labels=_OF_PROBE,
        )
        latency = GaugeMetricFamily(
            "fusion_probe_latency_p99_seconds",
            "99th percentile latency of a probe's last 1,000 responses",
            labels=_OF_PROBE,
        )
        for row in probes:
            labels = self._datacenter, row["name"]
            attempts.add_metric((*labels, "answered"), row["answered"])
            attempts.add_metric((*labels, "failed"), row["attempts"] - row["answered"])
            unsent.add_metric(labels, row["unsent"])
            if row["attempts"]:
                up.add_metric(labels, float(row["state"] == "answering"))
                gap.add_metric(labels, row["longest_gap_s"])
            if row["answered"]:
                latency.add_metric(labels, row["latency_p99_s"])
        yield from (up, attempts, unsent, gap, latency)
