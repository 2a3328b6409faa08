"""Silences of a VM towards the other VMs that send it requests.

Senders move, restart and die, so the lack of a failed request proves nothing. The VM answers while
any sender gets answers. Between two such answers that are too far apart, it is silent while
requests of senders fail, and while its own clients get no answer.
"""

from __future__ import annotations

import itertools
import math
from bisect import bisect_right, insort
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from fusion.availability.services.silences import LONGEST_WAIT_S, NEVER, Periods, Silences
from fusion.base.periods import joined

#: Time after which a new silence towards clients counts, if no sender has had an answer since.
#: Otherwise, rare requests would miss whole outages.
UNCONFIRMED_S = 3.0

#: Time by which clients can notice the beginning or the end of a silence later than a sender.
SLACK_S = 1.0


class _Failure(NamedTuple):
    """Request of ``sender`` without an answer in time."""

    sender: str
    sent_s: float
    ended_s: float


class TrafficSilences:
    """Finds the silences of ``vm`` in one traffic. Requests may be noted late, and repeatedly."""

    def __init__(self, vm: str, every_s: float, limit_s: float) -> None:
        self.every_s = every_s
        self.limit_s = min(limit_s, LONGEST_WAIT_S)
        #: Whether a request of any sender has been noted.
        self.was_asked = False
        self._vm = vm
        self._answers_s = [NEVER]  # in order, from the last one before the settled instant
        self._failures: list[_Failure] = []  # sent after the settled instant
        self._failing: Periods = ()  # result of earlier failures
        #: The settled instant: results before it are final, and their requests are dropped.
        self._settled_s = -math.inf
        self._settled: Periods = ()  # silence that lasted at that instant, up to it
        #: Since when all senders have been at the second site, which has no traffic between VMs.
        self._senders_left_s = math.inf

    def note_senders(self, now_s: float, *, have_left: bool) -> None:
        """End the outage once all senders are at the second site, where they get no responses."""
        left_s = self._senders_left_s = min(self._senders_left_s, now_s) if have_left else math.inf
        self._failing = [(from_s, min(to_s, left_s)) for from_s, to_s in self._failing]

    def block(self, since_s: float) -> None:
        """Take the VM for silent from ``since_s`` until a sender gets an answer."""
        self._failing = [(since_s, math.inf)]

    def note(self, sender: str, sent_s: float, ended_s: float, answered: bool) -> None:
        """Note a request that has ended."""
        self.was_asked = True
        if answered:
            insort(self._answers_s, ended_s)
        if not answered or ended_s - sent_s > LONGEST_WAIT_S:
            self._failures.append(_Failure(sender, sent_s, ended_s))

    def read(self, clients: Silences, now_s: float) -> Periods:
        """Return the silences that are known at ``now_s``, given those towards ``clients``."""
        own = clients.get((self._vm, ""), ())
        failing = [*self._failing, *self._periods_of(self._failures, clients)]
        found = list(self._settled)
        pauses = itertools.pairwise([*self._answers_s, math.inf]) if own or failing else ()
        for last_s, next_s in pauses:
            silent = self._after_answer(last_s, min(next_s, now_s), own, failing)
            found += ((from_s, min(to_s, next_s)) for from_s, to_s in silent)
        return joined(found)

    def settle(self, clients: Silences, own: Periods, until_s: float) -> None:
        """Keep only the results of the requests before ``until_s``; ``own`` are from ``read``."""
        self._settled = [(from_s, until_s) for from_s, to_s in own if from_s < until_s < to_s]
        del self._answers_s[: max(bisect_right(self._answers_s, until_s) - 1, 0)]
        old = [each for each in self._failures if each.sent_s < until_s]
        self._failing = joined(
            (from_s, to_s)
            for from_s, to_s in (*self._failing, *self._periods_of(old, clients))
            if from_s >= self._answers_s[0] and to_s > until_s
        )
        self._failures = [each for each in self._failures if each.sent_s >= until_s]
        self._settled_s = until_s

    def skip(self, read_s: float, lasting_s: float) -> None:
        """Let requests go on for ``lasting_s`` as they did when they were read last."""
        usual_s = self.every_s + self.limit_s
        if read_s - self._answers_s[-1] <= usual_s:
            self._answers_s = [self._answers_s[-1] + lasting_s]
            return
        self._failing = [
            (from_s, to_s + lasting_s if to_s >= read_s else to_s) for from_s, to_s in self._failing
        ]
        self._failures += [
            each._replace(ended_s=each.ended_s + lasting_s)
            for each in self._failures
            if read_s - each.ended_s <= usual_s
        ]

    def _after_answer(
        self, last_s: float, until_s: float, own: Periods, failing: Periods
    ) -> Iterator[tuple[float, float]]:
        """Yield the silences after the answer at ``last_s``; none has followed by ``until_s``."""
        due_s, usual_s = last_s + self.every_s, self.every_s + self.limit_s
        failing = [period for period in failing if last_s <= period[0] < until_s]
        fails_again = any(from_s > due_s + self.every_s / 2 for from_s, _ in failing)
        is_overdue = fails_again or until_s - last_s > usual_s
        if is_overdue:
            yield from ((max(from_s, due_s), to_s) for from_s, to_s in failing)
        for from_s, to_s in own:
            if from_s >= last_s and (is_overdue or until_s - from_s > UNCONFIRMED_S):
                yield from_s, to_s
            elif is_overdue:
                yield due_s, to_s

    def _periods_of(
        self, failures: Iterable[_Failure], clients: Silences
    ) -> Iterator[tuple[float, float]]:
        """Yield the time for which each failure stands, unless an answer comes before."""
        for each in failures:
            if not self._settled_s <= each.sent_s < self._senders_left_s:
                continue
            # A sender that has never answered clients does not count as down.
            away = [period for period in clients.get((each.sender, ""), ()) if period[0] > NEVER]
            if _is_during(each, [*away, *clients.get((self._vm, ""), ())]):
                until_s = each.ended_s + self.every_s + self.limit_s
            else:  # clients do not notice this failure, so their answers do not end it
                until_s = math.inf
            yield each.sent_s, min(until_s, self._senders_left_s)


def _is_during(failure: _Failure, periods: Periods) -> bool:
    return any(
        from_s - SLACK_S <= failure.ended_s and failure.sent_s <= to_s + SLACK_S
        for from_s, to_s in periods
    )
