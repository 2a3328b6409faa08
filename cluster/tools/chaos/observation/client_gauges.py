"""Client gauges of an experiment: the share of answered requests, and their latency.

A *client* is an emulated user in the gateway. It sends a request to its VM at a fixed interval,
and waits for the answer before it sends the next one. A *gauge* is a value that an experiment
measures at each sample. For every sample, the observer passes in the requests that have ended since
the previous one, and gets two gauges back: ``answered_share`` and ``latency_p95_s``. Both exist for
all clients together, and as ``gauge@pattern`` for the clients of the VMs that match a pattern.

Ended requests alone would make an outage look harmless, because a client that is waiting for an
answer doesn't report anything. So this module remembers each client's last request, and infers
from its age what the client is doing now.

Arrays have one row per client.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from cluster.tools.chaos.observation.client_results import SLACK_S
from cluster.tools.chaos.observation.measurements import ClientRequests
from fusion.arrays import Bools, Floats, Ints, percentiles
from fusion.availability.services.clients import own_clients
from fusion.chaos.experiment.share_gauges import NewCounts, ShareGauges
from fusion.networks.traffic.latencies import weights
from fusion.spec import ClientSpec


class _ClientStates(NamedTuple):
    """State of each client at a sample. All are false until its first request has ended."""

    #: Its last request failed, or the next one should have been answered or timed out by now.
    is_failing: Bools
    #: Its last request was answered, and the next one is still within its time limit.
    is_served: Bools
    #: Its interval has passed since its last request ended, so it has sent the next one.
    has_open_request: Bools


class ClientGauges:
    """Calculates the client gauges, sample by sample.

    ``classes`` has, for each pattern of VM names, the rows of those VMs' clients.
    """

    def __init__(self, clients: Sequence[ClientSpec], classes: Mapping[str, Ints]) -> None:
        self._count = len(clients)
        all_classes = {"": range(self._count), **classes}  # the empty pattern has all clients
        self._rows_by_pattern = {
            pattern: _counted_rows(clients, [*map(int, rows)])
            for pattern, rows in all_classes.items()
        }
        self._interval_s: Floats = np.array([each.every_s for each in clients])
        #: Longest time between the ends of two consecutive requests.
        self._longest_cycle_s: Floats = np.array([it.every_s + it.time_limit_s for it in clients])
        self._shares = ShareGauges("answered_share", self._rows_by_pattern, self._interval_s)

        #: End of each client's last request; NaN before the first.
        self._last_ended_s: Floats = np.full(self._count, np.nan)
        self._last_was_answered: Bools = np.zeros(self._count, np.bool_)
        #: Latency of the last request or, if that is longer, the age of a late open one.
        self._latency_s: Floats = np.zeros(self._count)

        self._last_sample_s = -np.inf
        #: First sample after the gateway's last outage; None while it isn't responding.
        self._gateway_back_s: float | None = -np.inf
        #: Last value of each latency gauge, by its key.
        self._last_p95_s: dict[str, float] = {}
        #: Answers in time that a simulation has skipped since the last sample.
        self._skipped_answers: Ints = np.zeros(self._count, np.int64)
        #: Number of answers that the last sample covers, by the key of their latency gauge.
        self.answers: dict[str, int] = {}

    def measure(self, requests: ClientRequests, now_s: float) -> Iterator[tuple[str, float]]:
        """Yield the key and value of each gauge at ``now_s``, on the gateway's clock.

        ``requests`` are those that have ended since the last sample.
        """
        period_s, self._last_sample_s = now_s - self._last_sample_s, now_s
        self.remember(requests)
        self._latency_s[requests.client] = requests.ended_s - requests.sent_s
        has_new_request = np.zeros(self._count, np.bool_)
        has_new_request[requests.client] = True

        states = self._client_states(has_new_request, now_s)
        is_slow = self._age_open_requests(now_s)
        # These clients have no request in this sample only because their answer is slow.
        is_waiting = is_slow & ~has_new_request & ~states.is_failing
        counts = _count_requests(requests, self._count)
        answers = counts.answered + self._skipped_answers
        self._skipped_answers[:] = 0

        # Clients may ask less often than samples are taken. Until one of a pattern's clients sends
        # its next request, the pattern is idle, and its gauges keep their values.
        idle_patterns = {
            pattern
            for pattern, rows in self._rows_by_pattern.items()
            if not states.has_open_request[rows].any()
        }
        yield from self._shares.measure(counts, states.is_failing, states.is_served, idle_patterns)
        for pattern, rows in self._rows_by_pattern.items():
            key = f"latency_p95_s@{pattern}" if pattern else "latency_p95_s"
            self.answers[key] = int(answers[rows].sum())
            ended = self._requests_of(rows, requests)
            keeps_value = pattern in idle_patterns and not len(ended.client)
            if ended.answered.any():
                self._last_p95_s[key] = self._p95_s(ended, rows[is_waiting[rows]], period_s)
            elif not keeps_value:
                self._last_p95_s.pop(key, None)  # without an answer, there is no latency
            if key in self._last_p95_s:
                yield key, self._last_p95_s[key]

    def _client_states(self, has_new_request: Bools, now_s: float) -> _ClientStates:
        """Infer the clients' states from their last requests."""
        has_any_request = ~np.isnan(self._last_ended_s)
        since_last_s = now_s - self._last_ended_s
        is_overdue = (since_last_s > self._longest_cycle_s) & ~has_new_request
        is_failing = has_any_request & (~self._last_was_answered | is_overdue)
        return _ClientStates(
            is_failing=is_failing,
            is_served=has_any_request & ~is_failing,
            has_open_request=has_any_request & (since_last_s > self._interval_s),
        )

    def _age_open_requests(self, now_s: float) -> Bools:
        """Raise each latency to the age of a late open request; return which clients are slow.

        A client is slow if its open request is late, or its latency is longer than its interval.
        """
        if self._gateway_back_s is None:
            self._gateway_back_s = now_s
        # The open request was sent one interval after the last one ended, but not while the
        # gateway was down.
        since_due_s = now_s - self._last_ended_s - self._interval_s
        age_s = np.minimum(since_due_s, now_s - self._gateway_back_s)
        is_late = age_s > SLACK_S
        is_slow: Bools = is_late | (self._latency_s > self._interval_s)
        np.maximum(self._latency_s, age_s, out=self._latency_s, where=is_late)
        return is_slow

    def _requests_of(self, rows: Ints, requests: ClientRequests) -> ClientRequests:
        """Return the ``requests`` of the clients in ``rows``."""
        has_all_clients = len(rows) == self._count
        return requests if has_all_clients else requests.rows(np.isin(requests.client, rows))

    def _p95_s(self, ended: ClientRequests, waiting_rows: Ints, period_s: float) -> float:
        """Return the 95th percentile latency of the answered requests and the waiting clients.

        A slow request also counts for the requests that its client couldn't send while it waited.
        Otherwise, slow clients would drop out of the percentile (coordinated omission).
        """
        rows = np.concatenate([ended.client[ended.answered], waiting_rows])
        latency_s = np.concatenate([ended.latency_s, self._latency_s[waiting_rows]])
        interval_s = self._interval_s[rows]
        slow_requests_by_client = np.bincount(rows[latency_s > interval_s], minlength=self._count)
        repeats = weights(latency_s, interval_s, period_s, slow_requests_by_client[rows])
        return percentiles(np.repeat(latency_s, repeats), (95,))[0]

    # Changes between samples

    def remember(self, requests: ClientRequests) -> None:
        """Keep each client's last request among ``requests``, without counting it in a gauge.

        Before the first sample, this shows which clients are already failing.
        """
        self._last_ended_s[requests.client] = requests.ended_s  # later rows overwrite earlier ones
        self._last_was_answered[requests.client] = requests.answered

    def skip(self, lasting_s: float) -> None:
        """Follow a simulation that skips quiet time, in which requests end as the last ones did."""
        self._last_ended_s += lasting_s
        self._last_sample_s += lasting_s
        if self._gateway_back_s is not None:
            self._gateway_back_s += lasting_s

    def count_skipped(self, answered: Ints) -> None:
        """Add each client's answers in skipped time to the ``answers`` of the next sample."""
        self._skipped_answers += answered

    def forget(self) -> None:
        """Forget the gauges' last values, because the gateway isn't responding."""
        self._last_p95_s, self._gateway_back_s = {}, None
        self._shares.forget()


def _count_requests(requests: ClientRequests, clients: int) -> NewCounts:
    """Count each client's answered and failed requests, and those that it couldn't send in time.

    A *turn* is an instant at which a request is due. The turns that a client misses while it waits
    are ``pending`` until its open request ends, and ``unsent`` if they fell into an outage.
    """
    counts = NewCounts(
        answered=np.bincount(requests.client[requests.answered], minlength=clients),
        failed=np.bincount(requests.client[~requests.answered], minlength=clients),
        unsent=np.zeros(clients, np.int64),
        pending=np.zeros(clients, np.int64),
    )
    for row, turns in requests.turns.items():
        counts.unsent[row] = turns.unsent
        counts.pending[row] = turns.pending
    return counts


def _counted_rows(clients: Sequence[ClientSpec], rows: Sequence[int]) -> Ints:
    """Return the ``rows`` whose clients count in a gauge.

    Clients that were added only to measure a service count only if there are no others.
    """
    counted = {each.name for each in own_clients([clients[row] for row in rows])}
    return np.array([row for row in rows if clients[row].name in counted], dtype=np.int64)
