"""Requests between VMs during a run, from the totals that the VRM has."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from fnmatch import fnmatchcase

import numpy as np

from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1.traffic_pb2_grpc import TrafficStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.tools.chaos.observation.client_results import SLACK_S
from cluster.tools.chaos.observation.measurements import matching_rows
from cluster.tools.chaos.observation.warm_up import traffic_warm_up_s, until_reported_s
from fusion.arrays import Bools, Floats, Ints
from fusion.availability.services.silences import Periods
from fusion.base.request_counts import RequestCounts
from fusion.chaos.experiment.evidence import AT_WORST, TrafficResult
from fusion.chaos.experiment.share_gauges import NewCounts, ShareGauges
from fusion.networks.traffic.latencies import CLASSES, MIDDLES_S, classes_of, percentiles_s, weights
from fusion.settings.traffic import RequestSpec

#: Columns of the totals before those of latencies: requests, answered, unsent.
_COUNTS = 3

Pairs = Sequence[pb.ReadTrafficResponse.Pair]


class VmTraffic:
    """Measures the requests of all pairs of VMs ``[N]``, which count from ``begin``.

    A VRM that was restarted has lower totals until all hosts have reported, so only rising ones
    count. Hosts report at every ``interval_s``.
    """

    def __init__(
        self,
        network: Network,
        requests: Sequence[RequestSpec],
        classes: Sequence[str],
        interval_s: float,
    ) -> None:
        self._stub = TrafficStub(network.channel(VRM))
        self._requests = requests
        senders = [request.sender for request in requests]
        rows = {pattern: matching_rows(pattern, senders) for pattern in classes}
        self._rows_of: Mapping[str, Ints] = {"": np.arange(len(requests)), **rows}
        self._totals: Ints = np.zeros((len(requests), _COUNTS + CLASSES), np.int64)
        self._first = self._totals
        self._pending: Ints = np.zeros(len(requests), np.int64)
        #: Turns from before the run: those that are still pending, and those unsent since.
        self._early: Ints = np.zeros(len(requests), np.int64)
        self._early_unsent: Ints = np.zeros(len(requests), np.int64)
        self._turn_s: Floats = np.full(len(requests), -np.inf)  # when any turn was reported
        self._every_s = np.array([each.every_s for each in requests])[:, np.newaxis]
        self._shares = ShareGauges("traffic_answered_share", self._rows_of, self._every_s[:, 0])
        self._limit_s = np.array([each.time_limit_s for each in requests])
        self._interval_s = interval_s
        self._measured_s = -math.inf
        #: Latencies above the interval in the last report of each pair. They count while it waits.
        self._slow: Ints = np.zeros((len(requests), CLASSES), np.int64)
        #: Time after the last request of a pair at which the next one has ended and is reported.
        self._usual_s = np.array([until_reported_s(each, interval_s) for each in requests])
        self._changed_s: Floats = np.full(len(requests), -np.inf)  # when a request was reported
        self._lost: Bools = np.zeros(len(requests), np.bool_)  # all requests reported then
        self._last: dict[str, float] = {}
        #: Answers that the last measurement covers, by the key of their latency.
        self.answers: dict[str, int] = {}
        #: Ends of gaps by their beginnings. They are lost with a site, and with VMs that leave it.
        self._gaps_seen: list[dict[float, float]] = [{} for _ in requests]

    @property
    def warm_up_s(self) -> float:
        """Time after which usual requests of all pairs have ended and are reported."""
        return traffic_warm_up_s(self._requests, self._interval_s)

    async def warm_up(self, time_limit_s: float) -> None:
        """Start the period of the first gauges. Raises ``AioRpcError``."""
        self._totals = _totals(await self.read(time_limit_s), self._totals)

    async def begin(self, time_limit_s: float) -> None:
        """Start to count for the results. Raises ``AioRpcError``."""
        pairs = await self.read(time_limit_s)
        self._first = _totals(pairs, self._totals)
        self._early = np.maximum(_pending(pairs) - 1, 0)

    async def read(self, time_limit_s: float) -> Pairs:
        """Return the present totals. Raises ``AioRpcError``."""
        answer = await self._stub.ReadTraffic(pb.ReadTrafficRequest(), timeout=time_limit_s)
        return answer.pairs

    def skip(self, lasting_s: float) -> None:
        """Let time pass in which all requests end as the last ones did, and are reported."""
        sends = self._measured_s - self._changed_s <= self._usual_s
        self._changed_s[sends] += lasting_s
        self._turn_s[sends] += lasting_s
        self._measured_s += lasting_s

    def gauges(self, pairs: Pairs, at_s: float) -> Iterator[tuple[str, float]]:
        """Yield the gauges since the last call. A pair whose last requests were lost counts as
        unanswered until its next is reported; until then, the last values stay.
        """
        for seen, pair in zip(self._gaps_seen, pairs, strict=False):
            seen.update((gap.from_s, gap.to_s) for gap in pair.gaps if gap.to_s >= 0)
        before, self._totals = self._totals, _totals(pairs, self._totals)
        new = self._totals - before
        changed = new[:, 0] > 0
        self._lost[changed] = new[changed, 1] == 0
        self._changed_s[changed] = at_s
        sends = at_s - self._changed_s <= self._usual_s
        lost = self._lost & sends & ~changed
        yield from self._measure_shares(new, _pending(pairs), sends, at_s)
        period_s, self._measured_s = max(at_s - self._measured_s, self._interval_s), at_s
        self._slow[changed] = new[changed, _COUNTS:] * (self._every_s[changed] < MIDDLES_S)
        latencies = np.where((sends & ~changed)[:, np.newaxis], self._slow, new[:, _COUNTS:])
        slow = (latencies * (self._every_s < MIDDLES_S)).sum(axis=1, keepdims=True)
        latencies *= weights(MIDDLES_S, self._every_s, period_s, slow)
        at_worst = self._with_open_ones(latencies, sends & ~lost, at_s, period_s)
        for pattern, rows in self._rows_of.items():
            suffix = f"@{pattern}" if pattern else ""
            latency = f"traffic_latency_p95_s{suffix}"
            self.answers[latency] = int(new[rows, 1].sum())
            if changed[rows].any() or lost[rows].any() or not sends[rows].any():
                self._last.pop(latency, None)
            if new[rows, _COUNTS:].any():
                [self._last[latency]] = percentiles_s(latencies[rows].sum(axis=0), (95,))
            [worst_s] = percentiles_s(at_worst[rows].sum(axis=0), (95,))
            # The middle of a class can lie above the time limit, which no request exceeds.
            worst_s = min(worst_s, float(self._limit_s[rows].max(initial=0.0)))
            if worst_s > max(self._last.get(latency, math.inf), SLACK_S):
                yield AT_WORST + latency, worst_s
            if latency in self._last:
                yield latency, self._last[latency]

    def _measure_shares(
        self, new: Ints, pending: Ints, sends: Bools, at_s: float
    ) -> Iterator[tuple[str, float]]:
        """Note the turns in the ``new`` part of the totals, and return the gauges of shares."""
        requests, answered, unsent = new[:, :_COUNTS].T
        self._turn_s[(requests + unsent > 0) | (pending > self._pending)] = at_s
        self._pending = pending
        is_decided = self._totals[:, 0] > self._first[:, 0]
        self._early_unsent += np.minimum(self._early, unsent) * is_decided
        self._early[is_decided] = 0
        counts = NewCounts(answered, requests - answered, unsent, pending * sends)
        resting = {pattern for pattern, rows in self._rows_of.items() if sends[rows].any()}
        is_answered = sends & ~self._lost & (self._totals[:, 1] > 0)
        return self._shares.measure(counts, self._lost & sends, is_answered, resting)

    def _with_open_ones(self, latencies: Ints, sends: Bools, at_s: float, period_s: float) -> Ints:
        """Return ``latencies`` with the age of the request of each pair that is overdue."""
        open_s = at_s - self._changed_s - self._every_s[:, 0] - self._interval_s
        open_s = np.minimum(open_s, self._limit_s)
        late = np.flatnonzero(sends & (open_s > SLACK_S))
        found = latencies.copy()
        found[late] = 0
        ages, every_s = classes_of(open_s[late]), self._every_s[late, 0]
        found[late, ages] = weights(MIDDLES_S[ages], every_s, period_s, np.ones_like(late))
        return found

    def results(
        self, pairs: Pairs, zero_s: float, lasts_s: float, existing: AbstractSet[str]
    ) -> tuple[TrafficResult, ...]:
        """Return the results of a run of ``lasts_s``, which began at ``zero_s`` on all hosts.

        ``existing`` are the VMs that exist during the run.
        """
        totals = _totals(pairs, self._totals)
        counts = (totals - self._first)[:, :_COUNTS]
        counts[:, 2] -= self._early_unsent
        silent_s = np.where(totals[:, 0] > self._totals[:, 0], 0.0, lasts_s - self._changed_s)
        found = (
            _result(
                spec,
                pair.longest_gap_s,
                _gaps(pair, seen),
                counted,
                zero_s=zero_s,
                lasts_s=lasts_s,
                exists={spec.sender, spec.receiver} <= existing,
            )
            for spec, pair, seen, counted in zip(
                self._requests, pairs, self._gaps_seen, counts.tolist(), strict=True
            )
        )
        return tuple(
            self._with_silences(result, row, float(silent_s[row]), lasts_s)
            for row, result in enumerate(found)
        )

    def _with_silences(
        self, result: TrafficResult, row: int, silent_s: float, lasts_s: float
    ) -> TrafficResult:
        """Add what is missing of a pair that was last reported ``silent_s`` before the end."""
        spec, usual_s = self._requests[row], float(self._usual_s[row])
        is_overdue = usual_s - spec.time_limit_s < silent_s <= usual_s
        pending = 0
        if is_overdue:
            # The turns of a sender that is down, or cut off from the VRM, have no result either.
            unreported = max(lasts_s - self._turn_s[row], 0.0) // spec.every_s
            pending = max(int(self._pending[row] + unreported), 1)
        return replace(
            result,
            complete=silent_s <= usual_s,
            pending=pending,
            paused=lasts_s - result.counts.due * spec.every_s > usual_s,
            fails_after_s=usual_s,
        )


def traffic_outcomes(results: Sequence[TrafficResult], pattern: str) -> Iterator[tuple[str, float]]:
    """Yield the outcomes of VMs that match ``pattern`` and sent requests (empty: all).

    There are none if requests of some of them are missing, or stopped before the end.
    """
    ours = [each for each in results if not pattern or fnmatchcase(each.sender, pattern)]
    suffix = f"@{pattern}" if pattern else ""
    counts = RequestCounts.total(each.counts for each in ours)
    is_incomplete = any(each.exists and not (each.requests and each.complete) for each in ours)
    if counts.share is None or is_incomplete:
        return
    yield f"traffic_availability{suffix}", counts.share
    yield f"traffic_errors{suffix}", float(counts.failed)
    gaps_s = [each.longest_gap_s for each in ours if each.longest_gap_s is not None]
    if gaps_s:
        yield f"traffic_longest_gap_s{suffix}", max(gaps_s)


def _totals(pairs: Pairs, before: Ints) -> Ints:
    """Return requests, answers, unsent turns, and answers by class of latency of each pair."""
    found = np.zeros_like(before)
    for row, pair in enumerate(pairs):
        found[row, :_COUNTS] = pair.requests, pair.answered, pair.unsent
        found[row, _COUNTS + np.array(pair.latency_class, np.int64)] = pair.latency_count
    return np.maximum(found, before)


def _pending(pairs: Pairs) -> Ints:
    return np.array([pair.pending for pair in pairs], np.int64)


def _gaps(pair: pb.ReadTrafficResponse.Pair, seen: Mapping[float, float]) -> Periods:
    """Return the gaps of ``pair``, with those that were ``seen`` and that the VRM no longer has."""
    kept = [(gap.from_s, gap.to_s if gap.to_s >= 0 else math.inf) for gap in pair.gaps]
    lost = [(a, b) for a, b in seen.items() if not any(a < to and at < b for at, to in kept)]
    return sorted([*kept, *lost])


def _result(
    spec: RequestSpec,
    longest_gap_s: float,
    all_gaps: Periods,
    counted: Sequence[int],
    *,
    zero_s: float,
    lasts_s: float,
    exists: bool,
) -> TrafficResult:
    """Return the result of a pair. Its longest gap is exact if it is longer than the interval and
    the time limit together, and otherwise that of the whole time since the launch.
    """
    requests, answered, unsent = counted
    gaps = tuple(
        (max(from_s - zero_s, 0.0), min(to_s - zero_s, lasts_s))
        for from_s, to_s in all_gaps
        if to_s > zero_s and from_s < zero_s + lasts_s
    )
    if requests and not answered:
        gaps = ((0.0, lasts_s),)
    usual_s = min(longest_gap_s, spec.every_s + spec.time_limit_s)
    return TrafficResult(
        traffic=spec.traffic,
        sender=spec.sender,
        receiver=spec.receiver,
        requests=requests,
        answered=answered,
        longest_gap_s=max([usual_s, *(b - a for a, b in gaps)]) if requests else None,
        gaps=gaps,
        exists=exists,
        unsent=unsent,
    )
