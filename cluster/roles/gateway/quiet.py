"""Requests of clients in quiet time: each client goes on as it has lately."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.gateway.inspection import GatewayInspection
from cluster.roles.gateway.log import ClientLog
from cluster.runtime.quiet import Outlook, Skip
from cluster.telemetry.metrics.gateway import ClientCounters
from fusion.spec import ClientSpec
from fusion.vms.guest.client_log import Attempts, ByClient, Outcome

#: Failed requests in a row that show how a client repeats them.
FAILURES = 3


class _Habit(NamedTuple):
    """Last requests of a client, which all ended alike, and the time from one to the next."""

    attempts: Attempts
    every_s: float


class QuietClients:
    """Judges the clients of a gateway, and counts their skipped requests."""

    def __init__(
        self, log: ClientLog, facts: GatewayInspection, counters: Sequence[ClientCounters]
    ) -> None:
        self._log = log
        self._facts = facts
        self._counters = counters

    def judge(self, outlook: Outlook) -> None:
        for _, habit in self._habits(outlook.unchanged_s):
            if habit is None:
                outlook.is_early = True
            else:
                outlook.intervals_s.add(habit.every_s)

    def skip(self, skip: Skip) -> None:
        repeated: dict[int, tuple[Attempts, int]] = {}
        for row, habit in self._habits(np.inf):
            assert habit is not None, "the gateway was judged"
            count = round(skip.lasting_s / habit.every_s)
            repeated[row] = habit.attempts, count
            last = habit.attempts[-1]
            latency_s = float(last["ended_s"] - last["sent_s"])
            self._counters[row].repeat(count, Outcome(last["outcome"]), latency_s, skip.lasting_s)
        self._log.skip(repeated, skip.lasting_s, self._facts.since_s)

    def _habits(self, unchanged_s: float) -> Iterator[tuple[int, _Habit | None]]:
        """Yield the clients whose requests count, each with its habit if that is known."""
        facts, attempts = self._facts, self._log.attempts
        longest_s = max(each.every_s + each.time_limit_s for each in facts.clients)
        since_s = facts.now_s - min(unchanged_s, (FAILURES + 1) * longest_s + _LATENCIES_S)
        recent = ByClient(attempts[attempts["sent_s"] >= since_s], len(facts.clients))
        for row, (client, own) in enumerate(zip(facts.clients, recent, strict=True)):
            if self._counters[row].since_s is not None and not facts.has_ended(row):
                yield row, _habit(client, own)


#: Time from which the latencies of skipped requests are taken.
_LATENCIES_S = 10.0


def _habit(client: ClientSpec, attempts: Attempts) -> _Habit | None:
    if not len(attempts):
        return None
    last = attempts[-1]
    if last["outcome"] == Outcome.ANSWERED and last["ended_s"] - last["sent_s"] < client.every_s:
        return _Habit(attempts[attempts["outcome"] == Outcome.ANSWERED], client.every_s)
    alike = attempts[-FAILURES:]
    gaps_s = np.round(np.diff(alike["sent_s"]) / client.every_s) * client.every_s
    if len(alike) < FAILURES or len({*alike["outcome"].tolist()}) > 1 or np.ptp(gaps_s):
        return None
    return _Habit(alike, float(gaps_s[0]))
