"""Results of requests between VMs, with a row for each pair of VMs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints, grown, places, some
from fusion.networks.traffic.latencies import CLASSES, classes_of
from fusion.networks.traffic.turns import PairTurns
from fusion.settings.traffic import RequestSpec

#: Gaps that are kept of each pair.
MOST_GAPS = 100


class Gap(NamedTuple):
    """Time between two answers, on the clock of the sender's host. The first one may begin with the
    first request.
    """

    from_s: float
    to_s: float


@dataclass(frozen=True, slots=True)
class ResultRows:
    """Results of some pairs ``[N]``, for other hosts and the VRM.

    ``session`` is the epoch at which the sender was started, and ``epoch`` its present one.
    ``silent_s`` is the time since the last answer, or else since the first request; it is negative
    if there was none.
    """

    pair: Ints
    session: Ints
    epoch: Ints
    requests: Ints
    answered: Ints
    unsent: Ints
    pending: Ints
    longest_gap_s: Floats
    silent_s: Floats
    latencies: Ints  # [N, CLASSES]
    gaps: Sequence[Sequence[Gap]]
    now_s: float  # on the clock of the sender's host


class RequestResults:
    """Results of the senders on the hosts of a process. Pairs keep their rows when they leave."""

    def __init__(self, requests: Sequence[RequestSpec]) -> None:
        self._requests = requests
        self.turns = PairTurns()
        self._row_of: dict[int, int] = {}
        self._gaps: list[list[Gap]] = []
        self.pair: Ints = np.zeros(0, np.int64)
        self.session: Ints = np.zeros(0, np.int64)
        self.epoch: Ints = np.zeros(0, np.int64)
        self._counts: Ints = np.zeros((0, 2), np.int64)  # requests, answered
        self._longest_s: Floats = np.zeros(0)
        # instant of the last answer, or else of the first request; NaN: none
        self._last_s: Floats = np.zeros(0)
        self._usual_s: Floats = np.zeros(0)  # longest time between answers that is no gap
        self._limit_s: Floats = np.zeros(0)  # time limit of a request
        self._tried_s: Floats = np.zeros((0, 2))  # ends of the last two that failed
        self._latencies = np.zeros((0, CLASSES), np.int64)
        self._changed: Bools = np.zeros(0, np.bool_)
        self._arrived: Bools = np.zeros(0, np.bool_)  # from another host, without a pause

    def row(self, pair: int) -> int:
        """Return the row of a pair, which is new if it has none."""
        row = self._row_of.get(pair)
        if row is None:
            row = self._row_of[pair] = len(self._row_of)
            if row >= len(self.pair):
                self._grow(2 * row + 16)
            spec = self._requests[pair]
            self.pair[row], self._last_s[row] = pair, np.nan
            self._usual_s[row] = spec.every_s + spec.time_limit_s
            self._limit_s[row] = spec.time_limit_s
            self._gaps.append([])
        return row

    def begin(self, row: int, epoch: int) -> None:
        """Begin a session: the sender was started at ``epoch``, and has no results."""
        self.session[row] = self.epoch[row] = epoch
        self._counts[row] = 0
        self.turns.reset(row)
        self._latencies[row] = 0
        self._longest_s[row], self._last_s[row] = 0.0, np.nan
        self._gaps[row] = []

    def resume(self, rows: Ints, now_s: float) -> None:
        """Note that the senders of ``rows`` begin or go on.

        The time before is no gap, because they did not send, unless they migrated.
        """
        paused = rows[~self._arrived[rows] & ~np.isnan(self._last_s[rows])]
        self._last_s[paused] = now_s
        self._arrived[rows] = False

    def miss_turns(self, rows: Ints) -> None:
        """Note that the senders of ``rows`` still wait when their next request is due."""
        self.turns.miss(rows)
        self._changed[rows] = True

    def note(self, rows: Ints, ended_s: Floats, latency_s: Floats) -> None:
        """Note that a request of each of ``rows`` has ended; without an answer, after infinity."""
        self._changed[rows] = True
        self._counts[rows, 0] += 1
        answered = np.isfinite(latency_s)
        if not answered.all():
            lost = rows[~answered]
            self.turns.end_failed(lost)
            self._tried_s[lost] = np.column_stack((self._tried_s[lost, 1], ended_s[~answered]))
            first = ~answered & np.isnan(self._last_s[rows])
            self._last_s[rows[first]] = ended_s[first] - self._limit_s[rows[first]]
            rows, ended_s, latency_s = rows[answered], ended_s[answered], latency_s[answered]
        self._counts[rows, 1] += 1
        self.turns.end_answered(rows)
        self._latencies[rows, classes_of(latency_s)] += 1
        last_s = self._last_s[rows]
        gap_s = ended_s - last_s
        self._longest_s[rows] = np.fmax(self._longest_s[rows], gap_s)
        self._last_s[rows] = np.fmax(last_s, ended_s)
        long = gap_s > self._usual_s[rows]
        if some(long):
            for k in places(long).tolist():
                gaps = self._gaps[rows[k]]
                gaps.append(Gap(float(last_s[k]), float(ended_s[k])))
                del gaps[:-MOST_GAPS]

    def intervals_s(self, now_s: float) -> list[float]:
        """Return the time from one request to the next of each pair that sends."""
        return [every_s for _, every_s, _ in self._habits(now_s)]

    def is_steady(self, now_s: float, changed_s: float) -> bool:
        """Return whether each pair has shown how its requests end since the last change of the
        world, at ``changed_s``. Until then, a skip would repeat outdated results.
        """
        for row, _, is_answered in self._habits(now_s):
            shown_s = self._last_s[row] if is_answered else self._tried_s[row, 0]
            is_waiting = self.turns.is_failing[row] or self.turns.pending[row] > 1
            if shown_s < changed_s or (is_answered and is_waiting):
                return False
        return True

    def skip(self, now_s: float, lasting_s: float) -> None:
        """Count the requests of the next ``lasting_s``, which end as the last ones did."""
        for row, every_s, is_answered in list(self._habits(now_s)):
            count = round(lasting_s / every_s)
            self._counts[row] += count, count * is_answered
            self._changed[row] = True
            if is_answered:
                self._last_s[row] += lasting_s
                self._latencies[row, self._latencies[row].argmax()] += count
            else:
                self._tried_s[row] += lasting_s
                due = round(lasting_s / self._requests[self.pair[row]].every_s)
                self.turns.unsent[row] += due - count

    def _habits(self, now_s: float) -> Iterator[tuple[int, float, bool]]:
        """Yield the rows that send, each with its interval and whether it has answers."""
        for pair, row in self._row_of.items():
            every_s, (before_s, tried_s) = self._requests[pair].every_s, self._tried_s[row].tolist()
            recent_s = now_s - 2.0 * self._usual_s[row]
            if before_s > self._last_s[row] and tried_s > recent_s:
                yield row, max(round((tried_s - before_s) / every_s), 1) * every_s, False
            elif self._last_s[row] > recent_s:
                yield row, every_s, True

    def begun(self, rows: Ints) -> Bools:
        """Return whether a request of each of ``rows`` has counted since its sender was started."""
        return ~np.isnan(self._last_s[rows])

    def rows_of(self, pairs: Sequence[int]) -> Ints:
        """Return the rows of those of ``pairs`` that have any."""
        found = [self._row_of[pair] for pair in pairs if pair in self._row_of]
        return np.array(found, dtype=np.int64)

    def take_changed(self) -> Ints:
        """Return the rows that have changed since the last call."""
        changed = places(self._changed)
        self._changed[changed] = False
        return changed

    def put_back(self, rows: Ints) -> None:
        """Return ``rows`` again at the next ``take_changed``."""
        self._changed[rows] = True

    def report_all(self) -> None:
        """Return all rows at the next ``take_changed``."""
        self._changed[: len(self._row_of)] = True

    def read(self, rows: Ints, now_s: float) -> ResultRows:
        """Return the results of ``rows``. A gap that lasts counts until now."""
        silent_s = now_s - self._last_s[rows]
        return ResultRows(
            pair=self.pair[rows],
            session=self.session[rows],
            epoch=self.epoch[rows],
            requests=self._counts[rows, 0],
            answered=self._counts[rows, 1],
            unsent=self.turns.unsent[rows],
            pending=self.turns.pending[rows],
            longest_gap_s=np.fmax(self._longest_s[rows], silent_s),
            silent_s=np.where(np.isnan(silent_s), -1.0, np.maximum(silent_s, 0.0)),
            latencies=self._latencies[rows],
            gaps=[tuple(self._gaps[row]) for row in rows.tolist()],
            now_s=now_s,
        )

    def restore(self, results: ResultRows, epoch: int, now_s: float) -> None:
        """Continue with the ``results`` of senders that arrived from another host."""
        shift_s = now_s - results.now_s
        for k, pair in enumerate(results.pair.tolist()):
            row = self.row(pair)
            self.begin(row, int(results.session[k]))
            self.epoch[row] = epoch
            self._counts[row] = results.requests[k], results.answered[k]
            self.turns.reset(row, unsent=results.unsent[k], pending=results.pending[k])
            self._latencies[row] = results.latencies[k]
            self._longest_s[row] = results.longest_gap_s[k]
            silent_s = float(results.silent_s[k])
            self._last_s[row] = np.nan if silent_s < 0 else now_s - silent_s
            self._gaps[row] = [Gap(a + shift_s, b + shift_s) for a, b in results.gaps[k]]
            self._changed[row] = self._arrived[row] = True

    def _grow(self, rows: int) -> None:
        self.turns.grow(rows)
        for name in (
            *("pair", "session", "epoch", "_counts", "_longest_s"),
            *("_last_s", "_tried_s", "_usual_s", "_limit_s", "_latencies", "_changed", "_arrived"),
        ):
            setattr(self, name, grown(getattr(self, name), rows))
