"""Metrics of an agent's process: requests, reports and the lateness of its heartbeats."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
from itertools import accumulate, product

from prometheus_client.core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    HistogramMetricFamily,
    Metric,
)
from prometheus_client.registry import Collector

from cluster.telemetry.metrics.host_snapshots import SnapshotCounters, snapshot_metrics

#: Upper bounds of histograms, emulated seconds.
LATENESS_BOUNDS_S = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, math.inf)
DURATION_BOUNDS_S = (1.0, 2.5, 5.0, 10.0, 25.0, 50.0, 100.0, 250.0, 500.0, 1000.0, math.inf)
DOWNTIME_BOUNDS_S = (0.05, 0.1, 0.15, 0.2, 0.3, 0.4, 0.5, 1.0, 2.5, 5.0, 10.0, 25.0, math.inf)


#: Kinds of events that hosts cause on their own. Each is counted from the start, because a series
#: that appears with its first count has no increase.
NOTICES = (
    *("vm.held", "vm.resumed", "vm.discarded", "vm.guest-fault"),
    *("host.isolated", "host.rejoined", "host.clock", "host.error"),
    *("host.memory", "host.swapping", "host.uplink"),
    *("guest-cluster.active", "guest-cluster.takeover", "guest-cluster.refused"),
)

#: Kinds of requests of the VRM, which are counted from the start for the same reason.
ORDERS = (
    *("start", "stop", "reboot", "pause", "resume", "discard", "set-cpu"),
    *("hibernate", "wake", "cancel-image-order", "migrate", "cancel-migration"),
    *("protect", "switch-pair", "end-pair"),
    *("set-volumes", "move-volume", "restore-volumes", "reservation"),
)


class CallOutcome(StrEnum):
    """Outcome of a request or of a call to the VRM."""

    DONE = "done"
    REFUSED = "refused"
    FAILED = "failed"


class LatenessHistogram:
    """Histogram of values by upper bound, with their sum."""

    def __init__(self, bounds: Sequence[float]) -> None:
        self.bounds = bounds
        self.counts = [0] * len(bounds)
        self.sum_s = 0.0

    def add(self, value_s: float) -> None:
        self.counts[bisect_left(self.bounds, value_s)] += 1
        self.sum_s += value_s

    def buckets(self) -> list[tuple[str, int]]:
        """Return the cumulative counts by upper bound."""
        upto = accumulate(self.counts)
        return [
            ("+Inf" if math.isinf(bound) else str(bound), count)
            for bound, count in zip(self.bounds, upto, strict=True)
        ]


class MigrationCounters:
    """Counters of migrations out of hosts, by outcome: ``moved`` or ``stayed``."""

    OUTCOMES = ("moved", "stayed")

    def __init__(self) -> None:
        self.duration = {one: LatenessHistogram(DURATION_BOUNDS_S) for one in self.OUTCOMES}
        self.downtime = {one: LatenessHistogram(DOWNTIME_BOUNDS_S) for one in self.OUTCOMES}
        self.rounds = dict.fromkeys(self.OUTCOMES, 0)
        self.raw_bytes = 0
        self.wire_bytes = 0
        self.under_way = {"out": 0, "in": 0}  # at all hosts of the process, by direction

    def ended(self, outcome: str, *, duration_s: float, downtime_s: float, rounds: int) -> None:
        """Count a migration that ended; a negative ``downtime_s`` is unknown."""
        self.duration[outcome].add(duration_s)
        if downtime_s >= 0:
            self.downtime[outcome].add(downtime_s)
        self.rounds[outcome] += rounds


class AgentCounters:
    """Counters that only grow; the agent's loop writes them, and scrapes read them."""

    def __init__(self) -> None:
        self.orders: Counter[tuple[str, CallOutcome]] = Counter()
        self.registrations: Counter[CallOutcome] = Counter()
        self.reports: Counter[CallOutcome] = Counter()
        self.answers: Counter[CallOutcome] = Counter()  # responses of guests to clients
        self.notices: Counter[str] = Counter()  # by kind
        self.renewals: Counter[tuple[str, CallOutcome]] = Counter()  # by array
        self.lateness = LatenessHistogram(
            LATENESS_BOUNDS_S
        )  # of heartbeats, after their due instants
        self.migrations = MigrationCounters()
        self.snapshots = SnapshotCounters()

    def add_array(self, array: str) -> None:
        """Count the renewals on ``array`` from 0, so that the first failure is an increase."""
        for outcome in (CallOutcome.DONE, CallOutcome.FAILED):
            self.renewals.setdefault((array, outcome), 0)


