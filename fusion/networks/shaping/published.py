"""Offers for transfers with other processes, of which only changes are sent."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints
from fusion.networks.shaping.offered import different


class PeerOffers(NamedTuple):
    """Offers for transfers ``[N]``, each with the number of the ``peer`` that has the other end.

    ``left_bits`` changes all the time. Only its end, 0, is a change.
    """

    transfer: Ints
    peer: Ints
    most_bps: Floats
    priority: Ints
    weight: Floats
    left_bits: Floats

    def of(self, row: Ints | Bools) -> PeerOffers:
        """Return the offers in ``row``."""
        return PeerOffers(
            self.transfer[row],
            self.peer[row],
            self.most_bps[row],
            self.priority[row],
            self.weight[row],
            self.left_bits[row],
        )

    def __len__(self) -> int:
        return len(self.transfer)


_NONE: Ints = np.zeros(0, np.int64)
NO_OFFERS = PeerOffers(_NONE, _NONE, np.zeros(0), _NONE, np.zeros(0), np.zeros(0))


class OfferChanges(NamedTuple):
    """Offers that are new or changed, and those that the peers must drop."""

    changed: PeerOffers
    withdrawn: PeerOffers


class PublishedOffers:
    """Offers as all peers have them."""

    def __init__(self) -> None:
        self._last = NO_OFFERS  # by transfer

    def to(self, peer: int) -> PeerOffers:
        """Return all offers for a peer."""
        return self._last.of(self._last.peer == peer)

    def update(self, offers: PeerOffers) -> OfferChanges:
        """Publish ``offers`` instead of all earlier ones; return the difference."""
        last, now = self._last, offers.of(np.argsort(offers.transfer, kind="stable"))
        known, place = _found(now, last)
        before = last.of(place[known])
        same = known.copy()
        same[known] = _same(before, now.of(known))
        withdrawn = last.of(~_found(last, now)[0])
        for column, old in zip(now[2:5], last[2:5], strict=True):
            column[same] = old[place[same]]  # so that small changes add up to one that is sent
        self._last = now
        return OfferChanges(now.of(~same), withdrawn)


def _found(some: PeerOffers, others: PeerOffers) -> tuple[Bools, Ints]:
    """Return which of ``some`` offers are among ``others``, for the same peer, and in which row."""
    if not len(others):
        return np.zeros(len(some), np.bool_), np.zeros(len(some), np.int64)
    place = np.minimum(np.searchsorted(others.transfer, some.transfer), len(others) - 1)
    return (others.transfer[place] == some.transfer) & (others.peer[place] == some.peer), place


def _same(one: PeerOffers, other: PeerOffers) -> Bools:
    same: Bools = (one.priority == other.priority) & ((one.left_bits > 0) == (other.left_bits > 0))
    for before, after in ((one.most_bps, other.most_bps), (one.weight, other.weight)):
        same &= ~different(before, after)
    return same
