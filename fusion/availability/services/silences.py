"""Silences: times in which a VM gave no answer to any of its clients."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

#: Periods as (from, to), in seconds. One that lasts ends at infinity.
Periods = Sequence[tuple[float, float]]

#: A VM, and the traffic over which it is asked; that is empty for its clients.
Asked = tuple[str, str]

Silences = Mapping[Asked, Periods]

#: Beginning of the silence of a VM that has never answered.
NEVER = -math.inf

#: A longer wait for an answer is a silence, whatever the time limit of its request.
LONGEST_WAIT_S = 5.0


class ClientSilences:
    """Finds the silences of one VM in the requests of its clients.

    A silence begins with the first request without an answer, and only an answer ends it. It counts
    once the time limit of that request has passed, or the next request has failed too. The VM is
    silent from ``since_s`` until its first answer.
    """

    __slots__ = ("_due_s", "_ended", "_fails", "every_s", "limit_s")

    def __init__(self, every_s: float, limit_s: float, since_s: float) -> None:
        self.every_s = every_s
        self.limit_s = min(limit_s, LONGEST_WAIT_S)
        #: Instant at which the request after the last answer is due. A silence would begin there.
        self._due_s = since_s
        #: Whether the silence is certain: a later request has failed too, or none was answered yet.
        self._fails = True
        #: Silences that an answer has ended.
        self._ended: list[tuple[float, float]] = []

    def note(self, sent_s: float, ended_s: float, answered: bool) -> None:
        """Note a request that has ended."""
        if answered:
            if self._is_silent(ended_s) and self._due_s < ended_s:
                self._ended.append((self._due_s, ended_s))
            self._due_s, self._fails = max(self._due_s, ended_s + self.every_s), False
        elif sent_s > self._due_s + self.every_s / 2:
            self._fails = True

    def read(self, now_s: float) -> Periods:
        """Return the silences that are known at ``now_s``."""
        return [*self._ended, (self._due_s, math.inf)] if self._is_silent(now_s) else self._ended

    def forget(self, before_s: float) -> None:
        self._ended = [period for period in self._ended if period[1] > before_s]

    def skip(self, now_s: float, lasting_s: float) -> None:
        """Let a VM that answers at ``now_s`` go on answering for ``lasting_s``."""
        if not self._is_silent(now_s):
            self._due_s += lasting_s

    def _is_silent(self, at_s: float) -> bool:
        return self._fails or at_s - self._due_s > self.limit_s