class AgentMetrics(Collector):
    """Renders the counters of the process ``agent``; safe in any thread."""

    def __init__(self, datacenter: str, agent: str, counters: AgentCounters) -> None:
        self._labels = {"datacenter": datacenter, "agent": agent}
        self._counters = counters

    def collect(self) -> Iterator[Metric]:
        yield self._calls("reports", "Heartbeats sent to the VRM", self._counters.reports)
        yield self._calls(
            "registrations", "Host registrations with the VRM", self._counters.registrations
        )
        orders = product(ORDERS, (CallOutcome.DONE, CallOutcome.REFUSED))
        yield self._by(
            "orders",
            "VRM requests executed, by kind",
            "kind",
            {**dict.fromkeys(orders, 0), **self._counters.orders},
        )
        yield self._by("renewals", "Lease renewals, by array", "array", self._counters.renewals)
        yield self._answers()
        yield self._notices()
        yield self._lateness()
        yield from self._migrations()
        yield from snapshot_metrics(self._labels, self._counters.snapshots)

    def _calls(self, name: str, documentation: str, counts: Counter[CallOutcome]) -> Metric:
        family = CounterMetricFamily(f"fusion_agent_{name}", documentation)
        for outcome in (CallOutcome.DONE, CallOutcome.FAILED):
            labels = {**self._labels, "outcome": outcome.value}
            family.add_sample(f"fusion_agent_{name}_total", labels, counts[outcome])
        return family

    def _by(
        self,
        name: str,
        documentation: str,
        label: str,
        counts: Mapping[tuple[str, CallOutcome], int],
    ) -> Metric:
        family = CounterMetricFamily(f"fusion_agent_{name}", documentation)
        for (value, outcome), count in dict(counts).items():
            labels = {**self._labels, label: value, "outcome": outcome.value}
            family.add_sample(f"fusion_agent_{name}_total", labels, count)
        return family

    def _answers(self) -> Metric:
        family = CounterMetricFamily(
            "fusion_agent_guest_answers",
            "Client requests that guests served or refused",
        )
        for outcome in (CallOutcome.DONE, CallOutcome.REFUSED):
            labels = {**self._labels, "outcome": outcome.value}
            count = self._counters.answers[outcome]
            family.add_sample("fusion_agent_guest_answers_total", labels, count)
        return family

    def _notices(self) -> Metric:
        family = CounterMetricFamily(
            "fusion_agent_notices",
            "Automatic host actions: VMs frozen, resumed and discarded, and isolation",
        )
        for kind, count in {**dict.fromkeys(NOTICES, 0), **self._counters.notices}.items():
            family.add_sample("fusion_agent_notices_total", {**self._labels, "kind": kind}, count)
        return family

    def _lateness(self) -> Metric:
        family = HistogramMetricFamily(
            "fusion_agent_heartbeat_lateness_seconds",
            "How late heartbeats were sent (emulated seconds)",
            labels=tuple(self._labels),
        )
        lateness = self._counters.lateness
        family.add_metric(
            tuple(self._labels.values()), buckets=lateness.buckets(), sum_value=lateness.sum_s
        )
        return family

    def _migrations(self) -> Iterator[Metric]:
        migrations = self._counters.migrations
        yield self._by_outcome(
            "duration_seconds",
            "Migration duration, measured at the source (emulated seconds)",
            migrations.duration,
        )
        yield self._by_outcome(
            "downtime_seconds",
            "Guest downtime during a migration's handover (emulated seconds)",
            migrations.downtime,
        )
        rounds = CounterMetricFamily(
            "fusion_migration_rounds", "Pre-copy rounds in finished migrations"
        )
        for outcome, count in migrations.rounds.items():
            labels = {**self._labels, "outcome": outcome}
            rounds.add_sample("fusion_migration_rounds_total", labels, count)
        yield rounds
        for kind, documentation, value in (
            ("raw", "Guest memory sent by migrations, before compression", migrations.raw_bytes),
            ("wire", "Bytes that migrations sent over the network", migrations.wire_bytes),
        ):
            name = f"fusion_migration_{kind}_bytes"
            family = CounterMetricFamily(name, documentation)
            family.add_sample(f"{name}_total", self._labels, value)
            yield family
        under_way = GaugeMetricFamily(
            "fusion_migrations_under_way", "Migrations in progress, by direction"
        )
        for direction, count in migrations.under_way.items():
            labels = {**self._labels, "direction": direction}
            under_way.add_sample("fusion_migrations_under_way", labels, count)
        yield under_way

    def _by_outcome(
        self, name: str, documentation: str, values: Mapping[str, LatenessHistogram]
    ) -> Metric:
        family = HistogramMetricFamily(
            f"fusion_migration_{name}", documentation, labels=(*self._labels, "outcome")
        )
        for outcome, distribution in values.items():
            family.add_metric(
                (*self._labels.values(), outcome),
                buckets=distribution.buckets(),
                sum_value=distribution.sum_s,
            )
        return family
