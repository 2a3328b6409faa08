"""Requests of clients in skipped time.

No request is sent during a skip, but availability is counted in requests. So the recent requests of
each client are repeated in its log and counters, and time is skipped only if they form a pattern.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.gateway.inspection import GatewayInspection
from cluster.roles.gateway.log import ClientLog
from cluster.runtime.quiet import Skip, SkipConditions
from cluster.telemetry.metrics.gateway import ClientCounters
from fusion.spec import ClientSpec
from fusion.vms.guest.client_log import Attempts, ByClient, RequestOutcome, SkippedRequests

#: Failed requests in a row that show how a client repeats them.
FAILURES = 3

#: Most requests in one cycle of a client.
_LONGEST_CYCLE = 4

#: Length of the recent time whose latencies the skipped requests repeat.
_LATENCIES_S = 10.0


class _RequestPattern(NamedTuple):
    """Last requests of a client, which all ended alike. ``per_cycle`` are sent ``every_s``."""

    attempts: Attempts
    every_s: float
    per_cycle: int = 1

    @property
    def is_answered(self) -> bool:
        return bool(self.attempts[-1]["outcome"] == RequestOutcome.ANSWERED)

    def count_in(self, skip: Skip) -> int:
        return round(self.per_cycle * skip.lasting_s / self.every_s)


class QuietClients:
    """Finds the request patterns of a gateway's clients, and counts their skipped requests."""

    def __init__(
        self, log: ClientLog, facts: GatewayInspection, counters: Sequence[ClientCounters]
    ) -> None:
        self._log = log
        self._facts = facts
        self._counters = counters
        #: Last change of the world when a skip was last judged. Earlier requests show no pattern.
        self._changed_s = -np.inf

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Add the interval of each client. A client without a pattern postpones the skip."""
        if conditions.work:  # no skip can follow, and patterns are costly
            return
        self._changed_s = self._facts.now_s - conditions.unchanged_s
        for _, pattern in self._patterns():
            if pattern is None:
                conditions.is_too_early = True
            else:
                conditions.intervals_s.add(pattern.every_s)

    def requests_during(self, skip: Skip) -> SkippedRequests:
        """Return the requests that ``skip`` will leave out."""
        answered, failed = np.zeros((2, len(self._facts.clients)), np.int64)
        latencies_s = {}
        for row, pattern in self._patterns():
            assert pattern is not None, "the gateway was judged"
            counts = answered if pattern.is_answered else failed
            counts[row] = pattern.count_in(skip)
            if pattern.is_answered:
                latencies_s[row] = pattern.attempts["ended_s"] - pattern.attempts["sent_s"]
        return SkippedRequests(skip.at_s, skip.lasting_s, answered, failed, latencies_s)

    def skip(self, skip: Skip) -> None:
        """Count the requests that each client would have sent or missed during ``skip``."""
        repeated: dict[int, tuple[Attempts, int]] = {}
        for row, pattern in self._patterns():
            assert pattern is not None, "the gateway was judged"
            count = pattern.count_in(skip)
            repeated[row] = pattern.attempts, count
            last = pattern.attempts[-1]
            if not pattern.is_answered:
                due = round(skip.lasting_s / self._facts.clients[row].every_s)
                self._log.turns.of_client[row].miss(due - count)
            latencies_s = (pattern.attempts["ended_s"] - pattern.attempts["sent_s"]).tolist()
            self._counters[row].repeat(
                count, RequestOutcome(last["outcome"]), latencies_s, skip.lasting_s
            )
        self._log.skip(repeated, skip.lasting_s, self._facts.since_s)

    def _patterns(self) -> Iterator[tuple[int, _RequestPattern | None]]:
        """Yield the row of each client whose requests count, and its pattern if it has one."""
        facts, attempts = self._facts, self._log.attempts
        longest_s = max(each.every_s + each.time_limit_s for each in facts.clients)
        since_s = max(self._changed_s, facts.now_s - (FAILURES + 1) * longest_s - _LATENCIES_S)
        recent = ByClient(attempts[attempts["sent_s"] >= since_s], len(facts.clients))
        for row, (client, own) in enumerate(zip(facts.clients, recent, strict=True)):
            if self._counters[row].since_s is not None and not facts.has_ended(row):
                yield row, _pattern_of(client, own)


def _pattern_of(client: ClientSpec, attempts: Attempts) -> _RequestPattern | None:
    """Return the pattern of recent ``attempts``; None if they are too few or irregular.

    A client with prompt answers sends at its own interval. Time limits and slow answers stretch
    that interval, so it is then measured between the last requests. It can have a cycle: a request
    for a stopped VM waits for the next call to the VRM, and these calls have their own interval.
    """
    if not len(attempts):
        return None
    last = attempts[-1]
    if (
        last["outcome"] == RequestOutcome.ANSWERED
        and last["ended_s"] - last["sent_s"] < client.every_s
    ):
        # Answers near the time limit fail now and then, so one that came in time proves little.
        (failed,) = (attempts["outcome"] != RequestOutcome.ANSWERED).nonzero()
        has_relapsed = len(failed) > 0 and failed[-1] >= len(failed)
        return None if has_relapsed else _RequestPattern(attempts[len(failed) :], client.every_s)
    alike = attempts[-2 * _LONGEST_CYCLE - 1 :]
    if len(alike) < FAILURES or len({*alike["outcome"].tolist()}) > 1:
        return None
    turns = np.round(np.diff(alike["sent_s"]) / client.every_s)
    for length in range(1, len(turns) // 2 + 1):
        if np.array_equal(turns[length:], turns[:-length]):
            return _RequestPattern(alike, float(turns[:length].sum()) * client.every_s, length)
    return None
