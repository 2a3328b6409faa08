"""Sums of the old requests of a client, and its figures from these and its recent requests."""

from __future__ import annotations

import json
import math
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

import numpy as np
from numpy.typing import ArrayLike

from fusion.arrays import Floats, Ints
from fusion.base.repeatable import log10
from fusion.errors import FusionError
from fusion.vms.guest import client_log
from fusion.vms.guest.acknowledged_ranges import AcknowledgedRange, AcknowledgedRanges
from fusion.vms.guest.client_log import (
    ATTEMPT,
    Attempts,
    Gaps,
    Lost,
    RequestOutcome,
    Restore,
    answered_of,
)

#: Long gaps of a client that are kept from summed requests, the latest ones.
MOST_GAPS = 1000

#: Significant digits of summed latencies.
DIGITS = 3


@dataclass(frozen=True, slots=True, eq=False)
class RequestSums:
    """Figures of requests that are no longer kept. Methods take the ``later`` ones.

    ``counts`` answers had each of the rising ``latencies_s``. ``open_gap`` is the time without an
    answer at the end: its session, its beginning, and the end of the last request. Long gaps that
    ended until ``gaps_since_s`` are not among ``long_gaps`` any more.
    """

    requests: int = 0
    latencies_s: Floats = field(default_factory=lambda: np.zeros(0))
    counts: Ints = field(default_factory=lambda: np.zeros(0, np.int64))
    longest_s: float = 0.0
    long_gaps: tuple[tuple[float, float], ...] = ()
    gaps_since_s: float = 0.0
    open_gap: tuple[int, float, float] | None = None
    first_answer_s: float = math.inf

    def extended(self, later: Attempts, patience_s: float) -> RequestSums:
        """Return the sums with ``later``; gaps are long if they exceed ``patience_s``."""
        if not len(later):
            return self
        session, ended_s = int(later["session"][-1]), float(later["ended_s"][-1])
        gaps = self._later_gaps(later, session, ended_s)
        ended = Gaps(gaps.from_s[:-1], gaps.to_s[:-1], lasts=False)
        long = ended.longer_than(patience_s)
        long_gaps = (*self.long_gaps, *zip(long.from_s.tolist(), long.to_s.tolist(), strict=True))
        dropped = long_gaps[:-MOST_GAPS]
        latencies_s, counts = self._with(_rounded(_latencies_s(later)))
        answers_s = later["ended_s"][later["outcome"] == RequestOutcome.ANSWERED]
        return RequestSums(
            requests=self.requests + len(later),
            latencies_s=latencies_s,
            counts=counts,
            longest_s=max(self.longest_s, ended.longest_s),
            long_gaps=long_gaps[-MOST_GAPS:],
            gaps_since_s=dropped[-1][1] if dropped else self.gaps_since_s,
            open_gap=(session, float(gaps.from_s[-1]), ended_s),
            first_answer_s=float(answers_s.min(initial=self.first_answer_s)),
        )

    def repeated(self, like: Attempts, times: int, lasting_s: float) -> RequestSums:
        """Return the sums after ``lasting_s`` more, with a number of requests that end as those in
        ``like`` did.
        """
        assert self.open_gap is not None
        session, from_s, ended_s = self.open_gap
        longer = replace(self, requests=self.requests + times)
        if not len(latencies_s := _rounded(_latencies_s(like))):
            return replace(longer, open_gap=(session, from_s, ended_s + lasting_s))
        each = np.diff(np.arange(len(latencies_s) + 1) * times // len(latencies_s))
        latencies_s, counts = self._with(latencies_s, each)
        open_gap = session, from_s + lasting_s, ended_s + lasting_s
        return replace(longer, latencies_s=latencies_s, counts=counts, open_gap=open_gap)

    def answered(self, later: Attempts) -> int:
        return int(self.counts.sum()) + client_log.by_outcome(later)[RequestOutcome.ANSWERED]

    def latency_percentiles_s(self, later: Attempts, percents: Sequence[float]) -> list[float]:
        """Return the latency of answered requests at each of ``percents``; 0 if there is none."""
        if not len(self.counts):
            return client_log.latency_percentiles_s(later, percents)
        latencies_s, counts = self._with(_latencies_s(later))
        ends = np.cumsum(counts)
        ranks = np.array(percents) / 100 * (ends[-1] - 1)
        low, high = (
            latencies_s[np.searchsorted(ends, whole, side="right")]
            for whole in (np.floor(ranks), np.ceil(ranks))
        )
        found: list[float] = (low + (high - low) * (ranks - np.floor(ranks))).tolist()
        return found

    def gaps(self, later: Attempts, session: int, now_s: float) -> Gaps:
        """Return the long gaps of summed requests and all later ones; see ``client_log.gaps``."""
        gaps = self._later_gaps(later, session, now_s)
        from_s, to_s = np.array(self.long_gaps).reshape(-1, 2).T
        return Gaps(np.append(from_s, gaps.from_s), np.append(to_s, gaps.to_s), gaps.lasts)

    def longest_gap_s(self, later: Attempts, session: int, now_s: float) -> float:
        return max(self.longest_s, self._later_gaps(later, session, now_s).longest_s)

    def _later_gaps(self, later: Attempts, session: int, now_s: float) -> Gaps:
        if self.open_gap is not None:
            # An answer and a failure stand for the gap that was open.
            before = np.zeros(2, ATTEMPT)
            before["session"], before["ended_s"] = self.open_gap[0], self.open_gap[1:]
            before["outcome"] = RequestOutcome.ANSWERED, RequestOutcome.FAILED
            later = np.concatenate((before, later))
        return client_log.gaps(later, session, now_s)

    def _with(self, latencies_s: Floats, counts: Ints | None = None) -> tuple[Floats, Ints]:
        """Return the different latencies among the summed ones and others, and their counts."""
        found_s, which = np.unique(np.append(self.latencies_s, latencies_s), return_inverse=True)
        weights = np.append(self.counts, np.ones(len(latencies_s)) if counts is None else counts)
        return found_s, np.bincount(which, weights, len(found_s)).astype(np.int64)


@dataclass(frozen=True, slots=True, eq=False)
class ClientSums:
    """All that is kept of the ``requests`` of a client that were summed.

    ``sums`` has those that were sent from ``since_s`` on, when the client was added last.
    ``skipped`` has, by the number of an entry, the acknowledgements in skipped time after it. Their
    entries were never written, so they share its fate.
    """

    acknowledged: AcknowledgedRanges
    requests: int = 0
    sums: RequestSums = field(default_factory=RequestSums)
    since_s: float = -math.inf
    skipped: Mapping[int, int] = field(default_factory=dict)

    def since(self, since_s: float) -> RequestSums:
        """Return the sums for a client that was added at ``since_s``."""
        return self.sums if since_s == self.since_s else RequestSums()

    def extended(self, later: Attempts, since_s: float, patience_s: float) -> ClientSums:
        """Return the sums with ``later``, the next requests of the client."""
        return replace(
            self,
            acknowledged=self.acknowledged.extended(later),
            requests=self.requests + len(later),
            sums=self.since(since_s).extended(later[later["sent_s"] >= since_s], patience_s),
            since_s=since_s,
        )

    def repeated(self, like: Attempts, times: int, lasting_s: float) -> ClientSums:
        """Return the sums after skipped time; see ``RequestSums.repeated``."""
        skipped, last = dict(self.skipped), like[-1]
        if last["outcome"] == RequestOutcome.ANSWERED:
            skipped[int(last["number"])] = skipped.get(int(last["number"]), 0) + times
        return replace(self, sums=self.sums.repeated(like, times, lasting_s), skipped=skipped)

    def lost(
        self, later: Attempts, first: ArrayLike, last: ArrayLike, restores: Sequence[Restore] = ()
    ) -> Lost:
        """Return the lost entries of summed and ``later`` requests; see ``client_log.lost``."""
        earlier = self.acknowledged.around_missing(first, last)
        attempts = np.concatenate((earlier, later))
        return client_log.lost(attempts, first, last, restores, self.skipped)

    def packed(self) -> bytes:
        sums = self.sums
        state = {
            "every_s": self.acknowledged.every_s,
            "ranges": self.acknowledged.ranges,
            "requests": self.requests,
            "since_s": self.since_s,
            "summed": sums.requests,
            "latencies_s": sums.latencies_s.tolist(),
            "counts": sums.counts.tolist(),
            "longest_s": sums.longest_s,
            "long_gaps": sums.long_gaps,
            "gaps_since_s": sums.gaps_since_s,
            "open_gap": sums.open_gap,
            "first_answer_s": sums.first_answer_s,
            "skipped": list(self.skipped.items()),
        }
        return zlib.compress(json.dumps(state).encode(), 1)

    @staticmethod
    def unpacked(data: bytes) -> ClientSums:
        """Return the sums that were ``packed``. Raises ``FusionError`` if the data is damaged."""
        try:
            state = json.loads(zlib.decompress(data))
            ranges = tuple(AcknowledgedRange(*each) for each in state["ranges"])
            sums = RequestSums(
                requests=state["summed"],
                latencies_s=np.array(state["latencies_s"], np.float64),
                counts=np.array(state["counts"], np.int64),
                longest_s=state["longest_s"],
                long_gaps=tuple(map(tuple, state["long_gaps"])),
                gaps_since_s=state["gaps_since_s"],
                open_gap=state["open_gap"] and tuple(state["open_gap"]),
                first_answer_s=state.get("first_answer_s", 0.0),
            )
            acknowledged = AcknowledgedRanges(state["every_s"], ranges)
            skipped = dict(state.get("skipped", ()))
            return ClientSums(acknowledged, state["requests"], sums, state["since_s"], skipped)
        except (ValueError, TypeError, LookupError, zlib.error) as damage:
            raise FusionError(f"a client's sums can't be read: {damage!r}") from damage


def _latencies_s(attempts: Attempts) -> Floats:
    answered = answered_of(attempts)
    latencies_s: Floats = answered["ended_s"] - answered["sent_s"]
    return latencies_s


def _rounded(latencies_s: Floats) -> Floats:
    """Round to ``DIGITS`` significant digits, between whole seconds and nanoseconds."""
    digits = np.minimum(DIGITS - 1 - np.floor(log10(np.maximum(latencies_s, 1e-9))), 9)
    scale = 10 ** np.maximum(digits, 0).astype(np.int64)
    rounded_s: Floats = np.round(latencies_s * scale) / scale
    return rounded_s
