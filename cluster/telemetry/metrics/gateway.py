"""Metrics of the gateway's clients."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from itertools import accumulate

from prometheus_client.core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    HistogramMetricFamily,
    Metric,
)
from prometheus_client.registry import Collector

from fusion.base.request_counts import Turns
from fusion.vms.guest.client_log import RequestOutcome

#: Upper bounds of the latency histogram, emulated seconds.
LATENCY_BOUNDS_S = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, math.inf)


class ClientCounters:
    """Counters of one client; the gateway's loop writes them, and scrapes read them."""

    def __init__(self, client: str, vm: str) -> None:
        self.client = client
        self.vm = vm
        self.outcomes = dict.fromkeys(RequestOutcome, 0)
        self.turns = Turns()
        self.latency_counts = [0] * len(LATENCY_BOUNDS_S)
        self.latency_sum_s = 0.0
        self.longest_gap_s = 0.0  # of gaps that have ended
        self.since_s: float | None = None  # the last answer, or else the first request
        self.answered_s: float | None = None
        self.hidden = False  # the client sends nothing any more
        self._patience_s = math.inf
        self._had_answers = False  # in an earlier run of the gateway

    def expect_answers(self, within_s: float, *, had_answers: bool) -> None:
        """Set the longest time between two answers that is no outage."""
        self._patience_s, self._had_answers = within_s, had_answers

    def is_unanswered(self, now_s: float) -> bool:
        """Return whether the client had answers, and the next one is overdue."""
        had_answers = self._had_answers or self.answered_s is not None
        return had_answers and self.gap_s(now_s) > self._patience_s

    def hide(self) -> None:
        """Show nothing from now on: the client has ended."""
        self.hidden = True

    def resume(self) -> None:
        """Continue after an end; the time in between is no gap."""
        self.hidden, self.since_s = False, None

    def ended(self, sent_s: float, ended_s: float, outcome: RequestOutcome) -> None:
        """Count a request."""
        self.outcomes[outcome] += 1
        if self.since_s is None:
            self.since_s = ended_s if outcome is RequestOutcome.ANSWERED else sent_s
        if outcome is RequestOutcome.ANSWERED:
            self.latency_counts[bisect_left(LATENCY_BOUNDS_S, ended_s - sent_s)] += 1
            self.latency_sum_s += ended_s - sent_s
            self.longest_gap_s = max(self.longest_gap_s, ended_s - self.since_s)
            self.since_s = self.answered_s = ended_s

    def repeat(
        self, count: int, outcome: RequestOutcome, latencies_s: Sequence[float], lasting_s: float
    ) -> None:
        """Count requests over the next ``lasting_s``, which is skipped, like some recent ones."""
        self.outcomes[outcome] += count
        if outcome is RequestOutcome.ANSWERED and self.answered_s is not None:
            for place, latency_s in enumerate(latencies_s):
                times = (count + place) // len(latencies_s)
                self.latency_counts[bisect_left(LATENCY_BOUNDS_S, latency_s)] += times
                self.latency_sum_s += times * latency_s
            self.since_s = self.answered_s = self.answered_s + lasting_s

    def gap_s(self, now_s: float) -> float:
        """Return the current time without an answer."""
        return 0.0 if self.since_s is None else max(0.0, now_s - self.since_s)

    def longest_s(self, now_s: float) -> float:
        """Return the longest time without an answer, including the current gap."""
        return max(self.longest_gap_s, self.gap_s(now_s))


class GatewayMetrics(Collector):
    """Renders the counters of all clients; safe in any thread."""

    def __init__(
        self, datacenter: str, clients: Sequence[ClientCounters], now: Callable[[], float]
    ) -> None:
        self._datacenter = datacenter
        self._clients = clients
        self._now = now

    def collect(self) -> Iterator[Metric]:
        labels = ("datacenter", "client", "vm")
        requests = CounterMetricFamily(
            "fusion_client_requests",
            "Client requests finished since the gateway started",
            labels=(*labels, "outcome"),
        )
        unsent = CounterMetricFamily(
            "fusion_client_unsent_requests",
            "Requests that waiting clients could not send during outages, since the gateway "
            "started",
            labels=labels,
        )
        latency = HistogramMetricFamily(
            "fusion_client_latency_seconds",
            "Client request latency (emulated seconds)",
            labels=labels,
        )
        last = GaugeMetricFamily(
            "fusion_client_last_answer_seconds",
            "When a client last got a response (emulated seconds since the launch)",
            labels=labels,
        )
        longest = GaugeMetricFamily(
            "fusion_client_longest_gap_seconds",
            "Longest time without a response since the gateway started (emulated seconds)",
            labels=labels,
        )
        age = GaugeMetricFamily(
            "fusion_client_answer_age_seconds",
            "Time since a client's last response, or since its first request (emulated seconds)",
            labels=labels,
        )
        unanswered = GaugeMetricFamily(
            "fusion_client_unanswered",
            "1 if a client used to get responses, but has had none for its interval plus its "
            "timeout",
            labels=labels,
        )
        now_s = self._now()
        for client in self._clients:
            if client.hidden:
                continue
            values = (self._datacenter, client.client, client.vm)
            for outcome, count in client.outcomes.items():
                requests.add_metric((*values, _name(outcome)), count)
            unsent.add_metric(values, client.turns.unsent)
            latency.add_metric(values, _buckets(client.latency_counts), client.latency_sum_s)
            if client.answered_s is not None:
                last.add_metric(values, client.answered_s)
            longest.add_metric(values, client.longest_s(now_s))
            age.add_metric(values, client.gap_s(now_s))
            unanswered.add_metric(values, float(client.is_unanswered(now_s)))
        yield from (requests, unsent, latency, last, longest, age, unanswered)


def _name(outcome: RequestOutcome) -> str:
    return outcome.name.lower().replace("_", "-")


def _buckets(counts: Sequence[int]) -> list[tuple[str, int]]:
    bounds = ("+Inf" if math.isinf(bound) else str(bound) for bound in LATENCY_BOUNDS_S)
    return list(zip(bounds, accumulate(counts), strict=True))
