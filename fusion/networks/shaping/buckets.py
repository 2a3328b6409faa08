"""Token buckets: how fast ports may send or receive, and how much at once.

A bucket gains one token per bit at the average rate, and holds at most ``burst`` of them. Over any
window::

    traffic ≤ average · window + burst

Nothing happens between two calls. A bucket has its level at one instant, and each call computes the
present level from it.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

import numpy as np

from fusion.arrays import Bools, Floats, Ints, grown, places
from fusion.networks.shaping.settings import RateLimit

#: Part of the average that bulk traffic may use in the long run. The rest fills the bucket, so that
#: messages pass beside it.
BULK_SHARE = 0.99

#: Part of a bucket that bulk traffic leaves to messages.
_RESERVE = 0.1

#: Part of a bucket that must be filled before bulk traffic exceeds the average again. Without this
#: distance to the reserve, its rate would change all the time.
_READY = 0.9

#: Least duration of a burst of bulk traffic, for the same reason.
LEAST_BURST_S = 1.0


class TokenBuckets:
    """Buckets of many ports in one direction: one row per port, without a limit at first.

    Two kinds of traffic take tokens. *Messages* are small and single, such as requests: ``send``
    returns their delays. *Bulk traffic* has a constant rate from one change to the next:

    1. ``bulk_most_bps`` returns the highest rate of each port,
    2. ``set_bulk`` sets the rates that the traffic gets (links may allow less),
    3. ``next_change`` returns the instant at which a burst ends, and the rates must be set again.

    Instants are emulated seconds of one clock. Present instants never decrease.
    """

    def __init__(self, rows: int = 0) -> None:
        self._average_bps = np.zeros(rows)  # 0: no limit
        self._peak_bps = np.zeros(rows)
        self._burst_bits = np.zeros(rows)
        self._tokens = np.zeros(rows)
        self._queued_bits = np.zeros(rows)  # of messages that leave at the peak rate
        self._bulk_bps = np.zeros(rows)
        self._at_s = np.zeros(rows)  # instant of tokens and queue
        self._bursts: Ints = np.zeros(0, dtype=np.int64)  # rows with bulk traffic above the average

    def __len__(self) -> int:
        return len(self._at_s)

    def grow(self, rows: int) -> None:
        """Add rows, up to ``rows`` in total."""
        for name, column in vars(self).items():
            if name != "_bursts":
                setattr(self, name, grown(column, rows))

    # Settings

    def set_limit(
        self, row: int, limit: RateLimit, now_s: float, tokens: float | None = None
    ) -> None:
        """Change the limit of a port; other ports are not affected. Rates of bulk traffic must then
        be set again.

        The port keeps its tokens, as far as they fit. A port that had no limit gets a full bucket,
        one that comes from another host the ``tokens`` that it had there.
        """
        if not limit.average_bps and not self._average_bps[row]:
            return
        held = self.tokens(row, now_s) if tokens is None else tokens
        queued_bits = float(self._levels(np.array([row]), now_s)[1][0])
        self._queued_bits[row] = queued_bits if limit.average_bps else 0.0
        self._tokens[row] = min(held, limit.burst)
        self._at_s[row] = now_s
        self._average_bps[row] = limit.average_bps
        self._peak_bps[row], self._burst_bits[row] = limit.peak, limit.burst

    def tokens(self, row: int, now_s: float) -> float:
        """Return the tokens of a port, in bits; infinite without a limit."""
        if not self._average_bps[row]:
            return math.inf
        return float(self._levels(np.array([row]), now_s)[0][0])

    def limited(self, row: Ints) -> Bools:
        """Return which ports have a limit."""
        limited: Bools = self._average_bps[row] > 0
        return limited

    # Messages

    def send(self, row: Ints, at_s: Floats, size_bits: Floats) -> Floats:
        """Let messages ``[M]`` pass the ports ``row``, in the order of their instants ``at_s``.

        Return their delays in seconds. A message leaves at the peak rate, behind earlier ones of
        its port. One that finds too few tokens is dropped, and its delay is infinite; so is any
        that is larger than the burst.
        """
        delay_s = np.zeros(len(row))
        (limited,) = self._average_bps[row].nonzero()
        for turn in _turns(row[limited]):
            messages = limited[turn]
            ports, size = row[messages], size_bits[messages]
            tokens, queued_bits = self._levels(ports, at_s[messages])
            passes = size <= tokens
            taken = np.where(passes, size, 0.0)
            self._tokens[ports] = tokens - taken
            self._queued_bits[ports] = queued_bits = queued_bits + taken
            self._at_s[ports] = np.maximum(self._at_s[ports], at_s[messages])
            delay_s[messages] = np.where(passes, queued_bits / self._peak_bps[ports], math.inf)
        return delay_s

    # Bulk traffic

    def bulk_most_bps(self, now_s: float) -> Floats:
        """Return the highest rate of bulk traffic of each port; infinite without a limit.

        It is that of the average, or up to the peak while a burst lasts. A burst begins only with a
        bucket that is nearly full.
        """
        tokens, _ = self._levels(slice(None), now_s)
        spare = tokens - _RESERVE * self._burst_bits
        bursting = self._bulk_bps > self._average_bps
        ready = np.where(bursting, 2 * _RESERVE, _READY) * self._burst_bits
        most = self._average_bps + np.where(tokens >= ready, spare / LEAST_BURST_S, 0.0)
        most = BULK_SHARE * np.minimum(most, self._peak_bps)
        return np.where(self._average_bps > 0, most, math.inf)

    def set_bulk(self, rate_bps: Floats, now_s: float) -> None:
        """Set the rate of bulk traffic of each port, at most ``bulk_most_bps``."""
        self._tokens, self._queued_bits = self._levels(slice(None), now_s)
        self._bulk_bps = rate_bps.copy()
        self._at_s = np.maximum(self._at_s, now_s)
        self._bursts = places((self._average_bps > 0) & (rate_bps > self._average_bps))

    def next_change(self) -> float:
        """Return the instant at which the first burst of bulk traffic ends, or infinity."""
        rows = self._bursts
        if not len(rows):
            return math.inf
        spare = self._tokens[rows] - _RESERVE * self._burst_bits[rows]
        excess_bps = self._bulk_bps[rows] - self._average_bps[rows]
        return float(np.min(self._at_s[rows] + spare / excess_bps))

    def _levels(self, rows: Ints | slice, now_s: float | Floats) -> tuple[Floats, Floats]:
        """Return tokens and queued bits at ``now_s``."""
        since_s = now_s - self._at_s[rows]
        passed_s = np.maximum(since_s, 0.0)
        gained = (self._average_bps[rows] - self._bulk_bps[rows]) * passed_s
        tokens, burst_bits = self._tokens[rows] + gained, self._burst_bits[rows]
        queued_bits = self._queued_bits[rows] - self._peak_bps[rows] * passed_s
        return np.minimum(tokens, burst_bits), np.maximum(queued_bits, 0.0)


def _turns(row: Ints) -> Iterator[Ints]:
    """Yield the indices of the first message of each row, then of the second, and so on."""
    if not len(row):
        return
    order = np.argsort(row, kind="stable")
    ordered = row[order]
    first = np.searchsorted(ordered, ordered)
    turn = np.arange(len(row)) - first
    by_turn = np.argsort(turn, kind="stable")
    yield from np.split(order[by_turn], np.bincount(turn).cumsum()[:-1])
