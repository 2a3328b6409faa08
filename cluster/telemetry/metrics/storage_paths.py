"""Metrics of the paths from hosts to arrays. They come from the hosts, and need no VRM."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from fusion.spec import HostSpec

#: Response time from which a path has a series. Healthy paths have none, which keeps scrapes small.
_LEAST_SHOWN_S = 0.05

_LABELS = ("datacenter", "cluster", "host", "array")


class StoragePathMetrics(Collector):
    """Renders the troubled paths of the ``powered`` hosts of a process, which share their paths.

    Scrapes call the functions from their own threads.
    """

    def __init__(
        self,
        datacenter: str,
        hosts: Sequence[HostSpec],
        *,
        powered: Callable[[], Collection[str]],
        are_known: Callable[[], bool],
        silent_arrays: Callable[[], Collection[str]],
        response_times_s: Callable[[], Mapping[str, float]],
    ) -> None:
        self._labels = {host.name: (datacenter, host.cluster, host.name) for host in hosts}
        self._powered = powered
        self._are_known = are_known
        self._silent_arrays = silent_arrays
        self._response_times_s = response_times_s

    def collect(self) -> Iterator[Metric]:
        known = GaugeMetricFamily(
            "fusion_host_storage_known",
            "1 once the host has booted and checked which arrays and pools respond",
            labels=_LABELS[:-1],
        )
        unreachable = GaugeMetricFamily(
            "fusion_host_storage_unreachable",
            "1 for an array or a pool that is not responding to the host",
            labels=_LABELS,
        )
        slow = GaugeMetricFamily(
            "fusion_host_storage_slow_seconds",
            "Response time reached by at least three recent lease renewals, if 50 ms or more "
            "(emulated seconds)",
            labels=_LABELS,
        )
        hosts = [self._labels[host] for host in self._powered()] if self._are_known() else []
        for host in hosts:
            known.add_metric(host, 1)
        for array in sorted(self._silent_arrays()):
            for host in hosts:
                unreachable.add_metric((*host, array), 1)
        for array, response_s in self._response_times_s().items():
            for host in hosts if response_s >= _LEAST_SHOWN_S else ():
                slow.add_metric((*host, array), response_s)
        yield from (known, unreachable, slow)
