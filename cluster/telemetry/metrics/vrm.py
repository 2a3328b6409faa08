"""Metrics of the VRM, read by scrapes from another thread."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, fields
from functools import partial
from itertools import accumulate
from typing import Any, NamedTuple

from prometheus_client.core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    HistogramMetricFamily,
    Metric,
)
from prometheus_client.registry import Collector

from cluster.telemetry.metrics.discovery import Target
from cluster.telemetry.metrics.failures import collect_all
from cluster.telemetry.metrics.vrm_entities import (
    LATEST_MIGRATIONS,
    EndedMigration,
    KnownHost,
    KnownHosts,
    MovingVm,
    RestartedVm,
    moving_vms,
    restarted_vms,
)

#: Upper bounds of the lateness histogram in emulated seconds, before +Inf.
LATENESS_BOUNDS_S = (0.0, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
_BUCKETS = (*(str(bound) for bound in LATENESS_BOUNDS_S), "+Inf")


class Lateness:
    """Delays of heartbeats beyond one interval after the previous one."""

    def __init__(self) -> None:
        self.counts = [0] * (len(LATENESS_BOUNDS_S) + 1)
        self.sum_s = 0.0
        self.max_s = 0.0

    def observe(self, gaps_s: Sequence[float], interval_s: float) -> None:
        """Count heartbeats by the time since the previous one; an early one counts as punctual."""
        for gap_s in gaps_s:
            late_s = gap_s - interval_s
            if late_s > 0.0:
                self.counts[bisect_left(LATENESS_BOUNDS_S, late_s)] += 1
                self.sum_s += late_s
                self.max_s = max(self.max_s, late_s)
            else:
                self.counts[0] += 1

    def read(self) -> tuple[list[tuple[str, int]], float]:
        """Return cumulative counts by upper bound, in the form for Prometheus, and the sum."""
        return list(zip(_BUCKETS, accumulate(self.counts), strict=True)), self.sum_s


def heartbeat_lateness(
    datacenter: str, read: tuple[list[tuple[str, int]], float]
) -> Iterator[Metric]:
    """Yield the metric of what ``Lateness.read`` returned."""
    family = HistogramMetricFamily(
        "fusion_vrm_heartbeat_lateness_seconds",
        "How late heartbeats arrived, beyond one interval (emulated seconds)",
        labels=["datacenter"],
    )
    family.add_metric([datacenter], *read)
    yield family


class Series(NamedTuple):
    """A metric with one value, or with one for each combination of ``labels``."""

    family: type[GaugeMetricFamily | CounterMetricFamily]
    name: str
    text: str
    labels: tuple[str, ...]

    def render(self, datacenter: str, figures: float | Mapping[Any, float]) -> Iterator[Metric]:
        """Yield the metric; ``figures`` with labels are a mapping by their values."""
        family = self.family(self.name, self.text, labels=["datacenter", *self.labels])
        if not isinstance(figures, Mapping):
            figures = {(): figures}
        for values, figure in figures.items():
            several = (values,) if isinstance(values, str) else values
            family.add_metric([datacenter, *several], figure)
        yield family


#: Makes metrics, in the thread of a scrape, of the datacenter's name and of what was read for them.
Render = Callable[[str, Any], Iterable[Metric]]


def _gauge(name: str, text: str, *labels: str) -> Any:
    """Declare a figure of ``VrmView`` that is a metric; with labels, it is a mapping by them."""
    return _series(GaugeMetricFamily, name, text, labels)


def _counter(name: str, text: str, *labels: str) -> Any:
    """Declare a figure that only grows."""
    return _series(CounterMetricFamily, name, text, labels)


def _series(
    family: type[GaugeMetricFamily | CounterMetricFamily],
    name: str,
    text: str,
    labels: tuple[str, ...],
) -> Any:
    series = Series(family, name, text, labels)
    return field(default_factory=dict if labels else int, metadata={"series": series})


#: Figures by one label, and by two.
ByLabel = Mapping[str, float]
ByTwo = Mapping[tuple[str, str], int]


@dataclass(frozen=True, slots=True)
class VrmView:
    """The VRM at one instant; immutable once it is published.

    Metrics of the inventory and of its records are declared here, and read in
    ``cluster.roles.vrm.api.observation``. Other capabilities declare theirs:
    ``cluster.roles.vrm.published``.
    """

    hosts: ByTwo = _gauge("fusion_vrm_hosts", "Hosts by state", "cluster", "state")
    hosts_standby: ByLabel = _gauge(
        "fusion_vrm_hosts_standby", "Hosts powered off by DPM", "cluster"
    )
    vms: ByTwo = _gauge("fusion_vrm_vms", "VMs by state", "cluster", "state")
    tasks: ByTwo = _gauge("fusion_vrm_tasks", "Tasks in the VRM's records", "kind", "status")
    events: ByLabel = _counter("fusion_vrm_events", "Events since the VRM started", "severity")
    failovers: ByTwo = _counter(
        "fusion_vrm_failovers",
        "VM failovers finished since the VRM started",
        "cause",
        "outcome",
    )
    failovers_under_way: int = _gauge("fusion_vrm_failovers_under_way", "VMs that are failing over")
    phases_s: ByLabel = _counter(
        "fusion_vrm_failover_phase_seconds",
        "Duration of successful failovers by phase (emulated seconds)",
        "phase",
    )
    migrations: ByLabel = _counter(
        "fusion_vrm_migrations", "Live migrations finished since the VRM started", "outcome"
    )
    migrations_waiting: int = _gauge(
        "fusion_vrm_migrations_waiting",
        "Live migrations waiting for a host or cluster slot",
    )
    migrations_under_way: int = _gauge(
        "fusion_vrm_migrations_under_way", "Live migrations in progress"
    )
    migrations_ended_s: Mapping[EndedMigration, float] = _gauge(
        "fusion_vrm_migration_ended_seconds",
        f"End times of the last {LATEST_MIGRATIONS} live migrations (emulated seconds since the "
        "launch)",
        *EndedMigration._fields,
    )
    generation: int = _gauge("fusion_vrm_generation", "Number of times the VRM has started")
    started_s: float = _gauge(
        "fusion_vrm_started_seconds",
        "When the VRM last started (emulated seconds since the launch)",
    )
    now_s: float = _gauge("fusion_vrm_clock_seconds", "Emulated seconds since the launch")

    known_hosts: Sequence[KnownHost] = ()
    heard_s: Sequence[float] = ()  # last heartbeat of each known host
    restarted_vms: Sequence[RestartedVm] = ()
    moving_vms: Sequence[MovingVm] = ()
    #: Metrics that capabilities declare, with what they have read for them.
    declared: Sequence[tuple[Render, Any]] = ()
    targets: tuple[Target, ...] = ()


_SERIES: dict[str, Series] = {
    each.name: each.metadata["series"] for each in fields(VrmView) if each.metadata
}


class VrmMetrics(Collector):
    """Renders the VRM's last published view; safe in any thread."""

    def __init__(self, datacenter: str, view: Callable[[], VrmView]) -> None:
        self._datacenter = datacenter
        self._view = view
        self._known_hosts = KnownHosts(datacenter)

    def describe(self) -> Iterator[Metric]:
        return iter(())

    def collect(self) -> Iterator[Metric]:
        return collect_all(self._parts(self._view()))

    def _parts(self, view: VrmView) -> Iterator[Callable[[], Iterable[Metric]]]:
        datacenter = self._datacenter
        for name, series in _SERIES.items():
            yield partial(series.render, datacenter, getattr(view, name))
        yield lambda: [restarted_vms(datacenter, view.restarted_vms)]
        yield partial(moving_vms, datacenter, view.moving_vms)
        for render, figures in view.declared:
            yield partial(render, datacenter, figures)
        yield partial(self._known_hosts.collect, view.known_hosts, view.heard_s)
