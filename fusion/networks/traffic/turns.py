"""Turns of the VMs that send requests, in columns."""

from __future__ import annotations

import numpy as np

from fusion.arrays import Bools, Ints, grown


class PairTurns:
    """Counts like ``fusion.base.request_counts.Turns``, for many pairs of VMs ``[N]`` at once."""

    def __init__(self) -> None:
        self.unsent: Ints = np.zeros(0, np.int64)
        self.pending: Ints = np.zeros(0, np.int64)
        self.is_failing: Bools = np.zeros(0, np.bool_)

    def grow(self, rows: int) -> None:
        self.unsent = grown(self.unsent, rows)
        self.pending = grown(self.pending, rows)
        self.is_failing = grown(self.is_failing, rows)

    def reset(self, row: int, *, unsent: int = 0, pending: int = 0) -> None:
        """Set the counts of a sender that starts or arrives."""
        self.unsent[row] = unsent
        self.pending[row] = pending
        self.is_failing[row] = False

    def begin_requests(self, rows: Ints) -> None:
        """Open a request of each row. It also decides the turns that a migration has brought."""
        self.pending[rows] += 1

    def miss(self, rows: Ints) -> None:
        """Count a turn at which the senders of ``rows`` still waited."""
        is_failing = self.is_failing[rows]
        self.unsent[rows] += is_failing
        self.pending[rows] += ~is_failing & (self.pending[rows] > 0)

    def end_answered(self, rows: Ints) -> None:
        self.pending[rows] = 0
        self.is_failing[rows] = False

    def end_failed(self, rows: Ints) -> None:
        self.unsent[rows] += np.maximum(self.pending[rows] - 1, 0)
        self.pending[rows] = 0
        self.is_failing[rows] = True

    def drop_requests(self, rows: Ints) -> None:
        """Forget the open requests of ``rows``, whose results do not count."""
        self.pending[rows] = 0
