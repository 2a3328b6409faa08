"""Counts of the turns of a sender, from which every share of answered requests comes.

A sender has a turn at every interval, and at most one open request. It misses its turns while it
waits, so a share of the requests that were sent would hide most of an outage.

A missed turn is *unsent* if a request fails between the answer before it and the answer after it.
Otherwise the receiver was only slow, which the latency shows, and the turn does not count.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class RequestCounts:
    """Turns of senders by their result.

    ``pending`` ones have none yet: open requests, and the missed turns that depend on them.
    """

    answered: int = 0
    failed: int = 0
    unsent: int = 0
    pending: int = 0

    @staticmethod
    def total(several: Iterable[RequestCounts]) -> RequestCounts:
        """Return the counts of ``several`` senders together."""
        rows = [(each.answered, each.failed, each.unsent, each.pending) for each in several]
        return RequestCounts(*(sum(column) for column in zip(*rows, strict=True)))

    @property
    def requests(self) -> int:
        """Requests that were sent and have ended."""
        return self.answered + self.failed

    @property
    def due(self) -> int:
        """Turns with a result."""
        return self.requests + self.unsent

    @property
    def share(self) -> float | None:
        """Answered share of the turns with a result; None if there are none."""
        return self.answered / self.due if self.due else None

    @property
    def at_worst(self) -> RequestCounts:
        """Counts if no pending turn gets an answer."""
        return RequestCounts(self.answered, self.failed, self.unsent + self.pending)


@dataclass(slots=True)
class Turns:
    """Unsent and pending turns of one sender. Its open request, if any, began at ``sent_s``."""

    unsent: int = 0
    pending: int = 0
    sent_s: float = 0.0
    is_failing: bool = False  # the last request that has ended had no answer

    def begin_request(self, now_s: float) -> None:
        self.pending = 1
        self.sent_s = now_s

    def miss(self, count: int = 1) -> None:
        """Count turns at which the sender still waited."""
        if self.is_failing:
            self.unsent += count
        elif self.pending:
            self.pending += count

    def end_request(self, *, is_answered: bool) -> None:
        """Decide the turns that were missed during the open request."""
        if self.pending and not is_answered:
            self.unsent += self.pending - 1
        self.pending = 0
        self.is_failing = not is_answered

    def drop_request(self) -> None:
        """Forget the open request, whose result does not count."""
        self.pending = 0
