"""Pace of the rounds in which members promise and the keeper grants.

A round costs each process a wake-up. On a machine that is behind, most rounds of the usual pace
would find that nothing has changed, and take the processor from the work that time waits for. So
the keeper slows them down, until a round is about as long as the work of one grant.
"""

from __future__ import annotations

import math

#: Factors of the estimate after a round in which a member has not caught up although time stood
#: still, and after any other. They balance where one round in eight is too short.
_AFTER_SHORT_ROUND, _AFTER_OTHER_ROUND = 1.4, 0.95

#: Bounds of a round in wall time. Event loops keep their timers to a millisecond.
SHORTEST_ROUND_S, LONGEST_ROUND_S = 2.0**-8, 2.0**-2


class Pace:
    """Estimates the wall time that a round needs, whatever the size of the window."""

    def __init__(self) -> None:
        self._estimate_s = SHORTEST_ROUND_S

    @property
    def least_round_s(self) -> float:
        """A power of two. So all processes still wake together while it changes."""
        return 2.0 ** math.floor(math.log2(self._estimate_s))

    def note_round(self, *, was_too_short: bool) -> None:
        factor = _AFTER_SHORT_ROUND if was_too_short else _AFTER_OTHER_ROUND
        self._estimate_s = max(SHORTEST_ROUND_S, min(self._estimate_s * factor, LONGEST_ROUND_S))
