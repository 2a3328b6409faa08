"""Results of requests over all sessions of their senders, as the VRM has them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from fusion.arrays import Floats, Ints, places
from fusion.networks.traffic.latencies import CLASSES, percentiles_s
from fusion.networks.traffic.results import Gap, ResultRows
from fusion.settings.traffic import RequestSpec

PERCENTS = (50, 95, 99)


@dataclass(frozen=True, slots=True)
class PairResult:
    """Results of one pair. The last of its ``gaps`` ends at infinity while it lasts."""

    pair: int
    requests: int
    answered: int
    unsent: int
    pending: int
    latencies_s: Sequence[float]  # percentiles, at PERCENTS
    longest_gap_s: float
    gaps: Sequence[Gap]
    latencies: Ints  # answers by class [CLASSES]


class _Columns:
    """Figures of pairs ``[N]`` that add up over sessions."""

    def __init__(self, pairs: int) -> None:
        self.counts: Ints = np.zeros((pairs, 3), np.int64)  # requests, answered, unsent
        self.longest_s: Floats = np.zeros(pairs)
        self.latencies = np.zeros((pairs, CLASSES), np.int64)
        self.gaps: dict[int, Sequence[Gap]] = {}


class TrafficTotals:
    """Last results of each sender, and those of its earlier sessions together."""

    def __init__(self, requests: Sequence[RequestSpec]) -> None:
        self._usual_s = np.array([each.every_s + each.time_limit_s for each in requests])
        self._session: Ints = np.zeros(len(requests), np.int64)
        self._epoch: Ints = np.zeros(len(requests), np.int64)
        self._pending: Ints = np.zeros(len(requests), np.int64)
        self._silent_s: Floats = np.full(len(requests), -1.0)
        self._now_s: Floats = np.zeros(len(requests))
        self._earlier, self._last = _Columns(len(requests)), _Columns(len(requests))

    def apply(self, results: ResultRows) -> None:
        """Apply the results that a host reported; outdated rows are ignored."""
        rows = places(results.epoch >= self._epoch[results.pair])
        pair = results.pair[rows]
        restarted = pair[results.session[rows] > self._session[pair]]
        if len(restarted):
            self._end_sessions(restarted)
        last = self._last
        self._session[pair], self._epoch[pair] = results.session[rows], results.epoch[rows]
        self._silent_s[pair], self._now_s[pair] = results.silent_s[rows], results.now_s
        last.counts[pair, 0], last.counts[pair, 1] = results.requests[rows], results.answered[rows]
        last.counts[pair, 2] = results.unsent[rows]
        self._pending[pair] = results.pending[rows]
        last.longest_s[pair] = results.longest_gap_s[rows]
        last.latencies[pair] = results.latencies[rows]
        for row, number in zip(rows.tolist(), pair.tolist(), strict=True):
            if results.gaps[row]:
                last.gaps[number] = results.gaps[row]

    def read(self, pair: int) -> PairResult:
        """Return the results of a pair."""
        earlier, last = self._earlier, self._last
        requests, answered, unsent = (earlier.counts[pair] + last.counts[pair]).tolist()
        latencies = earlier.latencies[pair] + last.latencies[pair]
        return PairResult(
            pair=pair,
            requests=requests,
            answered=answered,
            unsent=unsent,
            pending=int(self._pending[pair]),
            latencies_s=percentiles_s(latencies, PERCENTS),
            longest_gap_s=float(max(earlier.longest_s[pair], last.longest_s[pair])),
            gaps=self.gaps(pair),
            latencies=latencies,
        )

    def gaps(self, pair: int) -> Sequence[Gap]:
        """Return the gaps of a pair, like ``read``."""
        gaps = [*self._earlier.gaps.get(pair, ()), *self._last.gaps.get(pair, ())]
        silent_s = float(self._silent_s[pair])
        if silent_s > self._usual_s[pair]:
            gaps.append(Gap(float(self._now_s[pair]) - silent_s, np.inf))
        return gaps

    def _end_sessions(self, pair: Ints) -> None:
        """Add the last results of pairs to the earlier ones."""
        earlier, last = self._earlier, self._last
        earlier.counts[pair] += last.counts[pair]
        earlier.latencies[pair] += last.latencies[pair]
        earlier.longest_s[pair] = np.maximum(earlier.longest_s[pair], last.longest_s[pair])
        for number in pair.tolist():
            gaps = last.gaps.pop(number, ())
            if gaps:
                earlier.gaps[number] = [*earlier.gaps.get(number, ()), *gaps]
