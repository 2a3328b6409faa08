"""Figures of a probe, from its attempts."""

from __future__ import annotations

from collections import deque
from typing import Any

from fusion.base.request_counts import RequestCounts, Turns

#: Number of the last answers of which latencies are given.
RECENT = 1000


class ProbeFigures:
    """Counts from ``begin`` on. A gap is the time between two answers, as for clients."""

    def __init__(self, every_s: float) -> None:
        self._every_s = every_s
        self._turns = Turns()
        #: End of the time that the counted turns stand for.
        self._counted_s = 0.0
        #: Rest of the last wait, below an interval. A probe that is late tries again at once.
        self._uncounted_s = 0.0
        self.attempts = self.answered = 0
        #: Reason why the last attempt has failed; empty after an answer.
        self.failure = ""
        self._answered_s: float | None = None
        self._longest_gap_s = 0.0
        self._latencies_s: deque[float] = deque(maxlen=RECENT)

    def begin(self, at_s: float) -> None:
        self._answered_s = at_s

    def begin_attempt(self, now_s: float) -> None:
        self._turns.begin_request(now_s)
        self._counted_s = now_s + self._every_s - self._uncounted_s

    def drop_attempt(self) -> None:
        """Forget the open attempt, whose result does not count."""
        self._turns.drop_request()

    def count_turns(self, now_s: float) -> Turns:
        """Count the turns that the open attempt has taken until ``now_s``, and return all."""
        if self._turns.pending and now_s > self._counted_s:
            missed = int((now_s - self._counted_s) / self._every_s)
            self._turns.miss(missed)
            self._counted_s += missed * self._every_s
        return self._turns

    def add(self, sent_s: float, ended_s: float, failure: str) -> None:
        """Count an attempt; it was answered if there is no ``failure``."""
        self.count_turns(ended_s)
        self._turns.end_request(is_answered=not failure)
        self._uncounted_s = max(ended_s - self._counted_s, 0.0) if failure else 0.0
        self.attempts += 1
        self.failure = failure
        if not failure:
            self.answered += 1
            self._longest_gap_s = max(self._longest_gap_s, self._gap_s(ended_s))
            self._answered_s = ended_s
            self._latencies_s.append(ended_s - sent_s)

    def at(self, now_s: float) -> dict[str, Any]:
        """Return the figures as JSON; those that are not known yet are ``None``."""
        latencies_s, known = sorted(self._latencies_s), self.attempts > 0
        turns = self.count_turns(now_s)
        failed = self.attempts - self.answered
        counts = RequestCounts(self.answered, failed, turns.unsent, turns.pending)
        return {
            "state": "waiting" if not known else "failing" if self.failure else "answering",
            "failure": self.failure,
            "attempts": self.attempts,
            "answered": self.answered,
            "unsent": counts.unsent,
            "pending": counts.pending,
            "availability": counts.share,
            "longest_gap_s": max(self._longest_gap_s, self._gap_s(now_s)) if known else None,
            **{
                f"latency_p{rank}_s": latencies_s[-(-len(latencies_s) * rank // 100) - 1]
                if latencies_s
                else None
                for rank in (50, 95, 99)
            },
        }

    def _gap_s(self, now_s: float) -> float:
        return 0.0 if self._answered_s is None else now_s - self._answered_s
